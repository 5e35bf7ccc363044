package vote

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/calendar/ical"
	"grange/internal/lib/pdf/pdftest"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox/mailboxtest"
)

const fortnight = 14 * 24 * time.Hour

func (w *world) plan(terms Terms) (string, Notice) {
	id, n := association.NewID(), Notice{"General assembly", w.Now().Add(fortnight), "The barn", "Board\nAddress"}
	w.Must(w.Plan(w.ctx, w.chair, id, terms, n))
	return id, n
}

func (w *world) minutes(id string, by *member) *Minutes {
	m, err := w.Minutes(w.ctx, by.Person, id)
	w.Must(err)
	return m
}

// A real assembly: twenty may vote, eight do, three candidates all reach "Excellent"; an address is moved by 8 to 0.
func TestAssemblyElectsItsBoardMovesItsAddressAndSignsItsMinutes(t *testing.T) {
	w := newWorld(t, 19)
	id, _ := w.plan(Terms{Quorum: "40%", ProxiesMax: 1})
	w.party("Joined after the invitation", association.Party{})
	came := []string{w.party("The mayor", association.Party{NoVote: true})}
	w.Must(w.SetProxy(w.ctx, w.m[7].Person, id, w.m[7].voter, w.m[6].voter))
	w.Must(w.SetProxy(w.ctx, w.secretary, id, w.m[8].voter, w.m[9].voter)) // who does not come either
	w.refused(denied, w.SetProxy(w.ctx, w.chair, id, w.m[7].voter, w.m[0].voter))
	w.refused("assembly.other-day", w.Begin(w.ctx, w.chair, id))
	w.Pass(fortnight)
	w.refused(denied, w.Begin(w.ctx, w.m[2].Person, id))
	w.Must(w.Begin(w.ctx, w.chair, id))
	w.party("Joined too late", association.Party{})
	for _, m := range w.m[:7] {
		came = append(came, m.voter)
	}
	w.Must(w.Attend(w.ctx, w.secretary, id, came[:7], nil))
	board, address, hands := w.secret(election()), motion(), motion()
	w.refused("vote.few-voices", w.Ask(w.ctx, w.chair, id, board))
	w.Must(w.Attend(w.ctx, w.secretary, id, came[7:], nil))
	w.Must(w.Ask(w.ctx, w.chair, id, board))
	w.Must(w.Ask(w.ctx, w.chair, id, address))
	w.refused(denied, w.cast(Ref{id, address.ID}, w.m[9], w.m[9].voter, no))
	w.refused(denied, w.cast(Ref{id, address.ID}, w.m[9], w.m[8].voter, no))
	for i, marks := range []tally.Marks{{1, 0, 0}, {1, 0, 0}, {2, 0, 0}, {0, 1, 0}, {0, 0, 1}, {0, 0, 4}, {2: 0}, {2: 0}} {
		w.Must(w.cast(Ref{id, board.ID}, w.m[min(i, 6)], w.m[i].voter, marks))
		w.Must(w.cast(Ref{id, address.ID}, w.m[min(i, 6)], w.m[i].voter, yes))
	}
	hands.Title, hands.Hands = "Higher dues", &[3]int{3, 4, 2}
	w.refused("vote.bad-hands", w.Ask(w.ctx, w.chair, id, hands))
	hands.Hands[tally.Abstain] = 1
	w.Must(w.Ask(w.ctx, w.chair, id, hands))
	w.refused("assembly.vote-open", w.End(w.ctx, w.chair, id))
	for _, q := range []Question{board, address, hands} {
		v := w.finish(Ref{id, q.ID})
		f, err := tally.Read(bytes.NewReader(w.locked(v.File)), tally.Rules{})
		w.Must(err)
		w.equal(f.Count(f.Ballots).Ranking, v.Result.Ranking)
		w.equal(f.Count(f.Ballots).Motion, v.Result.Motion)
	}
	w.Must(w.End(w.ctx, w.chair, id))
	w.refused("assembly.not-now", w.Attend(w.ctx, w.chair, id, nil, came))

	draft := w.minutes(id, w.m[0]).Digest()
	w.equal(w.minutes(id, w.m[12]), nil)
	w.refused("minutes.signers", w.Sign(w.ctx, w.secretary, id, draft, association.Chair))
	w.Must(w.Sign(w.ctx, w.chair, id, draft, association.Chair))
	w.Must(w.World.Affairs.Appoint(w.ctx, mailboxtest.Operator, w.chair, association.Secretary, true))
	w.refused("minutes.signers", w.Sign(w.ctx, w.chair, id, draft, association.Secretary))
	w.Must(w.SetNotes(w.ctx, w.secretary, id, draft, "There was cake."))
	w.refused("minutes.changed", w.Sign(w.ctx, w.chair, id, draft, association.Chair))
	final := w.minutes(id, w.m[0]).Digest()
	w.Must(w.Sign(w.ctx, w.secretary, id, final, association.Secretary))
	w.equal(w.sitting(id).Assembly.Stage, Ended)
	w.Must(w.Sign(w.ctx, w.chair, id, final, association.Chair))
	w.refused("assembly.not-now", w.SetNotes(w.ctx, w.secretary, id, final, "There was none."))

	text := strings.Join(strings.Fields(pdftest.Text(t, w.locked(w.minutes(id, w.m[12]).File))), " ")
	for _, want := range []string{
		"represented: 8 of 20. The quorum is 8.", "The mayor (without a vote)",
		"Proxies m07, represented by m06 (vote 1–3) Vote 1",
		"1. Bob – Excellent 2. Cléo – Excellent 3. Ada – Excellent",
		"cast: 8 of 20. People who cast them: 7. Present or represented, and able to vote: 8. The quorum is 8. Adopted",
		"8 yes, 0 no",
		"Rejected: 3 yes, 4 no, 1 abstaining", "There was cake.", "m00 as chair", "m01 as secretary",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the minutes lack %q:\n%s", want, text)
		}
	}
}

