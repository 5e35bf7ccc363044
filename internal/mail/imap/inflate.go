package imap

import (
	"errors"
	"io"
)

// inflater reads DEFLATE (RFC 1951). It gives out each block when it ends, and reads no bit ahead.
//
// mbsync and Mutt end a command with zlib's partial flush, and wait. The standard library holds the data back until a
// full flush, and klauspost/compress waits for ten bits behind a block, which may not have been sent.
type inflater struct {
	in  io.ByteReader
	err error // the first one stays; from then on all bits are 0

	pending, count uint // bits that were read and not used
	window         [32 << 10]byte
	written        uint

	last               bool // the block is the last one
	coded              bool // within a block with Huffman codes
	fixed              bool // the codes are the fixed ones
	empty              int  // blocks since the last byte
	stored             uint // bytes that are left of a block without
	length, distance   uint // of what is left to repeat
	symbols, distances huffman
}

const maxEmptyBlocks = 100

var errDeflate = errors.New("imap: the compressed stream is damaged")

// huffman is a code (RFC 1951, 3.2.2): how many symbols have each length, and the symbols in the order of their codes.
type huffman struct {
	counts  [16]uint
	symbols []uint16
}

func (h *huffman) set(lengths []byte) {
	*h = huffman{symbols: h.symbols[:0]}
	for length := 1; length < len(h.counts); length++ {
		for symbol, l := range lengths {
			if int(l) == length {
				h.counts[length]++
				h.symbols = append(h.symbols, uint16(symbol))
			}
		}
	}
}

func (f *inflater) require(holds bool) {
	if !holds && f.err == nil {
		f.err = errDeflate
	}
}

func (f *inflater) bits(n uint) uint {
	for ; f.count < n; f.count += 8 {
		var b byte
		if f.err == nil {
			b, f.err = f.in.ReadByte()
		}
		f.pending |= uint(b) << f.count
	}
	value := f.pending & (1<<n - 1)
	f.pending, f.count = f.pending>>n, f.count-n
	return value
}

func (f *inflater) symbol(h *huffman) uint {
	var rank, shorter uint // among the codes of this length; how many are shorter
	for _, count := range h.counts[1:] {
		if rank = rank<<1 | f.bits(1); rank < count {
			return uint(h.symbols[shorter+rank])
		}
		rank, shorter = rank-count, shorter+count
	}
	f.require(false)
	return 0
}

func (f *inflater) Read(p []byte) (n int, _ error) {
	emit := func(b byte) {
		if f.err == nil {
			p[n], f.window[f.written%uint(len(f.window))] = b, b
			n, f.written = n+1, f.written+1
		}
	}
	for f.empty = 0; n < len(p) && f.err == nil; {
		switch {
		case f.length > 0:
			f.length--
			emit(f.window[(f.written-f.distance)%uint(len(f.window))])
		case f.stored > 0:
			f.stored--
			emit(byte(f.bits(8)))
		case f.coded:
			if s := f.symbol(&f.symbols); s < 256 {
				emit(byte(s))
			} else if f.coded = s > 256; f.coded {
				f.repetition(s - 257)
			}
		case n > 0:
			return n, nil
		case f.last:
			f.err = io.EOF
		default:
			f.empty++
			f.require(f.empty < maxEmptyBlocks)
			f.block()
		}
	}
	return n, f.err
}

// repetition reads a length and a distance. The formulas are the tables of RFC 1951, 3.2.5.
func (f *inflater) repetition(code uint) {
	switch f.require(code <= 28); {
	case code == 28:
		f.length = 258
	case code < 4:
		f.length = 3 + code
	default:
		f.length = 3 + (4+code%4)<<(code/4-1) + f.bits(code/4-1)
	}
	code = f.symbol(&f.distances)
	if f.distance = 1 + code; code >= 2 {
		f.distance = 1 + (2+code%2)<<(code/2-1) + f.bits(code/2-1)
	}
	f.require(code < 30 && f.distance <= f.written)
}

// block reads the header of one (RFC 1951, 3.2.3).
func (f *inflater) block() {
	f.last = f.bits(1) == 1
	var lengths []byte
	repeat := func(length byte, times uint) {
		for range times {
			lengths = append(lengths, length)
		}
	}
	symbols := uint(288)
	switch kind := f.bits(2); kind {
	case 1:
		if f.coded = f.fixed; f.fixed {
			return
		}
		f.fixed = true
		repeat(8, 144)
		repeat(9, 112)
		repeat(7, 24)
		repeat(8, 8)
		repeat(5, 32)
	case 2:
		f.fixed = false
		symbols = 257 + f.bits(5)
		total := int(symbols + 1 + f.bits(5))
		var ofLengths [19]byte
		for _, i := range []int{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}[:4+f.bits(4)] {
			ofLengths[i] = byte(f.bits(3))
		}
		for f.symbols.set(ofLengths[:]); len(lengths) < total; {
			switch s := f.symbol(&f.symbols); {
			case s == 18:
				repeat(0, 11+f.bits(7))
			case s == 17:
				repeat(0, 3+f.bits(3))
			case s == 16 && len(lengths) > 0:
				repeat(lengths[len(lengths)-1], 3+f.bits(2))
			default:
				f.require(s < 16)
				repeat(byte(s), 1)
			}
		}
		f.require(len(lengths) == total)
	default:
		f.require(kind == 0)
		f.bits(f.count)
		f.stored = f.bits(16)
		f.require(f.bits(16)^f.stored == 0xffff)
		return
	}
	f.coded = true
	f.symbols.set(lengths[:symbols])
	f.distances.set(lengths[symbols:])
}
