package vote

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
	"grange/internal/mail/mailbox/mailboxtest"
)

func TestRollIsWhoWasAMemberWhenTheVoteBegan(t *testing.T) {
	w := newWorld(t, 3)
	p, _ := w.Login("stranger")
	chair, one, stranger := w.m[0], w.m[2], &member{Person: p}
	choir := w.party("Choir", association.Party{Person: one.ID, Contact: association.Contact{People: 30}})
	silent := w.party("Town", association.Party{Person: one.ID, NoVote: true, Contact: association.Contact{People: 9}})
	paper := w.party("Granny", association.Party{})
	gone := w.party("Gone", association.Party{
		Periods: []association.Period{{Status: association.Member, Since: "2020-01-01", Until: "2021-01-01"}},
	})
	w.refused(denied, w.Start(w.ctx, one.Person, "", Terms{}, motion()))
	q := motion()
	r := w.start(Terms{}, q)
	_, err := w.Sitting(w.ctx, p, r.Sitting)
	w.refused(denied, err)
	listed := func() int {
		all, _, err := w.List(w.ctx, p, Series{}, 0)
		w.Must(err)
		return len(all)
	}
	w.equal(listed(), 0)
	stranger.voter = w.Admit(p).ID
	w.agree(r, one)
	w.start(Terms{}, q) // the form is sent twice
	w.equal(listed(), 1)

	w.refused(denied, w.cast(r, stranger, stranger.voter, yes))
	w.refused(denied, w.cast(r, one, silent, yes))
	w.refused(denied, w.cast(r, one, paper, yes))
	w.refused(denied, w.cast(r, chair, gone, yes))
	w.refused(denied, w.cast(r, chair, choir, yes))
	w.refused("vote.twice", w.cast(r, one, one.voter, no))
	w.refused("vote.bad-marks", w.cast(r, one, choir, tally.Marks{3}))
	w.Must(w.cast(r, one, choir, yes))
	w.Must(w.cast(r, chair, paper, no))
	early, err := w.Ballots(w.ctx, w.chair, r)
	w.Must(err)
	w.equal(len(early), 0)
	w.refused(denied, w.Close(w.ctx, one.Person, r))
	w.refused(denied, w.Cancel(w.ctx, one.Person, r, "I lose"))
	v := w.finish(r)
	w.equal(v.Outcome(), "Adopted: 2 yes, 1 no, 0 abstaining.")
	w.equal(strings.Contains(string(w.locked(v.File)), " Granny (m00)\n"), true)
	w.refused("vote.closed", w.cast(r, chair, chair.voter, no))
	w.refused("vote.decided", w.Cancel(w.ctx, w.chair, r, "I lost"))
}

func TestProxiesAreBoundedAndNeverPassedOn(t *testing.T) {
	w := newWorld(t, 5)
	r, a, b, holder := w.start(Terms{ProxiesMax: 1}, motion()), w.m[2], w.m[3], w.m[4]
	give := func(from *member, to string) error { return w.SetProxy(w.ctx, from.Person, r.Sitting, from.voter, to) }
	w.refused(denied, w.SetProxy(w.ctx, w.chair, r.Sitting, a.voter, w.m[0].voter))
	w.refused(denied, w.SetProxy(w.ctx, holder.Person, r.Sitting, a.voter, holder.voter))
	w.refused("vote.bad-holder", give(a, a.voter))
	w.Must(give(a, holder.voter))
	w.refused("vote.proxies-max", give(b, holder.voter))
	w.refused("vote.proxy-chain", give(b, a.voter))
	w.refused("vote.proxy-chain", give(holder, b.voter))
	w.Must(w.cast(r, holder, a.voter, yes))
	w.refused("vote.twice", give(a, ""))
	w.refused("vote.twice", w.cast(r, a, a.voter, no))
	w.Must(give(b, w.m[0].voter))
	w.Must(give(b, ""))
	w.refused(denied, w.cast(r, w.m[0], b.voter, yes))
}