func TestEachMemberGetsEachNoticeOnce(t *testing.T) {
	w := newWorld(t, 2)
	ada, box := w.Member("ada")
	id, notice := w.plan(Terms{})
	invite := func(want int) {
		t.Helper()
		w.Must(w.Invite(w.ctx, w.chair, id))
		w.Settle()
		w.equal(strings.Count(strings.Join(w.Texts(box, "INBOX"), ""), "text/calendar"), want)
		w.equal(len(w.sitting(id).Unreached()), 2)
	}
	invite(0)
	w.Admit(ada)
	w.refused(denied, w.Invite(w.ctx, ada, id))
	invite(1)
	w.Must(w.preside(w.ctx, w.chair, id, Planned, func(t step) error { // the node died before it noted the letter
		t.Assembly.Mailed = nil
		return nil
	}))
	invite(1)
	w.Must(w.Replan(w.ctx, w.chair, id, Terms{}, notice))
	invite(1)
	notice.Place = "The school, upstairs"
	w.Must(w.Replan(w.ctx, w.chair, id, Terms{}, notice))
	invite(2)
	w.Must(w.Replan(w.ctx, w.chair, id, Terms{ProxiesMax: 4000}, notice))
	invite(3)
	w.Must(w.CallOff(w.ctx, w.chair, id))
	invite(4)

	settings, err := w.World.Affairs.Settings()
	w.Must(err)
	raw, _ := io.ReadAll(w.invitation(phrase.English(), settings, w.sitting(id)).Attachments[0].Content)
	_, err = ical.ParseObject(raw)
	w.Must(err)
	for _, want := range []string{"SEQUENCE:3", "STATUS:CANCELLED", notice.Starts.UTC().Format(ical.UTCLayout)} {
		w.equal(bytes.Contains(raw, []byte(want)), true)
	}
}
