package store_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// pause is a place in a body at which something else happens.
type pause func()

func (p pause) Read([]byte) (int, error) {
	p()
	return 0, io.EOF
}

// No record names the first blocks of a body that is still coming. So they look like garbage: to the sweep, and to the
// garbage worker if the same content was deleted before.
func TestGarbageCollectionSparesBodiesOnTheirWay(t *testing.T) {
	data := content(1, 3<<20)
	size := int64(len(data))
	writes := map[string]func(*testing.T, *storetest.Parts, *catalog.Bucket, io.Reader) error{
		"an object": func(t *testing.T, p *storetest.Parts, b *catalog.Bucket, body io.Reader) error {
			_, err := p.PutObject(t.Context(), b, store.PutOptions{Key: "film", Body: body, Size: size})
			return err
		},
		"a batch": func(t *testing.T, p *storetest.Parts, b *catalog.Bucket, body io.Reader) error {
			batch := p.NewBatch(b)
			defer batch.Close()
			if err := batch.Put(t.Context(), store.PutOptions{Key: "film", Body: body, Size: size}); err != nil {
				return err
			}
			_, err := batch.Commit(t.Context())
			return err
		},
		"a part": func(t *testing.T, p *storetest.Parts, b *catalog.Bucket, body io.Reader) error {
			u, err := p.CreateUpload(t.Context(), b, store.UploadOptions{Key: "film"})
			if err != nil {
				return err
			}
			part, err := p.PutPart(t.Context(), b, store.PartOptions{
				Key: "film", Upload: u.ID, Number: 1, Body: body, Size: size,
			})
			if err != nil {
				return err
			}
			_, err = p.CompleteUpload(t.Context(), b, store.CompleteOptions{
				Key: "film", Upload: u.ID, Size: size, Parts: []store.CompletePart{{Number: 1, ETag: part.ETag}},
			})
			return err
		},
	}
	for name, write := range writes {
		t.Run(name, func(t *testing.T) {
			p := newParts(t, storetest.WithSettings(store.Settings{GarbageGrace: time.Millisecond}))
			b, step := p.Bucket(t, "slow"), garbageOf(t, p)
			collect := func() {
				for blocks(t, p) < 2 {
					time.Sleep(time.Millisecond)
				}
				sweepAll(t, p)
				for range 5 {
					step()
				}
			}
			body := io.MultiReader(bytes.NewReader(data[:2<<20]), pause(collect), bytes.NewReader(data[2<<20:]))
			if err := write(t, p, b, body); err != nil {
				t.Fatal(err)
			}
			collect()
			if !bytes.Equal(get(t, p, b, "film"), data) {
				t.Error("content differs")
			}
		})
	}
}
