package people_test

import (
	"testing"
	"time"

	"grange/internal/identity/people"
)

func TestInvitationMakesOnePerson(t *testing.T) {
	w := newWorld(t)
	choir, err := w.CreateGroup(t.Context(), operator, people.NewGroup{Name: "choir"})
	if err != nil {
		t.Fatal(err)
	}
	_, code, err := w.Invite(
		t.Context(),
		operator,
		people.NewInvitation{Groups: []string{choir.ID}, BytesMax: new(int64(1 << 30))},
	)
	if err != nil {
		t.Fatal(err)
	}
	accept := func(code, name string) (*people.Session, error) {
		one, _, err := w.Accept(t.Context(), code, people.NewPerson{Name: name, Password: "a good password"}, home, "test")
		return one, err
	}
	_, err = accept(code, "ada")
	w.refused("a name that is taken", err, people.NameTaken)
	one, err := accept(code, "Bob ")
	if err != nil {
		t.Fatal(err)
	}
	if bob := one.Person; bob.Name != "bob" || !bob.Belongs(choir.ID) {
		t.Errorf("bob: %+v", bob)
	}
	if a, err := w.parts.Catalog.View().Account(
		one.Person.Account,
	); err != nil || a.Name != "bob" ||
		a.BytesMax != 1<<30 {
		t.Errorf("account of bob: %+v, %v", a, err)
	}
	_, err = accept(code, "carol")
	w.refused("a used invitation", err, people.InvitationUsed)
	_, err = accept("AAAAA-BBBBB", "carol")
	w.refused("a code that is none", err, people.InvitationUnknown)
	_, code, err = w.Invite(t.Context(), operator, people.NewInvitation{})
	if err != nil {
		t.Fatal(err)
	}
	w.pass(15 * 24 * time.Hour)
	_, err = accept(code, "carol")
	w.refused("an invitation that ended", err, people.InvitationEnded)
	w.pass(31 * 24 * time.Hour)
	if err := w.Tidy(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, err = accept(code, "carol")
	w.refused("an invitation that ended long ago", err, people.InvitationUnknown)
}

func TestMembersInviteWithinTheRules(t *testing.T) {
	w := newWorld(t)
	choir, err := w.CreateGroup(t.Context(), operator, people.NewGroup{Name: "choir"})
	if err != nil {
		t.Fatal(err)
	}
	ada := people.Actor{Person: w.ada.ID, Name: "ada"}
	_, _, err = w.Invite(t.Context(), ada, people.NewInvitation{Groups: []string{choir.ID}})
	w.refused("to a group that she does not look after", err, people.InvitationLimit)
	for range people.DefaultRules.Invitations {
		if _, _, err := w.Invite(t.Context(), ada, people.NewInvitation{}); err != nil {
			t.Fatal(err)
		}
	}
	_, _, err = w.Invite(t.Context(), ada, people.NewInvitation{})
	w.refused("one too many", err, people.InvitationLimit)
	if err := w.Join(t.Context(), operator, w.ada.ID, choir.ID, true); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Invite(t.Context(), ada, people.NewInvitation{Groups: []string{choir.ID}}); err != nil {
		t.Errorf("to a group that she looks after: %v", err)
	}
}

func TestNewGroupGetsTheDefaultQuota(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	for name, c := range map[string]struct{ rule, want int64 }{"choir": {0, 5}, "board": {9, 9}} {
		_, err := w.SetRules(ctx, operator, func(r *people.Rules) { r.BytesMax, r.GroupBytesMax = 5, c.rule })
		w.must(err)
		g, err := w.CreateGroup(ctx, operator, people.NewGroup{Name: name, Account: true})
		w.must(err)
		if a, err := w.parts.Catalog.View().Account(g.Account); a.BytesMax != c.want {
			t.Errorf("%s may store %d, want %d: %v", name, a.BytesMax, c.want, err)
		}
	}
}

func TestGroupGetsAnAccountLaterAndOnlyOnce(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	_, err := w.SetRules(ctx, operator, func(r *people.Rules) { r.GroupBytesMax = 9 })
	w.must(err)
	board, err := w.CreateGroup(ctx, operator, people.NewGroup{Name: "board"})
	w.must(err)
	for range 2 {
		_, err := w.UpdateGroup(ctx, operator, board.ID, people.GroupUpdate{Account: true})
		w.must(err)
		board, err = w.Group(ctx, board.ID)
		w.must(err)
		if a, err := w.parts.Catalog.View().Account(board.Account); a.Name != "board" || a.BytesMax != 9 {
			t.Errorf("got the account %+v, %v", a, err)
		}
	}
}
