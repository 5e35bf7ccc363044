package checksum

import (
	"crypto/md5" //nolint:gosec // S3's ETag
	"encoding"
	"encoding/binary"
	"math"
)

const (
	// lanesMax is how many MD5 sums vector instructions compute side by side, in the time of one.
	lanesMax = 8
	md5Block = 64
	// aloneMin is how many blocks make up for what md5Alone costs.
	aloneMin = 16
)

// md5Table has the constants of the 64 steps.
var md5Table = func() (table [64]uint32) {
	for i := range table {
		table[i] = uint32(math.Floor(math.Abs(math.Sin(float64(i+1))) * (1 << 32)))
	}
	return table
}()

// md5State is a sum on its way.
type md5State [4]uint32

var md5Start = md5State{0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476}

// md5Together adds blocks to several sums: the first ones of each input, which has as many.
func md5Together(states []*md5State, inputs [][]byte, blocks int) {
	if len(states) == 1 && blocks >= aloneMin && md5Alone(states[0], inputs[0][:blocks*md5Block]) {
		return
	}
	var words [4][lanesMax]uint32
	var from [lanesMax]*byte
	for i := range from {
		from[i] = &inputs[0][0] // lanes that nobody uses read with the first
	}
	for i, s := range states {
		from[i] = &inputs[i][:blocks*md5Block][0]
		for w := range words {
			words[w][i] = s[w]
		}
	}
	md5Blocks(&words, &from, &md5Table, blocks)
	for i, s := range states {
		for w := range words {
			s[w] = words[w][i]
		}
	}
}

// md5Magic begins the state of a sum as crypto/md5 writes it; the words follow, a block, and the size.
const md5Magic = "md5\x01"

// md5Alone adds whole blocks to one sum in the ordinary way, which is a third faster for one. It tells whether it did:
// a later crypto/md5 may write its state in another form.
func md5Alone(s *md5State, p []byte) bool {
	h := md5.New()
	from, canRead := h.(encoding.BinaryUnmarshaler)
	to, canWrite := h.(encoding.BinaryAppender)
	if !canRead || !canWrite {
		return false
	}
	const size = len(md5Magic) + md5.Size + md5Block + 8
	var room [size]byte
	raw := append(room[:0], md5Magic...)
	for _, w := range s {
		raw = binary.BigEndian.AppendUint32(raw, w)
	}
	if from.UnmarshalBinary(raw[:size]) != nil {
		return false
	}
	_, _ = h.Write(p)
	raw, err := to.AppendBinary(raw[:0])
	if err != nil || len(raw) != size || string(raw[:len(md5Magic)]) != md5Magic {
		return false
	}
	for i := range s {
		s[i] = binary.BigEndian.Uint32(raw[len(md5Magic)+4*i:])
	}
	return true
}

// md5End is the sum of size bytes, of which s has all but the rest: less than a block.
func md5End(s md5State, rest []byte, size int64) []byte {
	var end [2 * md5Block]byte
	n := copy(end[:], rest)
	end[n] = 0x80
	blocks := (n + 1 + 8 + md5Block - 1) / md5Block
	binary.LittleEndian.PutUint64(end[blocks*md5Block-8:], uint64(size)<<3)
	md5Together([]*md5State{&s}, [][]byte{end[:]}, blocks)
	var sum []byte
	for _, w := range s {
		sum = binary.LittleEndian.AppendUint32(sum, w)
	}
	return sum
}
