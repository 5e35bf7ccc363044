package ldap

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// keysMax is how many entries a search looks up one by one. For more it goes through all.
const keysMax = 100

// key names what a filter is about, so that it can be looked up.
type key struct {
	by    by
	value string // in lower case
}

type by uint8

const (
	byName       by = iota
	byMail          // a person
	byMembership    // people by their group, or groups by one of theirs
)

// costs are about how much work a key is.
var costs = map[by]int{byName: 1, byMail: 1, byMembership: 20}

// choice is a set of entries that has all that a filter can be true of.
type choice struct {
	all  bool
	keys []key // unless all
}

func (c choice) cost() int {
	sum := 0
	for _, k := range c.keys {
		sum += costs[k.by]
	}
	return sum
}

// narrow finds the entries of a kind, ofPerson or ofGroup, that are worth a look. So what programs ask at each login is
// answered by a look-up or two, however many people there are.
func (f *filter) narrow(kind kinds) choice {
	switch f.tag {
	case filterAnd:
		best := choice{all: true}
		for i := range f.parts {
			if c := f.parts[i].narrow(kind); !c.all && (best.all || c.cost() < best.cost()) {
				best = c
			}
		}
		return best
	case filterOr:
		var sum choice
		for i := range f.parts {
			c := f.parts[i].narrow(kind)
			sum.all = sum.all || c.all
			sum.keys = append(sum.keys, c.keys...)
		}
		return sum
	case filterNot:
		return choice{all: true}
	default:
		return f.narrowAttribute(kind)
	}
}

func (f *filter) narrowAttribute(kind kinds) choice {
	switch {
	case f.attribute == nil || f.attribute.kinds&kind == 0:
		return choice{} // it is true of none
	case f.tag == filterEqual, f.tag == filterApprox, f.tag == filterExtended && f.rule == f.attribute.rule:
		return f.pinned(kind)
	default:
		return choice{all: true}
	}
}

// pinned is the choice when an attribute has to have the filter's value.
func (f *filter) pinned(kind kinds) choice {
	one := func(b by, value string) choice { return choice{keys: []key{{b, value}}} }
	switch name := f.attribute.name(); {
	case name == "objectClass":
		c := objectClasses[f.value]
		return choice{all: c != nil && c.kinds&kind != 0}
	case name == "uid", name == "cn" && kind == ofGroup:
		return one(byName, f.value)
	case name == "mail":
		return one(byMail, f.value)
	case name == "memberUid":
		return one(byMembership, strings.ToLower(f.value))
	case name == "memberOf", name == "member":
		return one(byMembership, leafOf(f.value))
	default:
		return choice{all: true}
	}
}

// leafOf is the name of the person or group that a folded distinguished name means. What stands above it is compared
// with the entries.
func leafOf(folded string) string {
	first, _, _ := strings.Cut(folded, "\x00")
	_, name, _ := strings.Cut(first, "=")
	return name
}

// names gives the names that the keys lead to, in order.
func (c *choice) names(ctx context.Context, d Directory, kind kinds) ([]string, error) {
	var all []string
	for _, k := range c.keys {
		found, err := k.names(ctx, d, kind)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

func (k key) names(ctx context.Context, d Directory, kind kinds) ([]string, error) {
	switch {
	case k.by == byName:
		return []string{k.value}, nil
	case k.by == byMail:
		p, err := d.PersonByMail(ctx, k.value)
		if err != nil {
			return nil, err
		}
		return []string{strings.ToLower(p.Name)}, nil
	case kind == ofPerson:
		g, err := d.Group(ctx, k.value)
		if err != nil {
			return nil, err
		}
		return lower(g.Members), nil
	default:
		p, err := d.Person(ctx, k.value)
		if err != nil {
			return nil, err
		}
		return lower(p.Groups), nil
	}
}

func lower(names []string) []string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = strings.ToLower(name)
	}
	return all
}
