package decompress

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

const sample = "Subject: x\n\ntext\n"

func compressedSamples(t testing.TB) map[Format]string {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	io.WriteString(w, sample)
	w.Close()
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	return map[Format]string{
		Gzip: zipped.String(),
		Zstd: string(encoder.EncodeAll([]byte(sample), nil)),
		Bzip2: "\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\xb7\xca\x11\x02\x00\x00\x02\xdb\x80\x00\x10\x40\x00\x00" +
			"\x10\x08\x00\x1a\x10\x06\x40\x20\x00\x31\x00\xd3\x4d\x04\x27\xa9\x93\x4f\x6a\x0d\x52\x43\x29\xe1" +
			"\x81\xfd\x17\x72\x45\x38\x50\x90\xb7\xca\x11\x02",
		DovecotLZ4: lz4Magic + "\x00\x01\x00\x00" + "\x00\x00\x00\x0d\xc0Subject: x\n\n" + "\x00\x00\x00\x06\x50text\n",
	}
}

func readAll(input string) (string, error) {
	r, err := NewReader(strings.NewReader(input))
	if err != nil {
		return "", err
	}
	defer r.Close()
	plain, err := io.ReadAll(io.LimitReader(r, 1<<20))
	return string(plain), err
}

func TestEachFormatIsReadAndItsTruncationIsAnError(t *testing.T) {
	for format, input := range compressedSamples(t) {
		if got, err := readAll(input); got != sample || err != nil {
			t.Errorf("%s: got %q, %v", format, got, err)
		}
		if got, err := readAll(input[:len(input)-6]); err == nil {
			t.Errorf("%s, truncated: got %q without an error", format, got)
		}
	}
}

func TestPlainTextPassesThrough(t *testing.T) {
	for _, input := range []string{"", "B", "BZh9: a header field\n", sample} {
		if got, err := readAll(input); got != input || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, input)
		}
	}
}

func TestUnreadableAndOversizedFormatsAreRefused(t *testing.T) {
	for _, input := range []string{"\xfd7zXZ\x00\x00\x04", "CRYPTED\x03\x07\x02"} {
		if _, err := readAll(input); !errors.Is(err, ErrUnsupported) {
			t.Errorf("%q: got %v", input, err)
		}
	}
	for name, input := range map[string]string{
		"a zstd window of 1 GiB": "\x28\xb5\x2f\xfd\x00\xa0\x09\x00\x00x",
		"lz4 chunks of 4 GiB":    lz4Magic + "\xff\xff\xff\xff",
	} {
		if _, err := readAll(input); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func FuzzNewReader(f *testing.F) {
	for _, input := range compressedSamples(f) {
		f.Add(input)
	}
	f.Fuzz(func(_ *testing.T, input string) { readAll(input) })
}
