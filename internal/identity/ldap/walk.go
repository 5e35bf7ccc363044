package ldap

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
)

// scope is how far a search goes (RFC 4511, 4.5.1.2).
type scope int

const (
	scopeBase scope = iota
	scopeOne
	scopeAll
)

// sections are the parts of the tree that a search below a place goes through.
func (s scope) sections(at section) []section {
	switch {
	case s == scopeBase, s == scopeAll && (at == aPerson || at == aGroup):
		return []section{at}
	case at == atRoot && s == scopeOne:
		return []section{atBase}
	case s == scopeAll && (at == atRoot || at == atBase):
		return []section{atBase, atPeople, aPerson, atGroups, aGroup}
	case at == atBase:
		return []section{atPeople, atGroups}
	case at == atPeople && s == scopeAll:
		return []section{atPeople, aPerson}
	case at == atPeople:
		return []section{aPerson}
	case at == atGroups && s == scopeAll:
		return []section{atGroups, aGroup}
	case at == atGroups:
		return []section{aGroup}
	default:
		return nil
	}
}

// walk is a way through the entries that a reader may see and that a filter can be true of.
type walk struct {
	tree      *tree
	directory Directory
	reader    Reader
	base      place
	scope     scope
	filter    *filter
	after     *position // the last one that the client has; nil: begin at the beginning
}

// entries gives them in the order of the tree. An error is the last that it gives.
func (w *walk) entries(ctx context.Context) iter.Seq2[*entry, error] {
	return func(yield func(*entry, error) bool) {
		for _, s := range w.scope.sections(w.base.section) {
			if w.after != nil && s < w.after.section {
				continue
			}
			for e, err := range w.section(ctx, s) {
				if !yield(e, err) || err != nil {
					return
				}
			}
		}
	}
}

// section gives the entries of a part of the tree.
func (w *walk) section(ctx context.Context, s section) iter.Seq2[*entry, error] {
	d, after := w.directory, ""
	if w.after != nil && w.after.section == s {
		after = w.after.id
	}
	switch {
	case s == aPerson:
		return listed[Person]{d.Person, d.People, w.tree.person}.entries(ctx, w, ofPerson, after)
	case s == aGroup && w.reader.All:
		return listed[Group]{d.Group, d.Groups, w.tree.group}.entries(ctx, w, ofGroup, after)
	case s == aGroup, w.after != nil && w.after.section == s:
		return func(func(*entry, error) bool) {}
	default:
		return func(yield func(*entry, error) bool) { yield(w.tree.branch(s), nil) }
	}
}

// listed is how people or groups are read.
type listed[T any] struct {
	one  func(context.Context, string) (*T, error)
	all  func(context.Context, string) iter.Seq2[*T, error]
	show func(*T) *entry
}

func (l listed[T]) entries(ctx context.Context, w *walk, kind kinds, after string) iter.Seq2[*entry, error] {
	return func(yield func(*entry, error) bool) {
		names, all, err := w.names(ctx, kind)
		switch {
		case err != nil:
			yield(nil, err)
		case all:
			l.giveAll(ctx, after, yield)
		default:
			l.giveNamed(ctx, names, after, yield)
		}
	}
}

func (l listed[T]) giveAll(ctx context.Context, after string, yield func(*entry, error) bool) {
	for thing, err := range l.all(ctx, after) {
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			yield(nil, err)
			return
		}
		if !yield(l.show(thing), nil) {
			return
		}
	}
}

// giveNamed looks names up, of which there are a few. It leaves out what does not exist.
func (l listed[T]) giveNamed(ctx context.Context, names []string, after string, yield func(*entry, error) bool) {
	var found []*entry
	for _, name := range names {
		thing, err := l.one(ctx, name)
		if errors.Is(err, ErrNotFound) {
			continue
		}
		if err != nil {
			yield(nil, err)
			return
		}
		found = append(found, l.show(thing))
	}
	slices.SortFunc(found, func(a, b *entry) int { return strings.Compare(a.at.id, b.at.id) })
	same := func(a, b *entry) bool { return a.at == b.at } // by an earlier name, if the directory knows those
	for _, e := range slices.CompactFunc(found, same) {
		if e.at.id > after && !yield(e, nil) {
			return
		}
	}
}

// names are those of the people or groups to look at; all: every one.
func (w *walk) names(ctx context.Context, kind kinds) (names []string, all bool, err error) {
	switch {
	case w.base.name != "" && !w.sees(w.base):
		return nil, false, nil
	case w.base.name != "":
		return []string{w.base.name}, false, nil
	case !w.reader.All:
		return []string{strings.ToLower(w.reader.Name)}, false, nil
	}
	c := w.filter.narrow(kind)
	isByMembership := func(k key) bool { return k.by == byMembership } // an old DN need not hold the entry's name
	if c.all || len(c.keys) > keysMax || w.tree.showsOld && slices.ContainsFunc(c.keys, isByMembership) {
		return nil, true, nil
	}
	names, err = c.names(ctx, w.directory, kind)
	return names, len(names) > keysMax, err
}

// sees tells whether the reader may see an entry.
func (w *walk) sees(p place) bool {
	return w.reader.All || p.section != aGroup && (p.section != aPerson || strings.EqualFold(p.name, w.reader.Name))
}
