package people

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/lib/id"
	"grange/internal/store/db"
)

// membership says that a person belongs to a group.
type membership struct{}

// NewGroup says what a new group is.
type NewGroup struct {
	Name        string
	Title       string
	Description string
	// Account: the group owns things of its own.
	Account bool

	bytesMax int64  // the quota of its account; 0: none
	number   uint32 // 0: the next one
}

func (r Rules) groupQuota() int64 { return cmp.Or(r.GroupBytesMax, r.BytesMax) }

// CreateGroup makes a group without members.
func (s *People) CreateGroup(ctx context.Context, by Actor, n NewGroup) (g *Group, err error) {
	groupID := newID()
	err = s.change(ctx, by, func(e *edit) error {
		if g, err = e.group(groupID); err == nil {
			return nil // it was made, and nobody was told
		}
		r, _, err := rules(e.View)
		if err != nil {
			return err
		}
		n.bytesMax = r.groupQuota()
		g, err = e.createGroup(groupID, n)
		return err
	})
	return g, err
}

func (e *edit) createGroup(groupID string, n NewGroup) (*Group, error) {
	if err := checkTexts(n.Title, n.Description); err != nil {
		return nil, err
	}
	g := &Group{ID: groupID, Name: n.Name, Title: n.Title, Description: n.Description, Created: e.now}
	if err := e.claim(n.Name, owner{Group: groupID}); err != nil {
		return nil, err
	}
	if n.Account {
		if err := e.newAccount(&g.Account, n.Name, n.Title, n.bytesMax); err != nil {
			return nil, err
		}
	}
	g.Number = n.number
	if g.Number == 0 {
		var err error
		if g.Number, err = e.next(); err != nil {
			return nil, err
		}
	}
	e.saveGroup(g)
	e.note(audit.Entry{Action: audit.GroupCreated, Group: g.ID, Name: g.Name})
	return g, nil
}

// Group looks a group up by id.
func (s *People) Group(ctx context.Context, groupID string) (*Group, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return loadGroup(v, groupID)
}

// GroupByName looks a group up by its name.
func (s *People) GroupByName(ctx context.Context, name string) (*Group, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return groupByName(v, name)
}

// Groups lists all groups, by name.
func (s *People) Groups(ctx context.Context) (groups []*Group, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	err = groupSetting.Scan(v, "", func(row db.Row[Group]) error {
		row.Value.revision = row.Revision
		groups = append(groups, row.Value)
		return nil
	})
	slices.SortFunc(groups, func(a, b *Group) int { return strings.Compare(a.Name, b.Name) })
	return groups, err
}

// GroupUpdate changes what is not nil.
type GroupUpdate struct {
	Title       *string
	Description *string
	// Account gives the group an account, unless it has one.
	Account bool
}

// UpdateGroup changes what a group says about itself, or gives it an account.
func (s *People) UpdateGroup(ctx context.Context, by Actor, groupID string, u GroupUpdate) (g *Group, err error) {
	err = s.change(ctx, by, func(e *edit) error {
		if g, err = e.group(groupID); err != nil {
			return err
		}
		setIf(&g.Title, u.Title)
		setIf(&g.Description, u.Description)
		if u.Account && g.Account == (id.Account{}) {
			r, _, err := rules(e.View)
			if err != nil {
				return err
			}
			if err := e.newAccount(&g.Account, g.Name, g.Title, r.groupQuota()); err != nil {
				return err
			}
		}
		e.saveGroup(g)
		return checkTexts(g.Title, g.Description)
	})
	return g, err
}

// Join makes a person a member of a group, and says whether she is one who looks after it.
func (s *People) Join(ctx context.Context, by Actor, personID, groupID string, manager bool) error {
	_, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		if p.State == Leaving || p.State == Erased {
			return refuse(NotNow, "%s has left", p.Name)
		}
		return e.join(p, groupID, manager)
	})
	return err
}

// join enters a person in a group. The caller saves the person.
func (e *edit) join(p *Person, groupID string, manager bool) error {
	g, err := e.group(groupID)
	if err != nil {
		return err
	}
	i, belongs := slices.BinarySearch(p.Groups, groupID)
	managed := slices.Contains(g.Managers, p.ID)
	if belongs && managed == manager {
		return nil
	}
	if !belongs {
		if len(p.Groups) >= groupsMax {
			return refuse(TooMany, "%s belongs to %d groups, which is the most", p.Name, groupsMax)
		}
		p.Groups = slices.Insert(slices.Clone(p.Groups), i, groupID)
		g.Members++
	}
	g.Managers = slices.DeleteFunc(g.Managers, func(m string) bool { return m == p.ID })
	if manager {
		g.Managers = append(g.Managers, p.ID)
	}
	e.saveGroup(g)
	if !belongs {
		e.write(memberSetting.Change(groupID+"/"+p.ID, &membership{}, 0))
	}
	e.note(audit.Entry{Action: audit.GroupJoined, Person: p.ID, Name: p.Name, Group: g.ID, Detail: g.Name})
	return nil
}

// Leave ends a person's membership in a group.
func (s *People) Leave(ctx context.Context, by Actor, personID, groupID string) error {
	_, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error { return e.leave(p, groupID) })
	return err
}

func (e *edit) leave(p *Person, groupID string) error {
	i, belongs := slices.BinarySearch(p.Groups, groupID)
	if !belongs {
		return nil
	}
	g, err := e.group(groupID)
	if err != nil {
		return err
	}
	if groupID == Administrators && p.State == Active {
		if err := e.keepAdministrator(p); err != nil {
			return err
		}
	}
	p.Groups = slices.Delete(slices.Clone(p.Groups), i, i+1)
	g.Members--
	g.Managers = slices.DeleteFunc(g.Managers, func(m string) bool { return m == p.ID })
	e.saveGroup(g)
	e.write(memberSetting.Overwrite(groupID+"/"+p.ID, nil))
	e.note(audit.Entry{Action: audit.GroupLeft, Person: p.ID, Name: p.Name, Group: g.ID, Detail: g.Name})
	return nil
}

// eachMember visits the ids of a group's members.
func (e *edit) eachMember(groupID string, visit func(personID string) error) error {
	return eachMember(e.View, groupID, visit)
}

func eachMember(v catalog.View, groupID string, visit func(personID string) error) error {
	prefix := memberSetting.Prefix + groupID + "/"
	return v.EachSetting(prefix, func(s catalog.Setting) error { return visit(strings.TrimPrefix(s.Name, prefix)) })
}

// Members lists the members of a group.
func (s *People) Members(ctx context.Context, groupID string) (members []*Person, err error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	err = eachMember(v, groupID, func(personID string) error {
		p, err := loadPerson(v, personID)
		if errors.Is(err, ErrNotFound) {
			return nil
		}
		members = append(members, p)
		return err
	})
	slices.SortFunc(members, func(a, b *Person) int { return strings.Compare(a.Name, b.Name) })
	return members, err
}

// MakeAdministrator has a person look after the cluster and all people. It makes the group of those who do, where there
// is none yet.
func (s *People) MakeAdministrator(ctx context.Context, by Actor, personID string) error {
	_, err := s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		if p.State != Active {
			return refuse(NotNow, "%s cannot log in", p.Name)
		}
		return e.makeAdministrator(p)
	})
	return err
}

func (e *edit) makeAdministrator(p *Person) error {
	_, err := e.group(Administrators)
	if errors.Is(err, ErrNotFound) {
		_, err = e.createGroup(Administrators, NewGroup{Name: Administrators, Title: "Administrators"})
	}
	if err != nil {
		return err
	}
	return e.join(p, Administrators, true)
}
