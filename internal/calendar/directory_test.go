package calendar_test

import (
	"testing"
	"time"

	"grange/internal/calendar"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
)

func TestInvitingOrSharingByUsernameDoesNotTellAnUnlistedName(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	_, _, err := w.People.Create(ctx, mailboxtest.Operator, people.NewPerson{
		Name: "eve", Title: "Evelyne Martin", Password: mailboxtest.Password,
	})
	w.Must(err)
	w.put(w.Calendar("ada"), "a", at(1, 9, 10), "SUMMARY:Tea")
	e := w.edit(w.Calendar("ada"))
	e.Guests = []string{"eve"}
	w.Must(e.Save(ctx))
	w.has(w.text(w.Calendar("ada")), "eve@people.invalid", "!Martin")
	w.has(w.text(w.Calendar("eve")), "Tea")

	w.Must(w.Calendar("ada").Share(ctx, "eve", calendar.Read))
	shares, _, err := w.Calendar("ada").Shares()
	w.Must(err)
	w.is(shares[0].With.Label, "eve")
}

func TestInvitingAnAliasDoesNotTellWhoseItIs(t *testing.T) {
	w := newWorld(t)
	w.Address("bob@example.org", mta.Owner{Person: w.Home("bob").Person.ID})
	w.Pass(time.Minute) // the oldest address is the main one
	w.Address("shop@example.org", mta.Owner{Person: w.Home("bob").Person.ID})
	w.put(w.Calendar("ada"), "a", at(1, 9, 10), "SUMMARY:Tea")
	e := w.edit(w.Calendar("ada"))
	e.Guests = []string{"shop@example.org"}
	w.Must(e.Save(t.Context()))
	w.Must(w.edit(w.Calendar("bob")).Reply(t.Context(), calendar.Accepted))
	w.has(w.text(w.Calendar("ada")), "!bob")
	e = w.edit(w.Calendar("ada"))
	w.is(answers(e), "[ACCEPTED ACCEPTED]")
	if guest := e.Invitees()[0]; guest.Member != nil || guest.Address != "shop@example.org" {
		t.Errorf("the form shows %+v", guest)
	}
}
