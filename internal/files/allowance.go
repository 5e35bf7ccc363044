package files

import (
	"context"
	"io"
	"sync"

	"grange/internal/lib/admission"
	"grange/internal/store"
)

const (
	// writeBytesMin is what a write through a link counts at least, so that empty files are not for free.
	writeBytesMin = 16 << 10
	// reserveStep is how much is counted at a time of a body whose length is not known, in bytes.
	reserveStep = 4 << 20
	// visitorBodyMax is the longest body that a visitor can announce, in bytes. Longer ones get larger buffers at once.
	visitorBodyMax = 32 << 20
	// visitsMax is how many requests of one link a node has under way.
	visitsMax = 32
)

// visits counts them, by code, so that a link that has become known leaves places and memory to everybody else.
type visits struct {
	mu sync.Mutex
	of map[string]int
}

func (v *visits) enter(l *Link) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.of[l.Code] == visitsMax {
		return admission.ErrBusy
	}
	v.of[l.Code]++
	return nil
}

func (v *visits) leave(l *Link) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.of[l.Code]--; v.of[l.Code] == 0 {
		delete(v.of, l.Code)
	}
}

// counted carries out a write of size bytes; -1: not known. Through a link they are counted before they are taken, so
// that visitors at several nodes do not pass its limit together. What never came is given back, unless the node
// dies. What came counts even if the body broke off: its blocks take room until the sweep finds them.
func (t *Tree) counted(ctx context.Context, size int64, body io.Reader, write func(io.Reader) error) error {
	if t.link == nil {
		return write(body)
	}
	if size > visitorBodyMax {
		return store.ErrTooLarge
	}
	a := &allowance{body: body, count: func(bytes int64) error { return t.files.count(ctx, t.link, bytes) }}
	if err := a.reserve(max(size, writeBytesMin)); err != nil {
		return err
	}
	err := write(a)
	if unused := a.reserved - max(a.read, writeBytesMin); unused > 0 {
		_ = t.files.count(context.WithoutCancel(ctx), t.link, -unused) // else as if the node had died
	}
	return err
}

// allowance reads a body as far as it was counted.
type allowance struct {
	body           io.Reader
	count          func(bytes int64) error
	reserved, read int64
}

func (a *allowance) reserve(bytes int64) error {
	err := a.count(bytes)
	if err == nil {
		a.reserved += bytes
	}
	return err
}

// Read implements io.Reader.
func (a *allowance) Read(p []byte) (int, error) {
	n, err := a.body.Read(p)
	if a.read += int64(n); a.read > a.reserved {
		if err := a.reserve(max(a.read-a.reserved, reserveStep)); err != nil {
			return 0, err
		}
	}
	return n, err
}

// count adds to what has come through a link, unless that is ErrLinkFull.
func (f *Files) count(ctx context.Context, l *Link, bytes int64) error {
	all, err := f.links(ctx, l.Bucket)
	if err != nil {
		return err
	}
	_, err = storedLinks.Upsert(ctx, all, linkKey(l.Code), func(stored *Link, exists bool) error {
		switch {
		case !exists:
			return ErrNoLink
		case bytes > stored.UploadMax-stored.Uploaded:
			return ErrLinkFull
		}
		stored.Uploaded += bytes
		return nil
	})
	return err
}
