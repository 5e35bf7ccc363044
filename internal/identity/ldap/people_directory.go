package ldap

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"slices"
	"sort"

	"grange/internal/identity/people"
)

// peopleDirectory shows the people of the cluster to LDAP clients.
type peopleDirectory struct{ people *people.People }

// NewPeopleDirectory returns the Directory of the cluster's people.
func NewPeopleDirectory(p *people.People) Directory { return peopleDirectory{p} }

// ldapError is an error of package people as that of package ldap.
func ldapError(err error) error {
	if slow, ok := errors.AsType[*people.SlowError](err); ok {
		return &SlowError{Wait: slow.Wait}
	}
	if errors.Is(err, people.ErrRefused) {
		return ErrRefused
	}
	return err
}

// Bind implements Directory.
func (d peopleDirectory) Bind(
	ctx context.Context, name, password string, client netip.Addr,
) (Reader, error) {
	one, err := d.people.LogInProgram(ctx, people.Attempt{Name: name, Password: password, Client: client}, people.ForLDAP)
	if err != nil {
		return Reader{}, ldapError(err)
	}
	return d.reader(ctx, one)
}

// Again implements Directory.
func (d peopleDirectory) Again(ctx context.Context, r Reader) (Reader, error) {
	one, ok := r.Credential.(*people.Program)
	if !ok {
		return Reader{}, ErrRefused
	}
	if err := d.people.Holds(ctx, one); err != nil {
		return Reader{}, ldapError(err)
	}
	return d.reader(ctx, one)
}

// reader is what somebody may see now.
func (d peopleDirectory) reader(ctx context.Context, one *people.Program) (Reader, error) {
	all, err := d.people.Directory(ctx)
	if err != nil {
		return Reader{}, err
	}
	p := all.PersonByID(one.Person.ID)
	if p == nil {
		return Reader{}, ErrRefused
	}
	return Reader{
		Name: p.Name, All: p.IsAdministrator() || slices.Contains(p.GroupNames, people.DirectoryReaders), Credential: one,
	}, nil
}

func toLDAPPerson(p *people.Listed) *Person {
	return &Person{
		Name: p.Name, ID: p.ID, DisplayName: p.Label(), Language: p.Language, Groups: p.GroupNames, Created: p.Created,
		Unix: &Unix{User: p.Number, Group: p.Number, Home: "/home/" + p.Name, Shell: "/bin/bash"},
		Mail: p.VerifiedEmails,
	}
}

func toLDAPGroup(g *people.Listing) *Group {
	return &Group{
		Name: g.Name, ID: g.ID, Description: g.Description, Members: g.MemberNames, Number: g.Number, Created: g.Created,
	}
}

// Person implements Directory.
func (d peopleDirectory) Person(ctx context.Context, name string) (*Person, error) {
	all, err := d.people.Directory(ctx)
	if err != nil {
		return nil, err
	}
	if p := all.Person(name); p != nil {
		return toLDAPPerson(p), nil
	}
	return nil, ErrNotFound
}

// PersonByMail implements Directory.
func (d peopleDirectory) PersonByMail(ctx context.Context, address string) (*Person, error) {
	all, err := d.people.Directory(ctx)
	if err != nil {
		return nil, err
	}
	if p := all.PersonByMail(address); p != nil {
		return toLDAPPerson(p), nil
	}
	return nil, ErrNotFound
}

// Group implements Directory.
func (d peopleDirectory) Group(ctx context.Context, name string) (*Group, error) {
	all, err := d.people.Directory(ctx)
	if err != nil {
		return nil, err
	}
	if g := all.Group(name); g != nil {
		return toLDAPGroup(g), nil
	}
	return nil, ErrNotFound
}

// People implements Directory.
func (d peopleDirectory) People(ctx context.Context, after string) iter.Seq2[*Person, error] {
	return func(yield func(*Person, error) bool) {
		all, err := d.people.Directory(ctx)
		if err != nil {
			yield(nil, err)
			return
		}
		from := sort.Search(len(all.People), func(i int) bool { return all.People[i].ID > after })
		for _, p := range all.People[from:] {
			if !yield(toLDAPPerson(p), nil) {
				return
			}
		}
	}
}

// Groups implements Directory.
func (d peopleDirectory) Groups(ctx context.Context, after string) iter.Seq2[*Group, error] {
	return func(yield func(*Group, error) bool) {
		all, err := d.people.Directory(ctx)
		if err != nil {
			yield(nil, err)
			return
		}
		from := sort.Search(len(all.Groups), func(i int) bool { return all.Groups[i].ID > after })
		for _, g := range all.Groups[from:] {
			if !yield(toLDAPGroup(g), nil) {
				return
			}
		}
	}
}
