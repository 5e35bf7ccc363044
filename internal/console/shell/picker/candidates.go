package picker

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/store/access"
)

// lookup finds entries for one requester and one mode.
type lookup struct {
	picker    *Picker
	request   *shell.Request
	mode      Mode
	directory *people.Directory
	findsAll  bool               // she is an administrator
	named     []Entry            // see byName; nil until then
	byWords   map[string][]Entry // named, by the words of the name; nil until a name is resolved
}

func (p *Picker) newLookup(c *shell.Request, mode Mode) (*lookup, error) {
	d, err := c.People.Directory(c.Ctx)
	if err != nil {
		return nil, fmt.Errorf("read the people for a picker: %w", err)
	}
	return &lookup{picker: p, request: c, mode: mode, directory: d, findsAll: c.May(access.PeopleManage, "")}, nil
}

// knows tells whether the requester may see a person's name and hosted address without her consent.
func (l *lookup) knows(p *people.Listed) bool {
	return l.request.Person().Knows(p.Person)
}

func (l *lookup) knowsGroup(g *people.Group) bool {
	return l.findsAll || l.request.Person().Belongs(g.ID)
}

// personEntry has the name and address of a person as far as the requester may see them.
func (l *lookup) personEntry(p *people.Listed) Entry {
	entry := Entry{Person: p.Person, Name: p.Name}
	if l.knows(p) || p.Profile != nil {
		entry.Name = p.Label()
	}
	if l.knows(p) || p.Profile != nil && p.Profile.ShowAddress {
		entry.Address = p.Address
	}
	if entry.Address == "" && p.Profile != nil && p.Profile.ShowEmail {
		entry.Address, _ = parseAddress(p.Email) // what is no address is left out
	}
	return entry
}

func (l *lookup) groupEntry(g *people.Listing) Entry {
	entry := Entry{Group: g.Group, Name: g.Name, Address: g.Address}
	if l.knowsGroup(g.Group) {
		entry.Name = g.Label()
	}
	return entry
}

// byLogin finds a member or a group by the exact login or group name.
func (l *lookup) byLogin(login string) (Entry, bool) {
	login = strings.ToLower(login)
	// The directory keeps addresses in the same map, under keys that begin with "mail:".
	if p := l.directory.Person(login); p != nil && !strings.Contains(login, ":") {
		entry := l.personEntry(p)
		if l.mode == Mail {
			entry.Address = cmp.Or(entry.Address, p.Address)
		}
		return entry, true
	}
	if g := l.directory.Group(login); g != nil && l.mode != People {
		return l.groupEntry(g), true
	}
	return Entry{}, false
}

// byAddress finds a member or a group by the main hosted address. Aliases and contact addresses do not tell whose they
// are.
func (l *lookup) byAddress(address string) (Entry, bool) {
	if p := l.directory.PersonByMail(address); p != nil && strings.EqualFold(p.Address, address) {
		entry := l.personEntry(p)
		entry.Address = p.Address
		return entry, true
	}
	for _, g := range l.directory.Groups {
		if l.mode != People && strings.EqualFold(g.Address, address) {
			return l.groupEntry(g), true
		}
	}
	return Entry{}, false
}

// byName returns all that the requester can find by name: members, then groups, then contacts.
func (l *lookup) byName() ([]Entry, error) {
	if l.named != nil {
		return l.named, nil
	}
	all := []Entry{}
	for _, p := range l.directory.People {
		if l.knows(p) || p.Profile != nil {
			all = append(all, l.personEntry(p))
		}
	}
	for _, g := range l.directory.Groups {
		if l.mode != People && l.knowsGroup(g.Group) {
			all = append(all, l.groupEntry(g))
		}
	}
	contacts, err := l.contacts()
	if err != nil {
		return nil, err
	}
	l.named = append(all, contacts...)
	return l.named, nil
}

func (l *lookup) contacts() (entries []Entry, err error) {
	if !l.mode.takesAddresses() || l.picker.o.Contacts == nil {
		return nil, nil
	}
	contacts, err := l.picker.o.Contacts(l.request)
	if err != nil && !errors.Is(err, people.ErrKeyClosed) {
		return nil, fmt.Errorf("read the contacts for a picker: %w", err)
	}
	for _, contact := range contacts {
		if address, ok := parseAddress(contact.Local + "@" + contact.Domain); ok {
			entries = append(entries, Entry{Name: strings.Join(strings.Fields(contact.Name), " "), Address: address})
		}
	}
	return entries, nil
}

// members returns the active members of a group.
func (l *lookup) members(g *people.Group) (entries []Entry) {
	for _, login := range l.directory.Group(g.Name).MemberNames {
		entries = append(entries, l.personEntry(l.directory.Person(login)))
	}
	return entries
}

// login is the name of the entry's person or group, or "".
func (e Entry) login() string {
	switch {
	case e.Person != nil:
		return e.Person.Name
	case e.Group != nil:
		return e.Group.Name
	}
	return ""
}

// target is what identifies an entry in a field.
func (l *lookup) target(e Entry) string {
	if l.mode == Mail {
		return cmp.Or(e.Address, e.login())
	}
	return cmp.Or(e.login(), e.Address)
}

// distinct drops the entries that lead to the same member, group or address as an earlier one.
func distinct(entries []Entry) []Entry {
	seen := map[string]bool{}
	return slices.DeleteFunc(entries, func(e Entry) bool {
		address := strings.ToLower(e.Address)
		repeated := address != "" && seen[address] || address == "" && seen[e.login()]
		seen[address] = true
		seen[e.login()] = true
		return repeated
	})
}
