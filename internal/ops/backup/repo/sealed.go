package repo

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/zeebo/blake3"

	"grange/internal/lib/seal"
)

// What the first byte of a chunk, or of a whole file, says once it is opened.
const (
	plainContent  = 0
	zippedContent = 1
)

// saltOf makes the key of what stands in a file from an offset on. No file is written twice under one name with
// different content, so that no key is used for two contents; and what was moved to another place does not open.
func saltOf(file string, off int) seal.Salt {
	h := blake3.New()
	_, _ = h.WriteString(file) // never fails
	_, _ = h.Write(binary.BigEndian.AppendUint64([]byte{0}, uint64(off)))
	return seal.Salt(h.Sum(nil))
}

// seal appends content to dst as it stands in the file from off on.
func (r *Repo) seal(dst []byte, file string, off int, content []byte) []byte {
	body := r.zip.EncodeAll(content, make([]byte, 1, 1+len(content)))
	body[0] = zippedContent
	if len(body) > len(content)-len(content)/16 { // else it is not worth the time of opening it
		body = append(append(body[:0], plainContent), content...)
	}
	salt := saltOf(file, off)
	e := seal.NewEncrypter(&r.secret, &salt, bytes.NewReader(body))
	defer e.Close()
	out := bytes.NewBuffer(dst)
	if _, err := io.Copy(out, e); err != nil {
		// memory does not fail, and no content is that long
		panic(fmt.Sprintf("backup: seal %d bytes: %v", len(content), err))
	}
	return out.Bytes()
}

// sealedMax is how long so many bytes of content can be when they are sealed.
func sealedMax(content int) int { return int(seal.SealedSize(int64(1 + content))) }

// sealedMin is the length of the shortest sealed content.
var sealedMin = int(seal.SealedSize(1))

// open is what seal was given.
func (r *Repo) open(file string, off int, sealed []byte) ([]byte, error) {
	const chunk = seal.ChunkSize + 16
	tags := int64((len(sealed)+chunk-1)/chunk) * 16
	size := int64(len(sealed)) - tags
	if len(sealed) < sealedMin || seal.SealedSize(size) != int64(len(sealed)) {
		return nil, fmt.Errorf("%w: %s at %s has %d bytes at %d", ErrDamaged, file, r.target, len(sealed), off)
	}
	salt := saltOf(file, off)
	d := seal.NewDecrypter(&r.secret, &salt, size, 0, size, bytes.NewReader(sealed))
	defer d.Close()
	body := make([]byte, 0, size)
	for {
		piece, err := d.Next()
		if err == io.EOF { //nolint:errorlint // a Decrypter gives it as it is
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %s at %s: %w", ErrDamaged, file, r.target, err)
		}
		body = append(body, piece...)
	}
	switch body[0] {
	case plainContent:
		return body[1:], nil
	case zippedContent:
		content, err := r.unzip.DecodeAll(body[1:], nil)
		if err != nil {
			return nil, fmt.Errorf("%w: %s at %s: %w", ErrDamaged, file, r.target, err)
		}
		return content, nil
	default:
		return nil, fmt.Errorf("%w: %s at %s: content of kind %d", ErrNewer, file, r.target, body[0])
	}
}
