package files

import (
	"bytes"
	"io"
	"testing"

	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

func TestALargeFileIsCopiedInParts(t *testing.T) {
	t.Parallel()
	parts := storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey())))
	b, data := parts.Bucket(t, "films"), bytes.Repeat([]byte("eleven byte"), 1<<20)
	put := store.PutOptions{Key: "film", Body: bytes.NewReader(data), Size: int64(len(data))}
	if err := putInParts(t.Context(), parts.Store, b, &put, 5<<20); err != nil {
		t.Fatal(err)
	}
	o, err := parts.Store.Head(t.Context(), b, "film", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	content, err := o.Open(t.Context(), 0, o.Size)
	if err != nil {
		t.Fatal(err)
	}
	defer content.Close()
	if got, err := io.ReadAll(content); err != nil || !bytes.Equal(got, data) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}
