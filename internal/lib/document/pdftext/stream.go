package pdftext

import (
	"bufio"
	"bytes"
	"compress/flate"
	"encoding/ascii85"
	"io"

	"golang.org/x/image/tiff/lzw"
)

const (
	maxFilters = 4
	// maxBufferedBytes bounds a stream that is needed whole: cross-references, objects, or what is encrypted.
	maxBufferedBytes = 8 << 20
	// streamCost is the work of opening a stream, as so many bytes scanned. It ends forms that draw each other.
	streamCost = 4 << 10
)

// openStream returns the decoded data of a stream (7.4), or nil.
func (f *file) openStream(object any) io.Reader {
	s, ok := f.resolve(object).(*stream)
	if !ok || !f.budget.scan(streamCost) {
		f.damaged = true
		return nil
	}
	var r io.Reader = io.NewSectionReader(f.source, s.offset, f.streamLength(s))
	if f.cipher != nil {
		r = bytes.NewReader(f.cipher.decrypt(f.cipher.streams, s.id, f.buffer(r)))
	}
	parameters := f.list(s.dictionary["DecodeParms"])
	for i, filter := range f.list(s.dictionary["Filter"]) {
		r = f.decode(f.name(filter), meteredReader{r, f.budget})
		if r == nil || i == maxFilters {
			f.damaged = true
			return nil
		}
		if i < len(parameters) && f.integer(f.dictionary(parameters[i])["Predictor"]) >= 10 {
			columns := max(1, f.integer(f.dictionary(parameters[i])["Columns"]))
			r = bytes.NewReader(undoPNGPrediction(f.buffer(r), columns))
		}
	}
	return r
}

// readStream returns the decoded data of a stream, for the caller to keep.
func (f *file) readStream(object any) []byte {
	r := f.openStream(object)
	if r == nil {
		return nil
	}
	data := f.buffer(r)
	if !f.budget.keep(cap(data)) {
		return nil
	}
	return data
}

func (f *file) buffer(r io.Reader) []byte {
	data, err := io.ReadAll(io.LimitReader(meteredReader{r, f.budget}, maxBufferedBytes+1))
	if len(data) > maxBufferedBytes {
		f.budget.keep(maxKeptBytes + 1)
		return nil
	}
	f.damaged = f.damaged || err != nil
	return data
}

// streamLength believes the stream's dictionary only if the keyword "endstream" follows.
func (f *file) streamLength(s *stream) int64 {
	const chunkBytes = 4 << 10
	end := []byte("endstream")
	length := int64(f.integer(s.dictionary["Length"]))
	if length >= 0 && bytes.Contains(f.read(s.offset+length, len(end)+4), end) {
		return length
	}
	for length = 0; ; length += chunkBytes {
		chunk := f.read(s.offset+length, chunkBytes+len(end))
		if i := bytes.Index(chunk, end); i >= 0 {
			return length + int64(i)
		}
		if len(chunk) <= chunkBytes {
			return length + int64(len(chunk))
		}
	}
}

// decode returns nil for the filters of images.
func (f *file) decode(filter name, r io.Reader) io.Reader {
	switch filter {
	case "FlateDecode", "Fl":
		in := bufio.NewReader(r)
		_, _ = in.Discard(2) // the zlib header; the checksum at the end is often wrong
		return flate.NewReader(in)
	case "LZWDecode", "LZW":
		return lzw.NewReader(r, lzw.MSB, 8) // PDF changes the code length early, as TIFF does
	case "ASCII85Decode", "A85":
		data, _, _ := bytes.Cut(bytes.TrimPrefix(f.buffer(r), []byte("<~")), []byte("~"))
		return ascii85.NewDecoder(bytes.NewReader(data))
	case "ASCIIHexDecode", "AHx":
		l := newLexer(r, f.budget)
		l.readHexString()
		return bytes.NewReader(l.scratch)
	case "Crypt":
		return r
	}
	return nil
}

// undoPNGPrediction decodes rows of one byte for each column, in place (7.4.4.4).
func undoPNGPrediction(data []byte, columns int) []byte {
	if columns >= len(data) {
		return nil
	}
	decoded := data[:0]
	above := make([]byte, columns)
	for ; len(data) > columns; data = data[columns+1:] {
		method, row := data[0], data[1:columns+1]
		var left, upperLeft byte
		for i, up := range above {
			switch method {
			case 1:
				row[i] += left
			case 2:
				row[i] += up
			case 3:
				row[i] += byte((int(left) + int(up)) / 2)
			case 4:
				row[i] += paeth(left, up, upperLeft)
			}
			left, upperLeft = row[i], up
		}
		copy(above, row)
		decoded = append(decoded, row...)
	}
	return decoded
}

func paeth(left, up, upperLeft byte) byte {
	estimate := int(left) + int(up) - int(upperLeft)
	distance := func(b byte) int { return max(estimate-int(b), int(b)-estimate) }
	best := left
	for _, candidate := range [2]byte{up, upperLeft} {
		if distance(candidate) < distance(best) {
			best = candidate
		}
	}
	return best
}
