package people_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"grange/internal/identity/people"
)

func (w *world) importPeople(all ...people.ImportedPerson) []people.ImportResult {
	w.Helper()
	results, err := w.ImportPeople(w.Context(), operator, people.ImportOptions{}, all)
	w.must(err)
	return results
}

func TestImportOfManyPeopleAndGroupsIsRepeatable(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	var groups []people.ImportedGroup
	var all []people.ImportedPerson
	for i := range 40 {
		groups = append(groups, people.ImportedGroup{Name: fmt.Sprint("group", i), Number: uint32(1000 + i)})
		all = append(all, people.ImportedPerson{
			Name: fmt.Sprint("person", i), Number: uint32(70_100 + i), Locked: i%2 == 1, Groups: []string{"group0"},
			Identity: people.OldIdentity{Name: fmt.Sprint(i, " Zoé"), UUID: fmt.Sprint("uuid-", i), GID: 100},
		})
		all[0].Groups = append(all[0].Groups, groups[i].Name) // more than one batch holds
	}
	all[5].Name = "ada"
	o := people.ImportOptions{HighestNumber: 70_139}
	for round, dryRun := range []bool{true, false, false} {
		o.DryRun = dryRun
		_, err := w.ImportGroups(ctx, operator, o, groups)
		w.must(err)
		results, err := w.ImportPeople(ctx, operator, o, all)
		w.must(err)
		for i, r := range results {
			refused := i == 5
			changed := r.Created || len(r.Changed) > 0
			if (r.Refused != "") != refused || changed != (round < 2 && !refused) || len(r.Conflicts) > 0 {
				t.Errorf("round %d, person %d: %+v", round, i, r)
			}
		}
	}
	p := w.named("0 ZOÉ")
	if len(p.Groups) != 40 || p.Number != 70_100 || p.UUID() != "uuid-0" || p.OldIdentity().GID != 100 {
		t.Errorf("by the old login name: %+v", p)
	}
	if p := w.named("person1"); p.State != people.Suspended {
		t.Errorf("a locked account is %q", p.State)
	}
	if g, err := w.GroupByName(ctx, "group0"); err != nil || g.Members != 39 || g.Number != 1000 {
		t.Errorf("group0: %+v, %v", g, err)
	}
	if p, _, err := w.Create(ctx, operator, people.NewPerson{Name: "later"}); err != nil || p.Number != 70_140 {
		t.Errorf("somebody new: %+v, %v", p, err)
	}
}

func TestImportFollowsTheSourceAndKeepsWhatChangedHere(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	_, err := w.ImportGroups(ctx, operator, people.ImportOptions{}, []people.ImportedGroup{{Name: "one"}, {Name: "two"}})
	w.must(err)
	bob := people.ImportedPerson{Name: "bob", Title: "Bob", Email: "a@far.test", Groups: []string{"one"}}
	w.importPeople(bob)
	bob.PasswordHash = bobsHash
	w.importPeople(bob)
	session, err := w.LogIn(ctx, from("bob", bobsPassword))
	w.must(err)
	_, err = w.Update(ctx, operator, session.Person.ID, people.PersonUpdate{Title: new("Robert")})
	w.must(err)

	bob.Title, bob.Email, bob.Groups = "Bobby", "b@far.test", []string{"two"}
	bob.PasswordHash = "{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M="
	r := w.importPeople(bob)[0]
	if want := []string{"contact address", "group two", "group one"}; !slices.Equal(r.Changed, want) ||
		len(r.Conflicts) != 1 || w.named("bob").Title != "Robert" {
		t.Errorf("got %+v, want the changes %q and a conflict about the display name", r, want)
	}
	if _, err := w.LogIn(ctx, from("bob", "test")); !errors.Is(err, people.ErrRefused) {
		t.Errorf("a hash that was imported after his first login: %v, want ErrRefused", err)
	}

	_, err = w.SetState(ctx, operator, session.Person.ID, people.Suspended)
	w.must(err)
	for _, bob.Locked = range []bool{true, false} {
		w.importPeople(bob)
	}
	if w.named("bob").State != people.Suspended {
		t.Error("an unlock in the source has ended a suspension that was made here")
	}
}

func TestImportTakesNothingThatIsSomebodyElses(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.importPeople(people.ImportedPerson{Name: "bob", Identity: people.OldIdentity{UUID: "first"}})
	results := w.importPeople(
		people.ImportedPerson{Name: "ada", PasswordHash: bobsHash},
		people.ImportedPerson{Name: "bob", PasswordHash: bobsHash, Identity: people.OldIdentity{UUID: "second"}},
		people.ImportedPerson{Name: "ada2", Number: w.ada.Number, Identity: people.OldIdentity{Name: "ADA"}},
	)
	if results[0].Refused == "" || results[1].Refused == "" || len(results[2].Conflicts) != 2 {
		t.Errorf("got %+v, want two refusals, and conflicts about a number and a name", results)
	}
	if other := w.named("ada2"); other.Number == w.ada.Number || other.ExternalName() != "ada2" {
		t.Errorf("connected programs would take %+v for ada", other)
	}
	groups, err := w.ImportGroups(ctx, operator, people.ImportOptions{}, []people.ImportedGroup{
		{Name: people.Administrators}, {Name: "readers", Identity: people.OldIdentity{Name: people.DirectoryReaders}},
	})
	if err != nil || groups[0].Refused == "" || len(groups[1].Conflicts) != 1 {
		t.Errorf("groups with rights: %+v, %v", groups, err)
	}

	w.importPeople(people.ImportedPerson{
		Name: "ada", PasswordHash: bobsHash, Merge: true, Identity: people.OldIdentity{UUID: "hers"},
	})
	if w.logIn().Person.UUID() != "hers" {
		t.Error("a merge has not kept the entryUUID")
	}
}

func TestFirstLinkIsSentOnce(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.importPeople(people.ImportedPerson{Name: "bob", Email: "bob@far.test"})
	var codes []string
	for _, failure := range []error{errors.New("the queue is full"), nil, nil} {
		_, err := w.SendFirstLink(ctx, operator, w.named("bob").ID, 30*24*time.Hour,
			func(_ *people.Person, code string, _ time.Time) error {
				codes = append(codes, code)
				return failure
			})
		if !errors.Is(err, failure) {
			t.Errorf("got %v, want %v", err, failure)
		}
	}
	w.pass(29 * 24 * time.Hour)
	if _, err := w.Invitation(ctx, codes[len(codes)-1]); len(codes) != 2 || err != nil {
		t.Errorf("%d links, of which the last after 29 days: %v; want 2, and valid", len(codes), err)
	}
}
