package imap

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
)

// What the standard library reads, the inflater reads the same or refuses as a flood of empty blocks.
func FuzzInflater(f *testing.F) {
	long := fmt.Append(make([]byte, 1000), rand.New(rand.NewPCG(1, 1)).Perm(3000))
	for _, text := range [][]byte{[]byte("a NOOP NOOP"), bytes.Repeat(long, 5)} {
		for _, level := range []int{flate.HuffmanOnly, flate.NoCompression, flate.BestCompression} {
			var packed bytes.Buffer
			w, _ := flate.NewWriter(&packed, level)
			w.Write(text)
			w.Close()
			f.Add(packed.Bytes())
		}
	}
	f.Fuzz(func(t *testing.T, packed []byte) {
		in := &inflater{in: bytes.NewReader(packed)}
		got, err := io.ReadAll(in)
		want, invalid := io.ReadAll(flate.NewReader(bytes.NewReader(packed)))
		if invalid == nil && in.empty < maxEmptyBlocks && (err != nil || !bytes.Equal(got, want)) {
			t.Errorf("got %.100q, %v; want %.100q", got, err, want)
		}
	})
}
