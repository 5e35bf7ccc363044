package thumbnail_test

import (
	"bytes"
	"testing"

	"grange/internal/files"
	"grange/internal/files/filestest"
	"grange/internal/files/thumbnail"
)

func TestFolderKeepsItsCopiesOverAnAtomicMove(t *testing.T) {
	ctx, w := t.Context(), filestest.New(t)
	put := func(photograph []byte) {
		source := files.Source{Path: "trip/a.jpg", Size: int64(len(photograph))}
		w.Must(w.Tree().Put(ctx, source, bytes.NewReader(photograph)))
	}
	etag := func(s *thumbnail.Service, path string) string {
		picture, err := s.File(ctx, w.Tree(), path, thumbnail.Small, "ada")
		w.Must(err)
		return picture.ETag
	}
	put(thumbnail.NoisyJPEG(300, 200, 40))
	options := thumbnail.Options{Store: w.Parts.Store}
	s, restarted := thumbnail.New(options), thumbnail.New(options)
	first := etag(s, "trip/a.jpg")
	w.Must(w.Tree().Move(ctx, "trip/", "Rome/"))
	put(thumbnail.NoisyJPEG(200, 100, 40))
	w.Must(s.Sweep(ctx))
	moved := etag(restarted, "Rome/a.jpg")
	if moved != first || restarted.HasRendered() {
		t.Error("the moved picture was decoded again")
	}
	if etag(s, "trip/a.jpg") == first {
		t.Error("a later file of the same name has the old thumbnail")
	}
}
