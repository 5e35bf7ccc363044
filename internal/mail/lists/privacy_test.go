package lists_test

import (
	"fmt"
	"testing"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/mail/lists"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
)

func TestAnOwnerLearnsNoUnlistedNameAndNobodyBehindAnAlias(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	olga, owner := w.outsider("olga")
	for _, name := range []string{"ada", "eve"} {
		p, _ := w.Member(name)
		w.Must(errOf(w.People.Update(ctx, mailboxtest.Operator, p.ID, people.PersonUpdate{Title: new("Marchetti")})))
		w.Address("shop-"+name[:1]+"@example.org", mta.Owner{Person: p.ID})
	}
	w.List(garden, lists.Settings{Owners: []lists.Holder{{Person: olga.ID}}}, "ada@example.org", "shop-e@example.org")
	all, err := w.Lists.Subscribers(ctx, owner, garden)
	w.Must(err)
	w.has(fmt.Sprintln(all[0].Name, all[0].Address, all[1].Name, all[1].Address), "ada@", "shop-e@", "!eve", "!Marchetti")
	_, err = w.Lists.Update(ctx, owner, garden, func(s *lists.Settings) error {
		s.Posters = []lists.Holder{{Address: "shop-e@example.org"}}
		return nil
	})
	w.has(fmt.Sprint(err), "main address")
}

func TestAnOperatorWhoReadsHeldPostsIsRecorded(t *testing.T) {
	w := newWorld(t)
	w.List(garden, ownedByOlga)
	w.held()
	page, err := w.People.AuditLog().Read(t.Context(), "", "", 1)
	w.Must(err)
	w.has(fmt.Sprint(page), string(audit.ListRead), garden)
}
