package vote

// What a chair who wants to win can try from her pages.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"grange/internal/association"
)

// meet opens an assembly to which the first so many members have come.
func (w *world) meet(terms Terms, members int, others ...string) string {
	id, _ := w.plan(terms)
	w.Pass(fortnight)
	w.Must(w.Begin(w.ctx, w.chair, id))
	for _, m := range w.m[:members] {
		others = append(others, m.voter)
	}
	w.Must(w.Attend(w.ctx, w.chair, id, others, nil))
	return id
}

func (w *world) ask(id string, q Question) Ref {
	w.t.Helper()
	w.Must(w.Ask(w.ctx, w.chair, id, q))
	return Ref{id, q.ID}
}

func (w *world) says(text any, wants ...string) {
	w.t.Helper()
	for _, want := range wants {
		if !strings.Contains(fmt.Sprintf("%s", text), want) {
			w.t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func (w *world) endsWith(id string, wants ...string) {
	w.t.Helper()
	w.Must(w.End(w.ctx, w.chair, id))
	w.says(w.minutes(id, w.m[0]).Facts, wants...)
}

func TestProxyThatWasUsedAndRemovedStaysInTheFileAndTheMinutes(t *testing.T) {
	w := newWorld(t, 5)
	id, ally, absent, other := w.meet(Terms{ProxiesMax: 1}, 3), w.m[2], w.m[3], w.m[4]
	r := w.ask(id, w.secret(motion()))
	w.refused("vote.proxy-own", w.SetProxy(w.ctx, w.chair, id, absent.voter, w.m[0].voter))
	w.Must(w.SetProxy(w.ctx, w.chair, id, absent.voter, ally.voter))
	w.Must(w.cast(r, ally, absent.voter, yes))
	w.Must(w.SetProxy(w.ctx, ally.Person, id, absent.voter, ""))
	w.Must(w.SetProxy(w.ctx, w.chair, id, other.voter, ally.voter))
	w.refused("vote.proxies-max", w.cast(r, ally, other.voter, yes))
	w.agree(r, w.m[:3]...)
	const trace = "m03, represented by m02; proxy on paper, entered by m00"
	w.says(w.locked(w.finish(r).File), trace)
	w.endsWith(id, trace+" (vote 1)")
}

func TestProxyThatHerGiverTookBackIsNotEnteredAgain(t *testing.T) {
	w := newWorld(t, 4)
	id, giver := w.meet(Terms{ProxiesMax: 1}, 3), w.m[3]
	w.Must(w.SetProxy(w.ctx, w.chair, id, giver.voter, w.m[2].voter))
	w.refused(denied, w.SetProxy(w.ctx, w.m[2].Person, id, giver.voter, w.m[1].voter))
	w.Must(w.SetProxy(w.ctx, giver.Person, id, giver.voter, ""))
	w.refused(denied, w.SetProxy(w.ctx, w.chair, id, giver.voter, w.m[2].voter))
	w.Must(w.SetProxy(w.ctx, giver.Person, id, giver.voter, w.m[1].voter))
}

func TestLoginThatVotesForSeveralMembersIsSeen(t *testing.T) {
	w := newWorld(t, 3)
	puppet := w.party("Jo Martin", association.Party{Person: w.chair.ID, Contact: association.Contact{People: 1}})
	r := w.start(Terms{}, w.secret(motion()))
	w.Must(w.cast(r, w.m[0], puppet, yes))
	w.agree(r, w.m...)
	w.equal(w.sitting(r.Sitting).Voter(puppet).Name, "Jo Martin [m00]")
	w.says(w.locked(w.finish(r).File), "4 of 4. People who cast them: 3.")
}

func TestVoteIsNotClosedWhenTheChairsFriendsHaveVoted(t *testing.T) {
	w := newWorld(t, 6)
	q := motion()
	q.Until = association.DayOf(w.Now().UTC())
	w.refused("vote.too-short", w.Start(w.ctx, w.chair, "", Terms{}, q))
	hold := func(r, other Ref, short, long time.Duration) {
		w.agree(r, w.m[:4]...)
		w.agree(other, w.m[:3]...)
		w.refused(denied, w.Close(w.ctx, w.chair, r))
		w.Pass(short)
		w.Must(w.Close(w.ctx, w.chair, r))
		w.refused(denied, w.Close(w.ctx, w.chair, other))
		w.Pass(long - short)
		w.Must(w.Close(w.ctx, w.chair, other))
	}
	hold(w.start(Terms{}, motion()), w.start(Terms{}, motion()), 24*time.Hour, 72*time.Hour)
	id := w.meet(Terms{}, 6)
	hold(w.ask(id, motion()), w.ask(id, motion()), 2*time.Minute, 10*time.Minute)
}

func TestCancellingSaysWhoCouldHaveKnownTheResult(t *testing.T) {
	w := newWorld(t, 3)
	r := w.start(Terms{}, w.secret(motion()))
	w.agree(r, w.m...)
	w.refused("vote.decided", w.Cancel(w.ctx, w.chair, r, "a typo"))
	w.Must(w.Close(w.ctx, w.m[2].Person, r))
	w.Must(w.Peel(w.ctx, w.chair, w.m[0].keys, r))
	w.Must(w.Cancel(w.ctx, w.secretary, r, "a typo"))
	w.says(w.sitting(r.Sitting).Votes[0].Outcome(), "a typo (m01). Only the seal of m01 was left")
}

func TestListOfAttendanceTakesNoBallotFromAnybody(t *testing.T) {
	w := newWorld(t, 5)
	id, opponent, late, giver := w.meet(Terms{ProxiesMax: 2}, 3), w.m[2], w.m[3], w.m[4]
	w.Must(w.SetProxy(w.ctx, w.chair, id, giver.voter, opponent.voter))
	r := w.ask(id, motion())
	w.agree(r, w.m[:2]...)
	w.Must(w.Attend(w.ctx, w.chair, id, []string{late.voter, giver.voter}, nil))
	w.Must(w.Attend(w.ctx, w.chair, id, nil, []string{opponent.voter, late.voter}))
	w.refused(denied, w.SetProxy(w.ctx, w.chair, id, giver.voter, ""))
	w.refused(denied, w.SetProxy(w.ctx, w.chair, id, late.voter, w.m[1].voter))
	w.refused(denied, w.Close(w.ctx, w.chair, r))
	w.Must(w.cast(r, opponent, giver.voter, no))
	w.agree(r, opponent, late)
	w.finish(r)
	w.finish(w.ask(id, motion()))
	w.Must(w.Attend(w.ctx, w.chair, id, []string{opponent.voter}, nil))
	w.endsWith(id, "able to vote: 5.", "able to vote: 3.", "m02 (could not take part in vote 2)", "No invitation")
}

func TestAssemblyIsNotOpenedWithTheRollOfAnEarlierDay(t *testing.T) {
	w := newWorld(t, 2)
	id, _ := w.plan(Terms{})
	w.Pass(2 * fortnight)
	w.refused("assembly.other-day", w.Begin(w.ctx, w.chair, id))
}

func TestQuorumOfASecretVoteIsOfThoseWhoCanCastABallot(t *testing.T) {
	w := newWorld(t, 3)
	granny := w.party("Granny", association.Party{})
	id := w.meet(Terms{Quorum: "4", ProxiesMax: 1}, 3, granny)
	w.refused("vote.few-voices", w.Ask(w.ctx, w.chair, id, w.secret(motion())))
	w.Must(w.SetProxy(w.ctx, w.chair, id, granny, w.m[2].voter))
	w.Must(w.cast(w.ask(id, w.secret(motion())), w.m[2], granny, yes))

	id = w.meet(Terms{}, 2, granny)
	w.refused("vote.few-for-secret", w.Ask(w.ctx, w.chair, id, w.secret(motion())))
	m := w.sitting(w.ask(w.meet(Terms{}, 3, granny), w.secret(motion())).Sitting)
	w.equal(m.ShutOut(m.Votes[0])[0].Name, "Granny")
}

func TestMistypedShowOfHandsIsCancelledInPlainSight(t *testing.T) {
	w := newWorld(t, 3)
	id, q := w.meet(Terms{}, 3), motion()
	q.Hands = &[3]int{1, 2, 0}
	w.ask(id, q)
	wrong := w.ask(id, q)
	q.Hands = &[3]int{2, 1, 0}
	w.refused("vote.form-used", w.Ask(w.ctx, w.chair, id, q))
	w.Must(w.Cancel(w.ctx, w.chair, wrong, "mistyped"))
	q.ID = association.NewID()
	right := w.ask(id, q)
	w.endsWith(id, "mistyped (m00). On record were 1 yes, 2 no", "Adopted: 2 yes")
	w.refused("vote.decided", w.Cancel(w.ctx, w.chair, right, "too late"))
}

func TestWhoIsTickedLateHasTimeToVote(t *testing.T) {
	w := newWorld(t, 3)
	r := w.ask(w.meet(Terms{}, 2), motion())
	w.agree(r, w.m[:2]...)
	w.Pass(time.Hour)
	w.Must(w.Attend(w.ctx, w.chair, r.Sitting, []string{w.m[2].voter}, nil))
	w.refused(denied, w.Close(w.ctx, w.chair, r))
	w.Pass(2 * time.Minute)
	w.Must(w.Close(w.ctx, w.chair, r))
}

func TestWhoComesLateHasTimeToVoteEvenIfSheWasRepresented(t *testing.T) {
	w := newWorld(t, 4)
	id, late := w.meet(Terms{ProxiesMax: 2}, 3), w.m[3]
	w.Must(w.SetProxy(w.ctx, w.chair, id, late.voter, w.m[1].voter))
	r := w.ask(id, motion())
	w.agree(r, w.m[:3]...)
	w.Pass(time.Hour)
	w.Must(w.Attend(w.ctx, w.chair, id, []string{late.voter}, nil))
	w.refused(denied, w.Close(w.ctx, w.chair, r))
	w.Must(w.cast(r, late, late.voter, no))
}

func TestTickNeitherVoidsAMembersProxyNorWakesOneOnPaper(t *testing.T) {
	w := newWorld(t, 4)
	id, holder, absent, present := w.meet(Terms{ProxiesMax: 2}, 4), w.m[1], w.m[2], w.m[3]
	w.Must(w.SetProxy(w.ctx, absent.Person, id, absent.voter, holder.voter))
	w.Must(w.SetProxy(w.ctx, w.chair, id, present.voter, holder.voter))
	r := w.ask(id, motion())
	w.Must(w.Attend(w.ctx, w.chair, id, nil, []string{present.voter}))
	w.Must(w.cast(r, holder, absent.voter, no))
	w.refused(denied, w.cast(r, holder, present.voter, yes))
}