// Givers and their holder vote at once, each at a node of her own, and the chair closes in the middle of it.
func TestEveryAcknowledgedBallotCountsOnceWhicheverNodeTookIt(t *testing.T) {
	w := newWorld(t, 14)
	r, holder := w.start(Terms{ProxiesMax: 20}, motion()), w.m[0]
	for _, m := range w.m[1:] {
		w.Must(w.SetProxy(w.ctx, m.Person, r.Sitting, m.voter, holder.voter))
	}
	w.Pass(fortnight)
	var running sync.WaitGroup
	var taken atomic.Int32
	for _, m := range w.m[1:] {
		var hers atomic.Int32
		for _, by := range []*member{m, holder} {
			running.Go(func() {
				node := New(association.New(w.World.Affairs.Options))
				if _, err := node.Cast(w.ctx, by.Person, r, m.voter, yes); err == nil {
					if w.equal(hers.Add(1), 1); taken.Add(1) == 8 {
						w.equal(node.Close(w.ctx, w.chair, r), nil)
					}
				}
			})
		}
	}
	running.Wait()
	w.equal(w.sitting(r.Sitting).Votes[0].Result.Motion.Yes, taken.Load())
}

func TestLastDayAndQuorumHold(t *testing.T) {
	w := newWorld(t, 4)
	w.refused("vote.bad-quorum", w.Start(w.ctx, w.chair, "", Terms{Quorum: "half"}, motion()))
	for quorum, want := range map[string]State{"1/3": NoQuorum, "25 %": Counted, "2": NoQuorum} {
		q := motion()
		q.Until = association.DayOf(w.Now().UTC()).Add(0, 0, 1)
		r := w.start(Terms{Quorum: quorum, ProxiesMax: 1}, q)
		w.agree(r, w.m[0])
		w.refused(denied, w.Close(w.ctx, w.chair, r))
		w.Pass(48 * time.Hour)
		w.refused("vote.closed", w.cast(r, w.m[3], w.m[3].voter, yes))
		w.refused(denied, w.SetProxy(w.ctx, w.m[3].Person, r.Sitting, w.m[3].voter, w.m[0].voter))
		w.refused("vote.decided", w.Cancel(w.ctx, w.chair, r, "I have read the disks"))
		w.Must(w.Close(w.ctx, w.m[3].Person, r))
		w.equal(w.finish(r).State, want)
	}
}

func TestCircleVotesAmongItself(t *testing.T) {
	w := newWorld(t, 4)
	g, q := w.Group("garden", w.m[2].Person, w.m[3].Person), motion()
	w.refused(denied, w.Start(w.ctx, w.m[3].Person, g.ID, Terms{}, q))
	w.Must(w.Start(w.ctx, w.m[2].Person, g.ID, Terms{}, q))
	r := Ref{q.ID, q.ID}
	w.refused(denied, w.cast(r, w.m[0], w.chair.ID, yes))
	w.refused(denied, w.Close(w.ctx, w.chair, r))
	w.Must(w.cast(r, w.m[3], w.m[3].ID, no))
	w.Pass(fortnight)
	w.Must(w.Close(w.ctx, w.m[2].Person, r))

	q.ID = w.start(Terms{}, motion()).Sitting // by its id, the circle neither replaces nor lists another vote
	w.refused("vote.form-used", w.Start(w.ctx, w.m[2].Person, g.ID, Terms{}, q))
	all, _, err := w.List(w.ctx, w.m[3].Person, Series{Circle: g.ID}, 0)
	w.Must(err)
	w.equal(len(all), 1)
	w.equal(all[0].Votes[0].Outcome(), "Rejected: 0 yes, 1 no, 0 abstaining.")
}

func TestMemberWhoGaveUpHerLoginVotesOnPaper(t *testing.T) {
	w := newWorld(t, 3)
	_, err := w.People.SetState(w.ctx, mailboxtest.Operator, w.m[2].ID, people.Leaving)
	w.Must(err)
	w.Must(w.cast(w.start(Terms{}, motion()), w.m[0], w.m[2].voter, yes))
}
