package vote

import (
	"slices"
	"testing"
)

func TestHerDataHasHerOwnBallotsAndNoMarkThatIsNotPublished(t *testing.T) {
	w := newWorld(t, 3)
	her := w.m[2]
	for title, q := range map[string]Question{"counted": motion(), "running": motion(), "secret": w.secret(motion())} {
		q.Title = title
		r := w.start(Terms{}, q)
		w.agree(r, w.m[:2]...)
		if w.Must(w.cast(r, her, her.voter, no)); title != "running" {
			w.finish(r)
		}
	}
	parts, err := w.parts(w.ctx, her.Person)
	w.Must(err)
	w.equal(len(parts), 3)
	for _, want := range []OwnBallot{
		{Question: "counted", Says: "no"}, {Question: "running"}, {Question: "secret", Secret: true},
	} {
		if !slices.ContainsFunc(parts, func(p Part) bool { return slices.Equal(p.Ballots, []OwnBallot{want}) }) {
			t.Errorf("%+v is not among %+v", want, parts)
		}
	}
	stranger, _ := w.Login("stranger")
	parts, err = w.parts(w.ctx, stranger)
	w.equal([]any{parts, err}, "[[] <nil>]")
}
