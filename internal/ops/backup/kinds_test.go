package backup_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/ops/backup"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

func TestADrillDecodesRecordsAndNamesThoseWithoutAKind(t *testing.T) {
	t.Parallel()
	a, ctx := newAssociation(t, newWorld(t, storetest.New(t), t.TempDir()).init()), t.Context()
	settings, err := a.mail.Mailboxes.Settings(ctx, mailbox.Owner{Person: a.mail.Person("ada").ID})
	a.must(err)
	garbage := []byte("garbage")
	a.must(db.Table[[]byte]{Codec: db.Bytes{}}.Set(ctx, settings, "filter", &garbage))
	a.must(db.RawSetting(catalog.PeopleSettings+"calendar/room/").Set(ctx, a.Catalog, "hall", &garbage))
	a.must(db.RawSetting("van/").Set(ctx, a.Catalog, "rules", &garbage))
	a.backup()
	report := a.drill()
	if report.Failed != 2 || !slices.Equal(report.Undeclared, []string{"setting van/rules"}) {
		t.Errorf("got %+v", report)
	}
}

func TestRestoredFiltersForwardNothing(t *testing.T) {
	t.Parallel()
	a, ctx := newAssociation(t, newWorld(t, storetest.New(t), t.TempDir()).init()), t.Context()
	a.mail.Person("ada")
	_, box := a.mail.LogIn("ada")
	set := func(wanted filter.Settings) {
		a.must(filter.Change(ctx, box, func(s *filter.Settings) error {
			*s = wanted
			return nil
		}))
	}
	sorting := filter.Rule{Field: filter.Subject, Contains: "bees", Flags: mailbox.Seen}
	set(filter.Settings{
		Scripts: map[string]string{"s": "keep;"}, Active: "s",
		Rules: []filter.Rule{sorting, {Field: filter.All, Forward: "eve@far.test"}},
	})
	a.backup()
	set(filter.Settings{})
	for _, added := range []int64{2, 0} {
		out := a.restore(backup.RestoreOptions{Person: "ada", Into: "old"})
		if out.Member.Settings != added || len(out.Notes) != 1 || !strings.Contains(fmt.Sprint(out.LeftOut), "Share links") {
			t.Errorf("got %+v, %+v", out, out.Member)
		}
	}
	got, err := filter.Read(ctx, box)
	a.must(err)
	if got.Scripts["s-old"] != "keep;" || got.Active != "" || !slices.Equal(got.Rules, []filter.Rule{sorting}) {
		t.Errorf("got %+v", got)
	}
}

func TestARestoredGroupFolderIsAsOpenAsTheOriginal(t *testing.T) {
	t.Parallel()
	a, ctx := newAssociation(t, newWorld(t, storetest.New(t), t.TempDir()).init()), t.Context()
	bob, board := a.mail.Person("bob"), a.mail.Group("board", a.mail.Person("ada"))
	a.must(a.mail.People.Join(ctx, mailboxtest.Operator, bob.ID, board.ID, false))
	open := func(name string, level files.Access) *catalog.Bucket {
		b, _, err := a.Catalog.CreateBucket(ctx, catalog.BucketOptions{Name: name, Account: board.Account})
		a.must(err)
		a.must(a.files.InitGroupFolder(ctx, &b, level))
		return &b
	}
	for name, level := range map[string]files.Access{
		"drafts": files.WriteAccess, "minutes": files.ReadAccess, "wages": files.NoAccess, "closed": files.WriteAccess,
	} {
		a.put(open(name, level), "file", content(1, 10))
	}
	a.backup()
	open("closed", files.NoAccess)
	same(t, "files", a.restore(backup.RestoreOptions{Group: "board", Into: "old"}).Member.Files, 4)

	folders, err := a.files.TopFolders(ctx, bob)
	a.must(err)
	var got []string
	for _, top := range folders {
		page, err := a.Store.List(ctx, top.Bucket, store.ListOptions{Max: 10})
		a.must(err)
		for _, e := range page.Entries {
			if strings.HasPrefix(top.ID, "board-old") {
				got = append(got, e.Key+":"+top.Access.String())
			}
		}
	}
	same(t, "what a member gets", strings.Join(got, " "), "drafts/file:write minutes/file:read")
}

func TestTheRestoreOfABucketDoesNotBringAnErasedPersonBack(t *testing.T) {
	t.Parallel()
	a, ctx := newAssociation(t, newWorld(t, storetest.New(t), t.TempDir()).init()), t.Context()
	ada := a.mail.Person("ada")
	a.put(a.bucketOf(ada, "papers"), "file", content(1, 10))
	a.backup()
	_, err := a.mail.People.SetState(ctx, mailboxtest.Operator, ada.ID, people.Leaving)
	a.must(errors.Join(err, a.mail.People.Erase(ctx, mailboxtest.Operator, ada.ID)))
	if _, err := a.job().Restore(ctx, backup.RestoreOptions{Bucket: "papers"}); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("got %v", err)
	}
}
