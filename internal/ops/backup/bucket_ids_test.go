package backup_test

import (
	"errors"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/ops/backup"
	"grange/internal/store/storetest"
)

func TestAFullRestoreGivesNoBucketTheIDOfAnother(t *testing.T) {
	t.Parallel()
	for _, oldFormat := range []uint32{format.Five, format.Six} {
		old := newWorld(t, storetest.NewAtFormat(t, oldFormat), t.TempDir()).init()
		first, deleted, kept := old.Bucket(t, "first"), old.Bucket(t, "deleted"), old.Bucket(t, "kept")
		old.must(old.DeleteBucket(t.Context(), deleted))
		old.backup()
		lost := old.Bucket(t, "after-the-backup")

		w := empty(t, old.dir)
		used, err := w.SystemBucket(t.Context(), "_people")
		w.must(err)
		same(t, "the id that the new store has used", used.ID, first.ID)
		same(t, "notes", len(w.restore(backup.RestoreOptions{}).Notes), 1)
		_, err = w.SystemBucket(t.Context(), "_new")
		w.must(err)

		for _, b := range []*catalog.Bucket{first, deleted, lost} {
			if other, err := w.Catalog.View().Bucket(b.ID); !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("the id of %s leads to %+v, %v", b.Name, other, err)
			}
		}
		b, err := w.Catalog.View().Bucket(kept.ID)
		w.must(err)
		same(t, "the bucket of the id", b.Name, "kept")
		same(t, "the generation", b.Generation.Number, 1)
	}
}
