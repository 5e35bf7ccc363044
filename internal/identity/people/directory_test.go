package people_test

import (
	"slices"
	"testing"

	"grange/internal/identity/people"
)

func TestDirectoryFollowsEveryChange(t *testing.T) {
	w := newWorld(t)
	choir, err := w.CreateGroup(t.Context(), operator, people.NewGroup{Name: "choir"})
	if err != nil {
		t.Fatal(err)
	}
	now := func() *people.Directory {
		t.Helper()
		d, err := w.Directory(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	if d := now(); len(d.People) != 1 || d.Person("ada") == nil || len(d.Group("choir").MemberNames) != 0 || d != now() {
		t.Errorf("at first: %+v", d)
	}
	if err := w.Join(t.Context(), operator, w.ada.ID, choir.ID, false); err != nil {
		t.Fatal(err)
	}
	if d := now(); !slices.Equal(d.Group("choir").MemberNames, []string{"ada"}) ||
		!slices.Equal(d.PersonByID(w.ada.ID).GroupNames, []string{"choir"}) {
		t.Errorf("after joining: %+v", d.Group("choir"))
	}
	mail := people.PersonUpdate{Email: new("Home@example.org")}
	if _, err := w.Update(t.Context(), operator, w.ada.ID, mail); err != nil {
		t.Fatal(err)
	}
	if now().PersonByMail("home@example.org") == nil {
		t.Error("nobody is found by mail")
	}
	if _, _, err := w.Create(t.Context(), operator, people.NewPerson{Name: "bob", Email: "home@example.org"}); err != nil {
		t.Fatal(err)
	}
	if p := now().PersonByMail("home@example.org"); p != nil {
		t.Errorf("an address that two have leads to %s", p.Name)
	}
	if _, err := w.SetState(t.Context(), operator, w.ada.ID, people.Suspended); err != nil {
		t.Fatal(err)
	}
	if d := now(); d.Person("ada") != nil || d.PersonByID(w.ada.ID) != nil || len(d.Group("choir").MemberNames) != 0 {
		t.Errorf("after she was suspended: %+v", d)
	}
}

func TestNamesThatGiveRightsAreForGroups(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{people.Administrators, people.DirectoryReaders} {
		_, _, err := w.Create(t.Context(), operator, people.NewPerson{Name: name})
		w.refused(name, err, people.NameTaken)
	}
}
