package document

import (
	"cmp"
	"errors"
	"io"
	"slices"
)

const (
	blockBytes      = 256 << 10
	maxCachedBlocks = 12
	maxSourceBytes  = 256 << 20 // that are fetched for one file
)

// source reads a file in large blocks, because each read may cross the network. It remembers a failure to read, which
// the parsers would take for damage.
type source struct {
	r           io.ReaderAt
	size        int64
	interrupted func() error
	blocks      []cachedBlock // the most recently used is last
	fetched     int64
	failure     error
}

type cachedBlock struct {
	offset int64
	data   []byte
}

// ReadAt implements io.ReaderAt.
func (s *source) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		if offset < 0 || offset >= s.size {
			return n, io.EOF
		}
		data, err := s.block(offset - offset%blockBytes)
		if err != nil {
			return n, err
		}
		copied := copy(p[n:], data[offset%blockBytes:])
		n += copied
		offset += int64(copied)
	}
	return n, nil
}

func (s *source) block(offset int64) ([]byte, error) {
	if i := slices.IndexFunc(s.blocks, func(b cachedBlock) bool { return b.offset == offset }); i >= 0 {
		found := s.blocks[i]
		s.blocks = append(slices.Delete(s.blocks, i, i+1), found)
		return found.data, nil
	}
	if err := cmp.Or(s.failure, s.interrupted()); err != nil {
		return nil, err
	}
	if s.fetched > maxSourceBytes {
		return nil, ErrTooComplex
	}
	if len(s.blocks) == maxCachedBlocks {
		s.blocks = slices.Delete(s.blocks, 0, 1)
	}
	data := make([]byte, min(blockBytes, s.size-offset))
	if n, err := s.r.ReadAt(data, offset); n < len(data) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		s.failure = err
		return nil, err
	}
	s.fetched += int64(len(data))
	s.blocks = append(s.blocks, cachedBlock{offset, data})
	return data, nil
}

// head returns up to length bytes from the start.
func (s *source) head(length int) ([]byte, error) {
	data := make([]byte, min(int64(length), s.size))
	_, err := s.ReadAt(data, 0)
	return data, err
}
