package backup

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"grange/internal/ops/backup/repo"
)

// pageSize is at what length a list is cut into chunks.
const pageSize = 1 << 20

// pages writes a list of messages as chunks that follow each other.
type pages[M proto.Message] struct {
	w     *repo.Writer
	whole func([]M) proto.Message // the message that holds a part of the list
	part  []M
	size  int
	names [][]byte // of the chunks
}

func (p *pages[M]) add(m M) error {
	p.part = append(p.part, m)
	if p.size += proto.Size(m); p.size < pageSize {
		return nil
	}
	return p.cut()
}

func (p *pages[M]) cut() error {
	if len(p.part) == 0 {
		return nil
	}
	raw, err := proto.MarshalOptions{Deterministic: true}.Marshal(p.whole(p.part))
	if err != nil {
		return err
	}
	h, err := p.w.List(raw)
	p.names = append(p.names, h[:])
	p.part, p.size = nil, 0
	return err
}

// end gives the names of the chunks.
func (p *pages[M]) end() ([][]byte, error) {
	err := p.cut()
	return p.names, err
}

// eachPage reads the chunks of a list, one after the other, into page.
func eachPage(ctx context.Context, r *repo.Repo, names [][]byte, page proto.Message, f func() error) error {
	for _, name := range names {
		h, err := hashOf(name)
		if err != nil {
			return err
		}
		raw, err := r.Get(ctx, h)
		if err != nil {
			return err
		}
		if err := proto.Unmarshal(raw, page); err != nil {
			return fmt.Errorf("%w: %T: %w", repo.ErrDamaged, page, err)
		}
		if err := f(); err != nil {
			return err
		}
	}
	return nil
}

func hashOf(name []byte) (h repo.Hash, err error) {
	if len(name) != len(h) {
		return h, fmt.Errorf("%w: the name of a chunk with %d bytes", repo.ErrDamaged, len(name))
	}
	return repo.Hash(name), nil
}
