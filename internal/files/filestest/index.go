package filestest

import (
	"testing"

	"grange/internal/files"
	"grange/internal/files/searchindex"
	"grange/internal/files/thumbnail"
)

// Index brings the search indexes of all folders up to date.
func Index(t testing.TB, all *files.Files) {
	t.Helper()
	indexer := all.NewIndexer(searchindex.IndexerOptions{Thumbnails: thumbnail.New(thumbnail.Options{})})
	for more := true; more; {
		var err error
		if more, err = indexer.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
