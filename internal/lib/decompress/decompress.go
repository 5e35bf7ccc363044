// Package decompress reads a stream that may be compressed. It recognises the format by its first bytes, as Dovecot
// does with the files of a Maildir: gzip, bzip2, Zstandard and Dovecot's own LZ4 framing.
//
// A reader needs at most maxZstdWindow bytes of memory. The output is not limited: callers stop reading at their limit.
package decompress

import (
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// Format names a compression or an encryption.
type Format string

// The formats that Detect recognises. NewReader refuses XZ and DovecotCrypt.
const (
	None         Format = ""
	Gzip         Format = "gzip"
	Bzip2        Format = "bzip2"
	Zstd         Format = "zstd"
	DovecotLZ4   Format = "lz4"
	XZ           Format = "xz"
	DovecotCrypt Format = "Dovecot's mail_crypt"
)

// ErrUnsupported reports a format that is recognised but cannot be read.
var ErrUnsupported = errors.New("unsupported format")

// maxZstdWindow covers the compression levels up to 20.
const maxZstdWindow = 32 << 20

// Detect tells the format of a stream without consuming any of it.
func Detect(r *bufio.Reader) Format {
	peeked, _ := r.Peek(len(lz4Magic)) // a shorter stream has none of the longer signatures
	switch front := string(peeked); {
	case strings.HasPrefix(front, "\x1f\x8b"):
		return Gzip
	case len(front) >= 10 && front[:3] == "BZh" && front[4:10] == "1AY&SY":
		return Bzip2
	case strings.HasPrefix(front, "\x28\xb5\x2f\xfd"):
		return Zstd
	case front == lz4Magic:
		return DovecotLZ4
	case strings.HasPrefix(front, "\xfd7zXZ\x00"):
		return XZ
	case strings.HasPrefix(front, "CRYPTED\x03\x07"):
		return DovecotCrypt
	}
	return None
}

// NewReader returns the decompressed content of r, or the content itself if it is not compressed. Closing the result
// does not close r. The error is ErrUnsupported, with the format's name, or reports a damaged header.
func NewReader(r io.Reader) (io.ReadCloser, error) {
	buffered := bufio.NewReader(r)
	if _, err := buffered.Peek(len(lz4Magic)); err != nil && err != io.EOF {
		return nil, err
	}
	switch format := Detect(buffered); format {
	case None:
		return io.NopCloser(buffered), nil
	case Gzip:
		plain, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, fmt.Errorf("read the gzip header: %w", err)
		}
		return plain, nil
	case Bzip2:
		return io.NopCloser(bzip2.NewReader(buffered)), nil
	case Zstd:
		plain, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
			zstd.WithDecoderMaxWindow(maxZstdWindow), zstd.WithDecoderMaxMemory(maxZstdWindow))
		if err != nil {
			return nil, fmt.Errorf("start the zstd decoder: %w", err)
		}
		return plain.IOReadCloser(), nil
	case DovecotLZ4:
		return newLZ4Reader(buffered)
	default:
		return nil, fmt.Errorf("%w: %s", ErrUnsupported, format)
	}
}
