package calendar_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"grange/internal/calendar"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/identity/people"
	"grange/internal/store"
)

func (w *world) pollDraft() calendar.Poll {
	day := calendar.AddDays(w.Now().UTC(), 7)
	return calendar.Poll{Title: "Picnic", Zone: "UTC", Options: []calendar.PollOption{
		{Start: day.Add(30 * time.Hour), End: day.Add(32 * time.Hour)},
		{Start: day, End: calendar.AddDays(day, 1), AllDay: true},
	}}
}

func (w *world) newPoll() *calendar.Poll {
	w.t.Helper()
	id, err := w.Home("ada").CreatePoll(w.t.Context(), calendar.NewID(), w.pollDraft())
	w.Must(err)
	return w.poll(id)
}

func (w *world) poll(id string) *calendar.Poll {
	w.t.Helper()
	p, err := w.Home("ada").Poll(w.t.Context(), id)
	w.Must(err)
	return p
}

func visitor(n int) calendar.Participant {
	return calendar.Participant{Secret: calendar.NewID(), Client: netip.AddrFrom4([4]byte{192, 0, 2, byte(n)})}
}

func (w *world) vote(p *calendar.Poll, by calendar.Participant, name, email string, first calendar.Vote) error {
	answer := calendar.PollAnswer{Name: name, Email: email, Votes: []calendar.Vote{first, calendar.VoteYes}}
	return w.Calendars.AnswerPoll(w.t.Context(), p.Code, by, answer)
}

func TestPollIsAnsweredAndBecomesAnEvent(t *testing.T) {
	w := newWorld(t)
	p, zoe, yann := w.newPoll(), visitor(1), visitor(2)
	w.is(p.Options[0].AllDay, "true") // sorted
	w.Must(w.vote(p, zoe, "Zoé", "zoe@far.test", calendar.VoteNo))
	w.Must(w.vote(p, zoe, "Zoé", "zoe@far.test", calendar.VoteIfNeeded))
	w.fails(w.vote(p, yann, "zoé", "", calendar.VoteNo), calendar.ErrPollName)
	w.Must(w.vote(p, yann, "Yann", "yann@far.test", calendar.VoteNo))
	w.Must(w.vote(p, calendar.Participant{Member: w.bob}, "not his name", "", calendar.VoteYes))
	seen, own, err := w.Elsewhere().Calendars.VisitPoll(t.Context(), p.Code, yann)
	w.Must(err)
	w.is([]any{len(seen.Answers), seen.Answers[0].Votes, seen.Answers[0].Email, seen.Answers[2].Name, own.Email},
		"[3 [maybe yes]  bob yann@far.test]")
	w.fails(errOf(w.Home("bob").Poll(t.Context(), p.ID)), calendar.ErrNoPoll)
	w.fails(w.Home("bob").DeletePoll(t.Context(), p.ID), calendar.ErrNoPoll)

	invited := []string{seen.Answers[0].ID, seen.Answers[2].ID}
	for range 2 {
		w.Must(errOf(w.Calendar("ada").ChoosePollDate(t.Context(), p.ID, 1, invited)))
	}
	w.is(len(w.objects(w.Calendar("ada"))), "1")
	w.has(w.text(w.Calendar("ada")), "SUMMARY:Picnic", "zoe@far.test", "!yann@")
	w.has(w.text(w.Calendar("bob")), "SUMMARY:Picnic", "T060000Z")
	w.fails(errOf(w.Calendar("ada").ChoosePollDate(t.Context(), p.ID, 0, nil)), calendar.ErrPollClosed)
	w.fails(w.vote(p, zoe, "Zoé", "", calendar.VoteYes), calendar.ErrPollClosed)
	w.fails(w.Home("ada").SetPollClosed(t.Context(), p.ID, false), calendar.ErrPollClosed)
	w.Must(w.Calendars.WithdrawPollAnswer(t.Context(), p.Code, yann))
	w.is(len(w.poll(p.ID).Answers), "2")
}

