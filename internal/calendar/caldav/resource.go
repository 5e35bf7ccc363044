package caldav

import (
	"context"
	"errors"
	"strings"

	"grange/internal/calendar"
	"grange/internal/files/dav"
)

const (
	calendarType = "text/calendar; charset=utf-8"
	cardType     = "text/vcard; charset=utf-8"
	outboxName   = "outbox"
	// pageBytes is counted for a request while it reads the entries of a collection.
	pageBytes = 512 << 10
)

// level is what a path names.
type level int

const (
	atRoot level = iota
	atPrincipals
	atPrincipal
	atHome
	atOutbox
	atCollection
	atObject
)

// resource is what stands at a path, or could be made there.
type resource struct {
	level level
	dir   string // its path, which ends with a slash; of an object, that of its collection
	name  string // of a collection or an object
	kind  calendar.Kind
	// layout is that of the old server whose path it is; nil: the path is our own.
	layout *pathLayout

	principal  *calendar.Principal
	collection *calendar.Collection // nil: there is none
	object     *calendar.Object     // nil: it was not read
}

func homePath(kind calendar.Kind, person string) string {
	return Root + string(kind) + "s/" + person + "/"
}

func (r *resource) missing() bool { return r.level >= atCollection && r.collection == nil }

func (r *resource) member(name string, o *calendar.Object) *resource {
	return &resource{level: atObject, dir: r.dir, name: name, kind: r.kind, collection: r.collection, object: o}
}

// href escapes the slashes in a name: clients make names of UIDs.
func (r *resource) href() *dav.Element {
	href := dav.Href(r.dir)
	if r.level == atObject {
		href.Text += strings.ReplaceAll(dav.Escape(r.name), "/", "%2F")
	}
	return href
}

func (r *resource) space() string {
	if r.kind == calendar.AddressBook {
		return dav.NSCardDAV
	}
	return dav.NSCalDAV
}

func (r *resource) mediaType() string {
	if r.kind == calendar.AddressBook {
		return cardType
	}
	return calendarType
}

// load reads the object, if the resource is one.
func (r *resource) load(ctx context.Context) (err error) {
	if r.level == atObject {
		r.object, err = r.collection.Get(ctx, r.name)
	}
	return err
}

// resolve never returns nil. Every collection is opened in the home of who asks, whatever the path says.
func (c *call) resolve(ctx context.Context, path string) (*resource, error) {
	if l, ok := oldLayoutOf(path); ok {
		return c.resolveOld(ctx, l, path)
	}
	r := &resource{dir: strings.TrimSuffix(path, "/") + "/"}
	parts := strings.SplitN(strings.TrimSuffix(strings.TrimPrefix(path, Root), "/"), "/", 4)
	switch {
	case r.dir == "/" || r.dir == Root:
		return r, nil
	case r.dir == principalsPath:
		r.level = atPrincipals
		return r, nil
	case parts[0] == "principals" && len(parts) == 2:
		var err error
		r.level = atPrincipal
		r.principal, err = c.principalNamed(ctx, parts[1])
		return r, err
	case len(parts) < 2 || parts[0] != "calendars" && parts[0] != "addressbooks":
		return r, dav.ErrNotFound
	case !c.home.IsCalled(parts[1]):
		return r, dav.ErrDenied
	}
	if r.level, r.kind = atHome, calendar.Kind(strings.TrimSuffix(parts[0], "s")); len(parts) == 2 {
		return r, nil
	}
	r.level, r.name, r.dir = atCollection, parts[2], homePath(r.kind, parts[1])+parts[2]+"/"
	if r.kind == calendar.Calendar && r.name == outboxName && len(parts) == 3 {
		r.level = atOutbox
		return r, nil
	} else if r.kind == calendar.Calendar && r.name == calendar.InboxName {
		r.kind = calendar.Inbox
	}
	var err error
	if r.collection, err = c.home.Open(ctx, r.kind, r.name); err != nil && !errors.Is(err, calendar.ErrNotFound) {
		return r, err
	}
	if len(parts) == 4 {
		return r.member(parts[3], nil), nil
	}
	return r, nil
}

// eachMember visits what is directly in a resource.
func (c *call) eachMember(ctx context.Context, r *resource, visit func(*resource) error) error {
	var members []*resource
	switch r.level {
	case atRoot:
		if r.layout != nil {
			break
		}
		members = append(members, &resource{level: atPrincipals, dir: principalsPath})
		if r.dir != Root {
			members = []*resource{{dir: Root}}
		}
	case atPrincipals:
		all, err := c.allPrincipals(ctx)
		if err != nil {
			return err
		}
		for i := range all {
			members = append(members, &resource{level: atPrincipal, dir: r.dir + all[i].Name + "/", principal: &all[i]})
		}
	case atPrincipal:
		if r.layout.hasOneHome() {
			return c.eachInHome(ctx, r, visit, calendar.Calendar, calendar.AddressBook)
		}
	case atHome:
		return c.eachInHome(ctx, r, visit, r.kind)
	case atCollection:
		return c.eachObject(ctx, r, timeRange{}, visit)
	default:
	}
	for _, member := range members {
		if err := visit(member); err != nil {
			return err
		}
	}
	return nil
}

// eachInHome visits the collections of some kinds, and with calendars the outbox and the inbox.
func (c *call) eachInHome(ctx context.Context, r *resource, visit func(*resource) error, kinds ...calendar.Kind) error {
	var members []*resource
	for _, kind := range kinds {
		all, err := c.home.Collections(ctx, kind)
		if err != nil {
			return err
		}
		if kind == calendar.Calendar {
			inbox, err := c.home.Open(ctx, calendar.Inbox, calendar.InboxName)
			if err != nil {
				return err
			}
			all = append(all, inbox)
			members = append(members, &resource{level: atOutbox, dir: r.dir + outboxName + "/"})
		}
		for _, one := range all {
			members = append(members, collectionAt(r.dir+r.layout.nameInHome(one)+"/", one))
		}
	}
	for _, member := range members {
		if err := visit(member); err != nil {
			return err
		}
	}
	return nil
}

func collectionAt(dir string, c *calendar.Collection) *resource {
	return &resource{level: atCollection, dir: dir, name: c.Name, kind: c.Kind, collection: c}
}

// eachObject visits an object, or those of a collection that may lie in a range.
func (c *call) eachObject(ctx context.Context, r *resource, during timeRange, visit func(*resource) error) error {
	if r.level == atObject {
		return visit(r)
	}
	if err := c.Take(pageBytes); err != nil {
		return err
	}
	span := calendar.Range{From: during.from, To: during.to}
	return r.collection.Abridged().Each(ctx, span, func(o *calendar.Object) error {
		return visit(r.member(o.Name, o))
	})
}
