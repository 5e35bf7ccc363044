package mta_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"grange/internal/identity/people"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
)

const quota = 1 << 20

// fullMember makes NAME@example.org, whose mailbox has one message and so many bytes left.
func (w *world) fullMember(name string, left int) (*people.Person, *mailbox.Mailbox) {
	p, _, err := w.People.Create(w.t.Context(), operator, people.NewPerson{
		Name: name, Password: mailboxtest.Password, BytesMax: quota,
	})
	w.Must(err)
	w.Address(name+"@example.org", of(p))
	_, box := w.LogIn(name)
	_, room, err := box.Quota(w.t.Context())
	w.Must(err)
	w.Deliver(box.Owner, strings.Repeat("x", int(room)-left))
	return p, box
}

// makeRoom deletes the message of fullMember.
func (w *world) makeRoom(box *mailbox.Mailbox) {
	w.Must(errOf(box.Expunge(w.t.Context(), w.View(box).ByRole(mailbox.Inbox).ID, []uint32{1}, 0)))
}

// behindAHundred makes choir@example.org, and gives recipients that leave its members to the queue.
func (w *world) behindAHundred(members ...*people.Person) []string {
	crowd := w.Group("crowd")
	for i := range 100 { // without passwords, which take time to hash
		_, _, err := w.People.Create(w.t.Context(), operator,
			people.NewPerson{Name: fmt.Sprint("new", i), Groups: []string{crowd.ID}})
		w.Must(err)
	}
	w.Address("crowd@example.org", mta.Owner{Group: crowd.ID})
	w.Address("choir@example.org", mta.Owner{Group: w.Group("choir", members...).ID})
	return []string{"crowd@example.org", "choir@example.org"}
}

func TestMailOfALargeGroupWaitsForAFullMailbox(t *testing.T) {
	w := newWorld(t)
	bob, his := w.fullMember("bob", 0)
	cat, hers := w.fullMember("cat", 0)
	w.Must(w.fromFar(w.behindAHundred(w.ada, bob, cat)...))
	last(w, w.Settle(), 2) // each in the room of its mailbox
	w.inbox(1)
	for i, box := range []*mailbox.Mailbox{his, hers} {
		w.makeRoom(box)
		last(w, w.retry(), 1-i)
		w.has(last(w, w.Texts(box, "INBOX"), 1), letter("zoe@far.test"), "List-Id: <choir.example.org>")
	}
	w.inbox(1)
}

func TestWhoMissesMailSinceTooMuchWaitsForHerIsToldOnceADay(t *testing.T) {
	for name, large := range map[string]bool{"in a small group": false, "in a large group": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			bob, his := w.fullMember("bob", 0)
			to := w.behindAHundred(w.ada, bob)
			for range 50 {
				w.Must(w.fromFar("choir@example.org"))
			}
			last(w, w.Settle(), 50)
			last(w, w.Texts(his, "INBOX"), 1)
			if !large {
				to = []string{"choir+plums@example.org"}
			}
			w.Pass(w.Now().Truncate(24 * time.Hour).Add(25 * time.Hour).Sub(w.Now())) // far from midnight
			for day := range 2 {
				for range 2 {
					w.Must(w.fromFar(to...))
					last(w, w.Settle(), 50)
				}
				w.has(last(w, w.Texts(his, "INBOX"), 2+day), "was full", "choir@example.org", "!plums")
				w.Pass(24 * time.Hour)
			}
			w.inbox(54)
		})
	}
}

func TestWhoMissesMailSinceHerMailboxStaysFullIsTold(t *testing.T) {
	w := newWorld(t)
	bob, his := w.fullMember("bob", 0)
	w.Address("choir@example.org", mta.Owner{Group: w.Group("choir", w.ada, bob).ID})
	w.Must(w.fromFar("choir@example.org"))
	last(w, w.Settle(), 1)
	w.Pass(6 * 24 * time.Hour)
	w.sent(0) // the sender is not told who is in the group
	w.has(last(w, w.Texts(his, "INBOX"), 2), "was full", "choir@example.org")
}

func TestARepetitionOfTheMessageThatFilledAMailboxIsNotRefused(t *testing.T) {
	w := newWorld(t)
	_, his := w.fullMember("bob", 15_000)
	text := letter("zoe@far.test", "Message-ID: <1@far.test>") + strings.Repeat("plums\r\n", 1500)
	for range 2 {
		w.Must(w.receive(w.far.IP, "zoe@far.test", text, "bob@example.org"))
	}
	last(w, w.Texts(his, "INBOX"), 2)
}
