package calendar

// A contact with a photo from a phone is larger than an item can be. Its row then holds an abridged card, and the whole
// one lies in chunks. The chunks belong to the one row that names them: the object, and after a change its version.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strconv"

	"grange/internal/calendar/contentline"
	"grange/internal/lib/format"
	"grange/internal/store"
)

// maxAbridgedLine is the length in bytes above which a property loses its value in an abridged card.
const maxAbridgedLine = 16 << 10

// blobRef names bytes that are stored in chunks.
type blobRef struct {
	ID   string `json:"id"`
	Size int    `json:"size"`
}

func (b *blobRef) key(h *head, offset int) string {
	return h.key(blobs, b.ID+"/"+strconv.Itoa(offset/chunkBytes))
}

func (t *step) putBlob(h *head, id string, data []byte) *blobRef {
	b := &blobRef{ID: id, Size: len(data)}
	for at := 0; at < len(data); at += chunkBytes {
		t.set(b.key(h, at), frame(&struct{}{}, data[at:min(at+chunkBytes, len(data))]))
	}
	return b
}

// dropBlob does nothing for nil.
func (t *step) dropBlob(h *head, b *blobRef) {
	for at := 0; b != nil && at < b.Size; at += chunkBytes {
		t.set(b.key(h, at), nil)
	}
}

func (a *account) readBlob(ctx context.Context, h *head, b *blobRef) ([]byte, error) {
	if err := a.memory.reserve(ctx, 2*workingCopies*int64(b.Size)); err != nil {
		return nil, err
	}
	data := make([]byte, 0, b.Size)
	for at := 0; at < b.Size; at += chunkBytes {
		_, chunk, err := read[struct{}](ctx, a, b.key(h, at))
		if err != nil {
			return nil, fmt.Errorf("read a chunk of a large entry: %w", err)
		}
		data = append(data, chunk...)
	}
	if len(data) != b.Size {
		return nil, fmt.Errorf("%w: a large entry has %d of its %d bytes", store.ErrCorrupt, len(data), b.Size)
	}
	return data, nil
}

// wholeCard reads the card of which an entry holds the abridged form.
func (a *account) wholeCard(ctx context.Context, h *head, b *blobRef) ([]byte, error) {
	k, err := a.sealer(h)
	if err != nil {
		return nil, err
	}
	sealed, err := a.readBlob(ctx, h, b)
	if err != nil {
		return nil, err
	}
	return k.open(sealed, b.ID)
}

// complete replaces the abridged card of an entry that was just read.
func (a *account) complete(ctx context.Context, h *head, e *entry) (err error) {
	if e != nil && e.Whole != nil {
		e.data, err = a.wholeCard(ctx, h, e.Whole)
	}
	return err
}

// rowData is what the entry's own row holds.
func (e *entry) rowData() []byte {
	if len(e.data) <= ObjectMax {
		return e.data
	}
	return abridge(e.data, func(line contentline.Line) []byte {
		line.Value = ""
		return line.Append(nil)
	})
}

// abridge replaces the long properties of a card.
func abridge(card []byte, replace func(contentline.Line) []byte) (short []byte) {
	for line := range contentline.All(card) {
		if len(line.Raw) > maxAbridgedLine {
			short = append(short, replace(line)...)
		} else {
			short = append(short, line.Raw...)
		}
	}
	return short
}

// withoutMedia is a card without its large pictures and sounds. ok is false if it has none.
func withoutMedia(card []byte) (short []byte, ok bool) {
	short = abridge(card, func(line contentline.Line) []byte {
		if line.Name == "PHOTO" || line.Name == "LOGO" || line.Name == "SOUND" {
			return nil
		}
		return line.Raw
	})
	return short, !bytes.Equal(short, card)
}

// maxObjectBytes is the size of an object in a collection of a kind.
func (s *Service) maxObjectBytes(kind Kind) int {
	if kind == AddressBook && s.o.People.HasFormat(format.Five) {
		return MaxContactBytes
	}
	return ObjectMax
}

// MaxObjectBytes is the size of an object that the collection takes.
func (c *Collection) MaxObjectBytes() int { return c.home.s.maxObjectBytes(c.Kind) }

// Abridged returns the collection for listings: Each and a first sync give large contacts without the values of
// their photos, and read none of those. Complete reads the rest.
func (c *Collection) Abridged() *Collection {
	abridged := *c
	abridged.abridged = true
	return &abridged
}

// Complete returns all the data of an object of this collection.
func (c *Collection) Complete(ctx context.Context, o *Object) ([]byte, error) {
	if o.whole == nil {
		return o.Data, nil
	}
	a, err := c.account(ctx)
	if err != nil {
		return nil, err
	}
	return a.wholeCard(ctx, c.head, o.whole)
}

// Size is the length of all the object's data, also if it is abridged.
func (o *Object) Size() int {
	if o.whole != nil {
		return o.whole.Size - sealOverhead
	}
	return len(o.Data)
}

// dropVersion deletes an earlier version with its chunks.
func (t *step) dropVersion(ctx context.Context, h *head, number string) (err error) {
	var version *entry
	if h.Kind == AddressBook {
		if version, _, err = read[entry](ctx, t.account, h.key(versions, number)); err != nil {
			return err
		}
	}
	t.dropBlob(h, cmp.Or(version, &entry{}).Whole)
	t.set(h.key(versions, number), nil)
	return nil
}
