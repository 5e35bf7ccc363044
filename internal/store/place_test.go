package store_test

import (
	"bytes"
	"io"
	"testing"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
	"grange/internal/store"
)

// A body is taken in while the layout changes, of which its node hears nothing. By the time of its record others hold
// the blocks, and the old holder may have been taken away.
func TestABodyStandsWhereTheLayoutOfItsRecordWantsIt(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(z *zones, body io.Reader) error{
		"an object": func(z *zones, body io.Reader) error {
			b, err := z.nodes[2].Bucket(t.Context(), theBucket)
			if err == nil {
				_, err = z.nodes[2].PutObject(t.Context(), b, store.PutOptions{Key: "film", Body: body, Size: -1})
			}
			return err
		},
		"a part": func(z *zones, body io.Reader) error {
			b, err := z.nodes[2].Bucket(t.Context(), theBucket)
			if err != nil {
				return err
			}
			up, err := z.nodes[2].CreateUpload(t.Context(), b, store.UploadOptions{Key: "film"})
			if err != nil {
				return err
			}
			part, err := z.nodes[2].PutPart(t.Context(), b, store.PartOptions{
				Key: "film", Upload: up.ID, Number: 1, Body: body,
				Size: -1,
			})
			if err != nil {
				return err
			}
			_, err = z.nodes[2].CompleteUpload(t.Context(), b, store.CompleteOptions{
				Key: "film", Upload: up.ID, Size: -1, Parts: []store.CompletePart{{Number: 1, ETag: part.ETag}},
			})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			z := newZones(t)
			z.layout.Store(&zoneLayout{2, []int{0}})
			if err := z.Renew(t.Context()); err != nil {
				t.Fatal(err)
			}
			content := bytes.Repeat([]byte("0123456789abcdef"), 5<<16) // 5 blocks
			for i := range content {
				content[i] += byte(i >> 20)
			}
			changed := false
			body := io.MultiReader(bytes.NewReader(content[:4<<20]), readerFunc(func([]byte) (int, error) {
				if !changed {
					changed = true
					z.layout.Store(&zoneLayout{3, []int{1}})
					if err := z.nodes[1].RequireLayout(t.Context(), 3); err != nil {
						t.Error(err)
					}
				}
				return 0, io.EOF
			}), bytes.NewReader(content[4<<20:]))
			if err := write(z, body); err != nil {
				t.Fatal(err)
			}
			removeAll(t, z.nodes[0].disk)
			b, err := z.nodes[gateway].Bucket(t.Context(), theBucket)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := readAll(t.Context(), z.nodes[gateway].machine, b, "film"); err != nil || !bytes.Equal(got, content) {
				t.Errorf("without the old holder: got %d bytes, %v, want all %d", len(got), err, len(content))
			}
		})
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func removeAll(t *testing.T, s block.Store) {
	t.Helper()
	var all []block.Address
	if err := s.Each(t.Context(), id.Hash{}, func(i block.Info) bool {
		all = append(all, i.Address)
		return true
	}); err != nil {
		t.Fatal(err)
	}
	for _, a := range all {
		if err := s.Delete(t.Context(), a, ^block.Epoch(0)); err != nil {
			t.Fatal(err)
		}
	}
}
