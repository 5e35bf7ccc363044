package backup_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/userdata"
	"grange/internal/lib/seal"
	"grange/internal/mail/mailbox"
	"grange/internal/ops/backup"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

func (w *world) drill() backup.DrillReport {
	w.t.Helper()
	report, err := w.job().Drill(w.t.Context(), "")
	w.must(err)
	return report
}

func (w *world) lastDrill() *backup.LastDrill {
	w.t.Helper()
	last, err := backup.LastDrillOf(w.Catalog.View())
	w.must(err)
	return last
}

func TestADrillOpensEachServicesData(t *testing.T) {
	t.Parallel()
	a := newAssociation(t, newWorld(t, storetest.New(t, encrypted()), t.TempDir()).init())
	ada := a.mail.Person("ada")
	board := a.mail.Group("board", ada)
	a.mail.Deliver(mailbox.Owner{Person: ada.ID}, mailAbout("one", 1), mailAbout("two", 500_000))
	a.mail.Deliver(mailbox.Owner{Group: board.ID}, mailAbout("three", 500_000))
	a.addEvent(a.calendar("ada", calendar.FirstCalendar), "dentist")
	meetings, err := a.home("ada").CreateFor(t.Context(), board.ID, calendar.Calendar, "meetings", calendar.Properties{})
	a.must(err)
	a.addEvent(meetings, "assembly")
	papers := a.bucketOf(ada, "papers")
	a.put(papers, "thesis", content(1, 3<<20))
	a.put(papers, "locked", content(2, 200_000), func(o *store.PutOptions) { o.Encryption.Customer = &customer })
	a.write(papers, "notes", "1", content(3, 200_000), item.Condition{})
	a.backup()

	report, got := a.drill(), map[string][2]int64{}
	for _, s := range report.Services {
		got[s.Service] = [2]int64{s.Opened, s.Sealed}
	}
	for service, want := range map[string][2]int64{
		"access keys": {1, 0}, "people": {1, 0}, "mail": {1, 2}, "calendars and contacts": {1, 1},
		"files, sites, S3 and K2V": {2, 1},
	} {
		same(t, "opened and sealed in "+service, got[service], want)
	}
	if report.Failed > 0 || got["audit log"][0] == 0 || a.lastDrill().Failure != "" {
		t.Errorf("got %+v", report)
	}
}

func TestADrillFindsDamageInSealedMailAndKeepsOldBackups(t *testing.T) {
	t.Parallel()
	a := newAssociation(t, newWorld(t, storetest.New(t), t.TempDir()).init())
	a.mail.Deliver(mailbox.Owner{Person: a.mail.Person("ada").ID}, mailAbout("large", 900_000))
	a.backup()
	a.must(filepath.WalkDir(filepath.Join(a.dir, "packs"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		pack, err := os.ReadFile(path)
		if err != nil || len(pack) < 900_000 {
			return err
		}
		pack[len(pack)/2] ^= 1
		return os.WriteFile(path, pack, 0o600)
	}))
	if report := a.drill(); report.Failed != 1 || !strings.HasPrefix(a.lastDrill().Failure, "mail: ") {
		t.Errorf("got %+v", report)
	}
	if out := a.restore(backup.RestoreOptions{Person: "ada"}); out.Lost != 1 || out.Member.Messages != 0 {
		t.Errorf("the restore of her mail: %+v", out)
	}

	schedule := &backup.Schedule{At: "03:00", Keep: backup.Keep{Last: 1}, DrillDays: 30}
	a.must(schedule.BackUp(t.Context(), a.job()))
	a.must(schedule.Drill(t.Context(), a.job()))
	all, err := a.job().List(t.Context())
	if err != nil || len(all) != 2 || a.lastDrill().Backup != string(all[1].Name) {
		t.Errorf("after a night with a failed drill: %d backups, %v, %+v", len(all), err, a.lastDrill())
	}
}

func TestWhatCannotBeDecryptedFailsTheBackupItsCheckAndItsDrill(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	older, newer := seal.NewKey(), seal.NewKey()
	w := newWorld(t, storetest.New(t, storetest.WithRing(seal.NewRing(newer))), dir).init()
	b := w.Parts.Bucket(t, "papers")
	complete := w.backup()
	present := w.Store
	w.Store = w.Beside(func(o *store.Options) { o.Ring = seal.NewRing(older) })
	w.put(b, "thesis", []byte("words"))
	w.write(b, "notes", "1", []byte("more words"), item.Condition{})
	w.Store = present

	made := w.backup()
	if made.Unread != 2 || len(made.MissingKeys) != 1 || made.MissingKeys[0] != older.ID().String() {
		t.Errorf("backup: %+v", made)
	}
	if checked, err := w.job().Check(ctx, false); err != nil || checked.Sound() || checked.Undecryptable != 2 {
		t.Errorf("check: %+v, %v", checked, err)
	}
	if report := w.drill(); report.Failed != 2 {
		t.Errorf("drill: %+v", report)
	}
	if forgotten, err := w.job().Forget(ctx, backup.Keep{Last: 1}); err != nil || len(forgotten.Gone) > 0 {
		t.Errorf("the complete backup %s was not kept: %+v, %v", complete.Name, forgotten, err)
	}
	options := backup.RestoreOptions{Backup: string(made.Name)}
	same(t, "restored without the key", empty(t, dir, encrypted()).restore(options).Undecryptable, 2)
	found := empty(t, dir, storetest.WithRing(seal.NewRing(seal.NewKey(), older)))
	same(t, "restored with the key", found.restore(options).Undecryptable, 0)
	if got, err := found.read("papers", "thesis"); err != nil || string(got) != "words" {
		t.Errorf("with the key: %q, %v", got, err)
	}
}

func TestKindsHaveTheirPartInTheDrillAndInAFullRestore(t *testing.T) {
	t.Parallel()
	kinds := userdata.Kinds{{
		Title: "databases",
		DrillBucket: func(_ context.Context, _ *store.Store, _ catalog.View, b *catalog.Bucket) (int64, error) {
			return 0, errors.New("no WAL in " + b.Name)
		},
		AfterRestore: func(ctx context.Context, into *store.Store, _ *catalog.Client) ([]string, error) {
			_, err := into.AnyBucket(ctx, "wal")
			return []string{"start the database"}, err
		},
	}}
	w := newWorld(t, storetest.New(t), t.TempDir()).init()
	w.o.Kinds = kinds
	w.Parts.Bucket(t, "wal")
	w.backup()
	same(t, "failures", w.drill().Failures, []string{"databases: bucket wal: no WAL in wal"})

	fresh := empty(t, w.dir)
	fresh.o.Kinds = kinds
	same(t, "notes", fresh.restore(backup.RestoreOptions{}).Notes, []string{"start the database"})
}
