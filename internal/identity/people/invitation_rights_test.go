package people_test

import (
	"fmt"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
)

func TestInvitingOneselfGivesABoundedQuota(t *testing.T) {
	w := newWorld(t)
	const quota = 1 << 20
	if _, err := w.parts.Catalog.UpdateAccount(t.Context(), w.ada.Account,
		catalog.AccountUpdate{BytesMax: new(int64(quota))}); err != nil {
		t.Fatal(err)
	}
	if _, err := w.SetRules(t.Context(), operator, func(r *people.Rules) { r.Invitations = 2 }); err != nil {
		t.Fatal(err)
	}
	made := 0
	invite := func(by *people.Person) (*people.Person, error) {
		_, code, err := w.Invite(t.Context(), people.Actor{Person: by.ID}, people.NewInvitation{})
		if err != nil {
			return nil, err
		}
		made++
		n := people.NewPerson{Name: fmt.Sprint("ada", made), Password: "a good password"}
		one, _, err := w.Accept(t.Context(), code, n, home, "test")
		if err != nil {
			t.Fatal(err)
		}
		if a, err := w.parts.Catalog.View().Account(one.Person.Account); err != nil || a.BytesMax != quota {
			t.Errorf("the quota of %s: %d, %v; want that of the inviter", n.Name, a.BytesMax, err)
		}
		return one.Person, nil
	}
	second, _ := invite(w.ada)
	invite(w.ada)
	_, err := invite(w.ada)
	w.refused("a third account", err, people.InvitationLimit)
	_, err = invite(second)
	w.refused("an invitation of the second account", err, people.NotConfirmed)
	if err := w.ConfirmPerson(t.Context(), operator, second.ID); err != nil {
		t.Fatal(err)
	}
	for _, by := range []*people.Person{w.ada, second} {
		if _, err := invite(by); err != nil {
			t.Errorf("%s after the confirmation: %v", by.Name, err)
		}
	}
}