func TestPollRefusesBadInputAndFloods(t *testing.T) {
	w := newWorld(t)
	for name, spoil := range map[string]func(*calendar.Poll){
		"no title":     func(p *calendar.Poll) { p.Title = "" },
		"a line break": func(p *calendar.Poll) { p.Title = "a\nb" },
		"no date":      func(p *calendar.Poll) { p.Options = nil },
		"a past date":  func(p *calendar.Poll) { p.Options[0] = calendar.PollOption{End: w.Now().Add(-time.Hour)} },
		"a far date":   func(p *calendar.Poll) { p.Options[0].End = june.To },
		"no zone":      func(p *calendar.Poll) { p.Zone = "Mars/Olympus" },
	} {
		draft := w.pollDraft()
		spoil(&draft)
		if _, err := w.Home("ada").CreatePoll(t.Context(), calendar.NewID(), draft); err == nil {
			t.Errorf("a poll with %s was made", name)
		}
	}
	p := w.newPoll()
	w.fails(w.vote(p, visitor(1), strings.Repeat("x", 81), "", calendar.VoteYes), calendar.ErrPollText)
	w.fails(w.vote(p, visitor(1), "Zoé", "zoe", calendar.VoteYes), calendar.ErrPollAddress)
	w.fails(w.vote(p, visitor(1), "Zoé", "", "perhaps"), calendar.ErrInvalid)
	w.fails(w.vote(p, calendar.Participant{}, "Zoé", "", calendar.VoteYes), calendar.ErrInvalid)
	noVotes := calendar.PollAnswer{Name: "Zoé"}
	w.fails(w.Calendars.AnswerPoll(t.Context(), p.Code, visitor(1), noVotes), calendar.ErrInvalid)
	for _, code := range []string{"", "x", calendar.NewID() + "-" + w.ada.ID, calendar.NewID() + "-" + w.bob.ID} {
		_, _, err := w.Calendars.VisitPoll(t.Context(), code, visitor(1))
		w.fails(err, calendar.ErrNoPoll)
	}

	w.Pass(w.Now().Truncate(time.Hour).Add(time.Hour).Sub(w.Now())) // limits are by the hour
	for i := range 40 {
		w.Must(w.vote(p, visitor(0), fmt.Sprint(i), "", calendar.VoteYes))
	}
	w.fails(w.vote(p, visitor(0), "more", "", calendar.VoteYes), calendar.ErrPollRate)
	for i := 40; i < calendar.MaxPollAnswers; i++ {
		w.Pass(2 * time.Minute)
		w.Must(w.vote(p, visitor(1), fmt.Sprint(i), "", calendar.VoteYes))
	}
	w.fails(w.vote(p, visitor(1), "more", "", calendar.VoteYes), calendar.ErrPollFull)
}

func TestPollEndsWithSuspensionRevocationAndTime(t *testing.T) {
	w := newWorld(t)
	by, revoked, expiring := people.Actor{Name: "test"}, w.newPoll(), w.newPoll()
	w.Must(w.vote(revoked, visitor(1), "Zoé", "", calendar.VoteYes))
	w.Must(errOf(w.People.SetState(t.Context(), by, w.ada.ID, people.Suspended)))
	w.fails(w.vote(revoked, visitor(1), "Yann", "", calendar.VoteYes), calendar.ErrNoPoll)
	w.Must(errOf(w.People.SetState(t.Context(), by, w.ada.ID, people.Active)))
	w.Must(w.vote(revoked, visitor(1), "Yann", "", calendar.VoteYes))

	w.People.SetKinds(w.Calendars.Kinds())
	grants, err := w.People.Grants(t.Context(), w.ada.ID)
	w.Must(err)
	for _, g := range grants {
		if g.PrivateName == "Picnic" && g.Created.Equal(revoked.Created) {
			w.Must(g.Revoke(t.Context(), by))
		}
	}
	w.fails(w.vote(revoked, visitor(1), "Xavier", "", calendar.VoteYes), calendar.ErrNoPoll)
	w.is(len(w.poll(revoked.ID).Answers), "2")

	storedPolls := func() (n int) {
		w.eachBucket(func(b *catalog.Bucket) {
			page, err := w.Store.Items(t.Context(), b, item.Range{Partition: "polls", Span: item.WithPrefix("p/"), Limit: 9},
				store.ItemReader{})
			w.Must(err)
			n += len(page.Items)
		})
		return n
	}
	w.later(10)
	w.fails(w.vote(expiring, visitor(1), "Zoé", "", calendar.VoteYes), calendar.ErrPollClosed)
	w.is(storedPolls(), "2")
	w.later(60)
	w.fails(w.vote(expiring, visitor(1), "Zoé", "", calendar.VoteYes), calendar.ErrNoPoll)
	w.is(storedPolls(), "0")
}
