package backup_test

import (
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/ops/backup"
	"grange/internal/store/storetest"
)

// The clock of a synctest bubble shows the year 2000, so what is made outside of it lies in the future.
func TestBackupFromTheFutureIsNotTheLatestAndDisplacesNone(t *testing.T) {
	dir := t.TempDir()
	newWorld(t, storetest.New(t), dir).init().backup()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, storetest.New(t), dir)
		made := w.backup()
		forgotten, err := w.job().Forget(t.Context(), backup.Keep{Last: 1})
		w.must(err)
		if len(forgotten.Kept) != 2 || forgotten.Kept[1] != made.Name {
			t.Errorf("got %+v, want both kept, and %s as the latest", forgotten, made.Name)
		}
		schedule := &backup.Schedule{At: "03:00"}
		w.must(schedule.Done(t.Context(), w.o.Catalog, time.Now().AddDate(1, 0, 0)))
		if due, err := schedule.Due(w.o.Catalog.View(), time.Now()); !due {
			t.Errorf("no backup is due: %v", err)
		}
	})
}
