package ldap

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"sort"
	"strings"
	"sync"

	"grange/internal/identity/people"
)

// peopleDirectory shows the people of the cluster to LDAP clients.
type peopleDirectory struct {
	people *people.People
	cache  *oldNamesCache
}

// NewPeopleDirectory returns the Directory of the cluster's people.
func NewPeopleDirectory(p *people.People) Directory { return peopleDirectory{p, new(oldNamesCache)} }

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
		Name: p.ExternalName(), Credential: one,
		All: p.IsAdministrator() || slices.Contains(p.GroupNames, people.DirectoryReaders),
	}, nil
}

func toLDAPPerson(all *people.Directory, p *people.Listed) *Person {
	identity := p.ExternalIdentity()
	out := &Person{
		Name: identity.Name, ID: p.ID, UUID: identity.UUID, DisplayName: p.Label(), GivenName: identity.GivenName,
		Surname: identity.Surname, Language: p.Language, Created: p.Created, Mail: p.VerifiedEmails,
		Unix: &Unix{User: p.Number, Group: identity.GID, Home: identity.Home, Shell: identity.Shell},
	}
	for _, name := range p.GroupNames {
		out.Groups = append(out.Groups, all.Group(name).ExternalName())
	}
	return out
}

func toLDAPGroup(all *people.Directory, g *people.Listing) *Group {
	out := &Group{
		Name: g.ExternalName(), ID: g.ID, UUID: g.UUID(), Description: g.Description, Number: g.Number, Created: g.Created,
	}
	for _, name := range g.MemberNames {
		out.Members = append(out.Members, all.Person(name).ExternalName())
	}
	return out
}

// oldNamesCache has the imported DNs of one people.Directory.
type oldNamesCache struct {
	sync.Mutex
	listed *people.Directory
	names  *oldNames
}

func (d peopleDirectory) listOldNames() (*oldNames, error) {
	all, err := d.people.RememberedDirectory()
	if err != nil {
		return nil, fmt.Errorf("list the DNs of imported entries: %w", err)
	}
	d.cache.Lock()
	defer d.cache.Unlock()
	if all != d.cache.listed {
		d.cache.listed = all
		d.cache.names = oldNamesIn(all)
	}
	return d.cache.names, nil
}

func oldNamesIn(all *people.Directory) *oldNames {
	names := &oldNames{People: map[string]string{}, Groups: map[string]string{}}
	names.Exists = func(name string, isPerson bool) bool {
		return isPerson && all.Person(name) != nil || !isPerson && all.Group(name) != nil
	}
	for _, p := range all.People {
		if dn := p.OldIdentity().DN; dn != "" {
			names.People[strings.ToLower(p.ExternalName())] = dn
		}
	}
	for _, g := range all.Groups {
		if dn := g.OldIdentity().DN; dn != "" {
			names.Groups[strings.ToLower(g.ExternalName())] = dn
		}
	}
	return names
}

// Person implements Directory.
func (d peopleDirectory) Person(ctx context.Context, name string) (*Person, error) {
	all, err := d.people.Directory(ctx)
	if err != nil {
		return nil, err
	}
	if p := all.Person(name); p != nil {
		return toLDAPPerson(all, p), nil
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
		return toLDAPPerson(all, p), nil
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
		return toLDAPGroup(all, g), nil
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
			if !yield(toLDAPPerson(all, p), nil) {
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
			if !yield(toLDAPGroup(all, g), nil) {
				return
			}
		}
	}
}
