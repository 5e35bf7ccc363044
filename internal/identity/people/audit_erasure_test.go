package people_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
)

// wantInAuditLog wants each part, and none of those that begin with "!".
func (w *world) wantInAuditLog(parts ...string) {
	w.Helper()
	page, err := w.AuditLog().Read(w.Context(), "", "", 100)
	w.must(err)
	for _, part := range parts {
		if text, absent := strings.CutPrefix(part, "!"); strings.Contains(fmt.Sprint(page), text) == absent {
			w.Errorf("want %q in %+v", part, page.Entries)
		}
	}
}

func TestErasureKeepsWhatHappenedWithoutPrivateDetails(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	_, _, err := w.Invite(ctx, operator, people.NewInvitation{Note: "somebody else"})
	w.must(err)
	_, code, err := w.Invite(ctx, operator, people.NewInvitation{Note: "met in prison"})
	w.must(err)
	session, _, err := w.Accept(ctx, code, people.NewPerson{Name: "eve", Password: adasPassword}, home, "test")
	w.must(err)
	eve := people.Actor{Person: session.Person.ID, Name: "eve", Address: home.String()}
	// An older release neither redacts at an erasure nor when it flushes.
	old := audit.NewLog(audit.Options{
		Store: w.parts.Store, Catalog: w.parts.Catalog, Bucket: people.Bucket, Now: w.clock,
	})
	writeHistory := func() {
		w.must(old.Record(ctx, eve, audit.Entry{Action: audit.PasskeyCreated, Person: eve.Person, Detail: "clinic"}))
		w.must(old.Record(ctx, eve, audit.Entry{Action: audit.FilesShared, Person: w.ada.ID, Detail: "divorce: read"}))
		w.must(old.Record(ctx, operator, audit.Entry{Action: audit.BucketRead, Name: "divorce"}))
		w.must(old.Record(ctx, eve, audit.Entry{Action: audit.PersonSuspended, Person: w.ada.ID, Detail: "for spam"}))
	}
	want := []string{
		"passkey created", "eve", "for spam", "somebody else", "!prison", "!clinic", "!divorce", "!" + eve.Address,
	}
	writeHistory()
	_, err = w.SetState(ctx, operator, eve.Person, people.Leaving)
	w.must(err)
	w.must(w.Erase(ctx, operator, eve.Person))
	w.wantInAuditLog(want...)

	writeHistory()
	w.wantInAuditLog("!clinic")
	w.must(old.Flush(ctx, 1))
	w.wantInAuditLog("clinic")
	w.must(w.Tidy(ctx))
	w.wantInAuditLog(want...)
}

func TestAuditLogIsKeptUntilARetentionIsSet(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.must(w.Tidy(ctx))
	w.pass(10 * year)
	w.must(w.Tidy(ctx))
	w.wantInAuditLog("person created")
	_, err := w.SetRules(ctx, operator, func(r *people.Rules) { r.AuditDays = 1 })
	w.refused("a retention of one day", err, people.TextInvalid)
	_, err = w.SetRules(ctx, operator, func(r *people.Rules) { r.AuditDays = 30 })
	w.must(err)
	w.must(w.Tidy(ctx))
	w.pass(29 * 24 * time.Hour)
	w.must(w.Tidy(ctx))
	w.wantInAuditLog("!person created", "rules changed")
}
