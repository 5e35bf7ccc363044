package console

import (
	"archive/zip"
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"grange/internal/identity/people"
)

// Logs have the lengths of answers, and who asked.
func TestCircleChoosesADateAndNoPageTellsABallotByItsLength(t *testing.T) {
	w := newWorld(t)
	g, err := w.people.CreateGroup(t.Context(), people.Actor{}, people.NewGroup{Name: "garden"})
	w.must(err)
	w.must(w.people.Join(t.Context(), people.Actor{}, w.bob.ID, g.ID, true))
	w.must(w.people.Join(t.Context(), people.Actor{}, w.ada.ID, g.ID, false))
	ada, bob := w.browser().logIn("ada"), w.browser().logIn("bob")
	ada.want("while it is off", ada.get("/votes"), 404, "/votes", "")
	ada.post("/affairs?do=turn", "turn", "on")
	form, path := "/votes/new?kind=date&circle="+g.ID, "/votes/AAAAAAAA/AAAAAAAA"
	ada.want("an administrator", ada.get(form), 403, form, "")
	bob.want("who looks after it", bob.get(form), 200, form, "If need be")
	fields := []string{"id", "AAAAAAAA", "title", "When?", "candidates", "Mon\r\nTue", "seats", "1", "grades", "Yes,Never"}
	bob.want("no tellers", bob.post(form, append(fields, "manner", "secret")...), 422, form, "different tellers")
	bob.want("a new vote", bob.post(form, fields...), 200, path, "0 of 2")
	cast := func(b *browser, voter, mark string) string {
		got := b.post(path+"?do=cast", "voter", voter, "m0", mark, "m1", mark)
		return regexp.MustCompile(`<code>(\w+)`).FindStringSubmatch(got.text)[1]
	}
	hers, his := cast(ada, w.ada.ID, "0"), cast(bob, w.bob.ID, "1")
	bob.want("a tie", bob.post(path+"?do=close"), 200, path, "not decided by this vote: Mon, Tue.")
	ada.want("the list", ada.get("/votes?circle="+g.ID), 200, "/votes?circle="+g.ID, "When?")
	for _, turn := range []string{"off", "on"} {
		ada.post("/affairs?do=turn", "turn", turn)
		if off := bob.get("/votes").status == 404; off != (turn == "off") {
			t.Fatalf("the affairs are not %s", turn)
		}
		raw := bob.post("/account/data").text
		archive, err := zip.NewReader(strings.NewReader(raw), int64(len(raw)))
		w.must(err)
		if votes, err := fs.ReadFile(archive, "votes.json"); !strings.Contains(string(votes), `"Mon=Never,Tue=Never"`) {
			t.Errorf("with the affairs %s, his data has %s of the vote, %v", turn, votes, err)
		}
	}
	find := path + "?do=find"
	one, other := bob.post(find, "code", hers), bob.post(find, "code", his)
	bob.want("his ballot", other, 200, find, "<span>Never</span>")
	if len(one.text) != len(other.text) {
		t.Errorf("the pages of two ballots have %d and %d bytes", len(one.text), len(other.text))
	}
}
