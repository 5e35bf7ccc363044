package backup_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/ops/backup"
	"grange/internal/store"
	"grange/internal/store/storetest"
)

// setUp makes a new store whose first administrator has logged in and looked around.
func setUp(t *testing.T, dir, name string) (*association, *people.Person) {
	a := newAssociation(t, empty(t, dir))
	_, err := a.mail.People.EnsureAdministrator(t.Context(), name, mailboxtest.Password)
	a.must(err)
	login, _ := a.mail.LogIn(name)
	a.home(name)
	a.must(a.mail.People.Tidy(t.Context()))
	return a, login.Person
}

func TestARestoreReplacesAFirstAdministratorWhoHasStoredNothing(t *testing.T) {
	t.Parallel()
	old := newAssociation(t, newWorld(t, storetest.New(t), t.TempDir()).init())
	ada := old.mail.Person("ada")
	old.mail.Deliver(mailbox.Owner{Person: ada.ID}, mailAbout("keep me", 1))
	old.backup()
	for _, name := range []string{"ada", "zoe"} {
		a, first := setUp(t, old.dir, name)
		a.restore(backup.RestoreOptions{})
		login, box := a.mail.LogIn("ada")
		same(t, "who logs in", login.Person.ID, ada.ID)
		same(t, "her mail", a.mail.Texts(box, "INBOX"), []string{mailAbout("keep me", 1)})
		if _, err := a.mail.People.Person(t.Context(), first.ID); !errors.Is(err, people.ErrNotFound) {
			t.Errorf("the first administrator %s is still there: %v", name, err)
		}
		if last, err := backup.LastOf(a.Catalog.View()); last != nil || err != nil {
			t.Errorf("the restored store claims to have a backup: %+v, %v", last, err)
		}
	}
}

func TestARestoreDeletesNothingThatSomebodyHasStored(t *testing.T) {
	t.Parallel()
	old := newWorld(t, storetest.New(t), t.TempDir()).init()
	old.backup()
	for what, use := range map[string]func(*association, *people.Person){
		"a message": func(a *association, p *people.Person) { a.mail.Deliver(mailbox.Owner{Person: p.ID}, "x") },
		"an event":  func(a *association, _ *people.Person) { a.addEvent(a.calendar("zoe", calendar.FirstCalendar), "x") },
		"a bucket":  func(a *association, p *people.Person) { a.bucketOf(p, "papers") },
		"a member":  func(a *association, _ *people.Person) { a.mail.Person("bob") },
		"an account with a name of the backup": func(a *association, _ *people.Person) {
			_, err := a.Catalog.CreateAccount(t.Context(), "tester", "")
			a.must(err)
		},
	} {
		a, first := setUp(t, old.dir, "zoe")
		use(a, first)
		_, err := a.job().Restore(t.Context(), backup.RestoreOptions{})
		if !errors.Is(err, backup.ErrNotEmpty) || !strings.Contains(err.Error(), "empty data directory") {
			t.Errorf("with %s: %v", what, err)
		}
		a.mail.LogIn("zoe")
		if _, err := a.Catalog.View().Setting(store.RestoreSetting); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("with %s the store stays blocked: %v", what, err)
		}
	}
}

func TestTheAuditLogKeepsItsOrderAcrossRestores(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	a := newAssociation(t, newWorld(t, storetest.New(t), dir).init())
	a.mail.Person("ada")
	var want []string
	note := func(count int) {
		for range count {
			want = append(want, fmt.Sprint("entry ", len(want)))
			entry := audit.Entry{Action: audit.RouteSet, Detail: want[len(want)-1]}
			a.must(a.mail.People.AuditLog().Record(ctx, mailboxtest.Operator, entry))
		}
	}
	check := func(when string) {
		page, err := a.mail.People.AuditLog().Read(ctx, "", "", 1000)
		a.must(err)
		var got []string
		for _, e := range page.Entries {
			if e.Action == audit.RouteSet {
				got = append([]string{e.Detail}, got...)
			}
		}
		same(t, when, got, want)
	}
	for range 2 {
		note(40)
		a.must(a.mail.People.Tidy(ctx))
		note(10) // these still wait in the catalog
		made := a.backup()
		a = newAssociation(t, empty(t, dir, encrypted()))
		a.restore(backup.RestoreOptions{Backup: string(made.Name)})
		note(3)
		check("after the restore")
		a.must(a.mail.People.AuditLog().Pin(ctx))
		check("after the entries were written again")
		a.must(a.mail.People.Tidy(ctx))
		check("after the entries were filed")
	}
}
