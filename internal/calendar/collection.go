package calendar

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/store"
	"grange/internal/store/db"
)

// Collection is a calendar, an address book or an inbox as somebody may use it, while her Home is open. Its fields are
// as they were when it was opened.
type Collection struct {
	// ID is the same for everybody, and never another's.
	ID   string
	Kind Kind
	// Name is unique among those of its kind in her home. OwnName is that in the owner's, and in public addresses.
	Name, OwnName string
	Owner         Owner
	Properties
	Right Right
	// Token changes whenever an object does: see Changes. It has letters, digits, "-", "_" and "." only.
	Token   string
	Objects int
	// Private says that only the owner's login opens it.
	Private bool
	// Room is the name by which it is invited, if it is that of a room or a thing to borrow.
	Room string
	// Feed is where it comes from, if it is subscribed to.
	Feed *Feed
	// LastChange is the number of the last change made through this value, for Undo; 0: none was.
	LastChange int64

	home *Home
	head *head
	// least is how little a stranger sees of every event.
	least class
	// abridged says that listings leave out the photos of large contacts.
	abridged bool
}

func (h *Home) describe(a *account, one *head, r Right) *Collection {
	c := &Collection{
		ID: one.ID, Kind: one.Kind, Name: one.Name, OwnName: one.Name, Owner: a.owner, Properties: one.Properties, Right: r,
		Objects: a.Counts[one.ID].Objects, Private: one.Private, Room: one.Room, Feed: one.Feed, home: h, head: one,
	}
	if c.Feed != nil && r != Own {
		c.Feed = &Feed{Fetched: c.Feed.Fetched} // the address may be a secret
	}
	c.Token = syncToken{c.generation(a), a.Counts[one.ID].Sequence, ""}.String()
	return c
}

// generation changes when a client cannot be told the difference: after a restore, or when she sees other events.
func (c *Collection) generation(a *account) string {
	b := a.items.Bucket
	return hashed(c.ID, fmt.Sprint(b.ID, store.HistoryMark(b), c.Right == Own))[:12]
}

// collection is ErrNotFound unless she has a right in it.
func (h *Home) collection(ctx context.Context, a *account, one *head) (*Collection, error) {
	r, err := h.s.rightOf(h.Person, a.owner, one)
	if r == None {
		return nil, cmp.Or(err, ErrNotFound)
	}
	c := h.describe(a, one, r)
	if a.owner.ID != h.Person.ID {
		c.Name = a.owner.ID + foreignMark + one.ID
	}
	if r == Own {
		return c, nil
	}
	c.DisplayName = c.Title() + " (" + a.owner.Label + ")"
	own, err := h.own(ctx)
	if err != nil {
		return nil, err
	}
	hers, _, err := read[Properties](ctx, own, viewKeys+one.ID)
	if c.Dead = nil; hers != nil {
		c.DisplayName, c.Color, c.Dead = cmp.Or(hers.DisplayName, c.DisplayName), cmp.Or(hers.Color, c.Color), hers.Dead
	}
	return c, err
}

// Title is what to call it.
func (c *Collection) Title() string { return cmp.Or(c.DisplayName, c.OwnName) }

// Writable tells whether she may put objects into it.
func (c *Collection) Writable() bool { return c.Right >= Write && c.Feed == nil && c.Kind != Inbox }

// Location is the zone of times that name none. It is never that of the machine.
func (p *Properties) Location() *time.Location {
	if zone, err := ical.Zone(p.TimeZone); err == nil && p.TimeZone != "" {
		return zone
	}
	return time.UTC
}

func (c *Collection) account(ctx context.Context) (*account, error) {
	if c.Right == None {
		return nil, ErrNotFound
	}
	return c.home.account(ctx, c.Owner)
}

// permit finds the collection in a step, if she still has a right: an import can take long.
func (c *Collection) permit(t *step, need Right) (*head, error) {
	if c.Right < need {
		return nil, ErrDenied
	}
	h := t.byID(c.ID)
	now, err := t.s.owner(c.home.Person.ID)
	if err != nil {
		return nil, err
	}
	r, err := t.s.rightOf(now.person, t.owner, h)
	if r < need {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return h, nil
}

func (c *Collection) change(ctx context.Context, need Right, f func(*step, *head) error) error {
	return c.home.change(ctx, c.Owner, func(t *step) error {
		h, err := c.permit(t, need)
		if err != nil {
			return err
		}
		before := t.Counts[h.ID].Sequence
		err = f(t, h)
		c.LastChange = 0
		if after := t.Counts[h.ID].Sequence; after != before {
			c.LastChange = after
		}
		return err
	})
}

// SetProperties changes them as they are now; edit may be called more than once, and finds a map in Dead. Who does not
// own the collection changes its name, its colour and the dead ones for herself alone, and the others not at all.
func (c *Collection) SetProperties(ctx context.Context, edit func(*Properties)) error {
	apply := func(p *Properties) error {
		if p.Dead == nil {
			p.Dead = map[string]string{}
		}
		components := p.Components
		edit(p)
		p.Components = components
		return p.check()
	}
	switch {
	case c.isStranger():
		return ErrDenied
	case c.Right == Own:
		return c.change(ctx, Own, func(t *step, h *head) error {
			zone, before := h.Properties.TimeZone, len(frame(&h.Properties, nil))
			err := apply(&h.Properties)
			t.grows = len(frame(&h.Properties, nil)) > before
			if h.Room != "" && t.Counts[h.ID].Objects > 0 {
				h.Properties.TimeZone = zone // bookings of whole days would slide over others
			}
			t.save(h)
			return err
		})
	}
	return c.home.change(ctx, personOwner(c.home.Person), func(t *step) error {
		hers, _, err := read[Properties](ctx, t.account, viewKeys+c.ID)
		hers, t.grows = cmp.Or(hers, &Properties{}), true
		err = cmp.Or(err, apply(hers))
		t.set(viewKeys+c.ID, frame(hers, nil))
		return err
	})
}

// Delete ends all sharing, and keeps the collection for Home.Undelete. Nobody is told that meetings are off. Who does
// not own it gives up the share that names her.
func (c *Collection) Delete(ctx context.Context) error {
	switch {
	case c.Kind == Inbox || c.isStranger():
		return ErrDenied
	case c.Right != Own:
		return c.leave(ctx)
	}
	if err := c.unshare(ctx); err != nil {
		return err
	}
	return c.change(ctx, Own, func(t *step, h *head) error {
		h.Deleted = t.now
		t.save(h)
		if t.Counts[h.ID].Sequence == 0 {
			t.set(headKeys+h.ID, nil) // it never held anything
		}
		return nil
	})
}

// Quota is how many bytes the owner's collections take, and may take; 0: there is no limit.
func (c *Collection) Quota(ctx context.Context) (used, limit int64, err error) {
	a, err := c.account(ctx)
	if err != nil {
		return 0, 0, err
	}
	used, err = db.StoredBytes(ctx, a.items.Store, a.items.Bucket)
	return used, a.items.Store.Room(ctx, a.items.Bucket), err
}

func (c *Collection) isStranger() bool { return c.home.Person.ID == "" }

// classFor is how little she sees of an object.
func (c *Collection) classFor(e *entry) class {
	if c.Right == Own || !c.isStranger() && e.Author == c.home.Person.ID {
		return public
	}
	if e.Unasked && c.isStranger() {
		return private
	}
	return max(e.Class, c.least)
}

// show is the one way from what is stored to what somebody sees; nil: nothing.
func (c *Collection) show(e *entry) (*Object, error) {
	if e == nil {
		return nil, nil
	}
	o := &Object{Name: e.name, Data: e.data, ETag: e.ETag, ScheduleTag: e.ScheduleTag, Modified: e.Modified}
	class := c.classFor(e)
	switch {
	case class == private && c.least != confidential:
		return nil, nil
	case class == public && !c.isStranger():
		return o, nil
	}
	parsed, err := ical.ParseObject(e.data)
	switch {
	case err != nil:
		return nil, err
	case class == public:
		o.Data = forStrangers(parsed)
	case parsed.Kind != "VEVENT":
		return nil, nil
	default:
		o.Data, o.ETag, o.ScheduleTag = asBusy(parsed), o.ETag+busySuffix, ""
	}
	return o, nil
}

// Get reads an object.
func (c *Collection) Get(ctx context.Context, name string) (*Object, error) {
	a, err := c.account(ctx)
	if err != nil {
		return nil, err
	}
	e, err := a.entry(ctx, c.head, name)
	if err != nil {
		return nil, err
	}
	o, err := c.show(e)
	if o == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return o, nil
}

// Each visits objects by their names: all that have an instance in the range, and perhaps some more.
func (c *Collection) Each(ctx context.Context, r Range, visit func(*Object) error) error {
	return c.eachAfter(ctx, "", r, visit)
}

func (c *Collection) eachAfter(ctx context.Context, after string, r Range, visit func(*Object) error) error {
	a, err := c.account(ctx)
	if err != nil {
		return err
	}
	return a.entries(ctx, c.head, after, r, func(e *entry) error {
		o, err := c.show(e)
		if o == nil {
			return err
		}
		o.whole = e.Whole
		if !c.abridged {
			if o.Data, err = c.Complete(ctx, o); err != nil {
				return err
			}
			o.whole = nil
		}
		return visit(o)
	})
}

// changeable reads the object that she is about to replace or remove; nil: there is none.
func (c *Collection) changeable(ctx context.Context, t *step, h *head, name string, cond Conditions) (*entry, error) {
	old, err := t.entry(ctx, h, name)
	switch {
	case err != nil:
		return nil, err
	case h.Feed != nil, old != nil && (c.classFor(old) != public || h.Room != "" && c.Right != Own && old.Author != t.by):
		return nil, ErrDenied
	}
	return old, cond.check(old)
}

// Put makes or replaces an object, and sends the invitations and answers that follow from the difference.
func (c *Collection) Put(ctx context.Context, name string, data []byte, cond Conditions) (s Stored, err error) {
	err = c.change(ctx, Write, func(t *step, h *head) (err error) {
		s, err = c.put(ctx, t, h, name, data, cond)
		return err
	})
	return s, err
}

func (c *Collection) put(
	ctx context.Context, t *step, h *head, name string, data []byte, cond Conditions,
) (Stored, error) {
	old, err := c.changeable(ctx, t, h, name, cond)
	if err != nil {
		return Stored{}, err
	}
	if h.Kind == Inbox {
		return Stored{}, ErrDenied
	}
	if err := t.memory.cover(ctx, data); err != nil {
		return Stored{}, err
	}
	d, err := newDraft(h, name, data)
	if err != nil {
		return Stored{}, err
	}
	if err := t.markStray(ctx, h, old, d, cond); err != nil {
		return Stored{}, err
	}
	if err := t.schedule(ctx, h, old, d, cond); err != nil {
		return Stored{}, err
	}
	err = t.write(ctx, h, old, d)
	return Stored{d.ETag, d.ScheduleTag, old == nil, !bytes.Equal(d.data, data)}, err
}

// Remove deletes an object. A meeting is called off, and an invitation declined.
func (c *Collection) Remove(ctx context.Context, name string, cond Conditions) error {
	return c.change(ctx, Write, func(t *step, h *head) error { return c.remove(ctx, t, h, name, cond) })
}

func (c *Collection) remove(ctx context.Context, t *step, h *head, name string, cond Conditions) error {
	old, err := c.changeable(ctx, t, h, name, cond)
	if err != nil || old == nil {
		return cmp.Or(err, ErrNotFound)
	}
	return cmp.Or(t.erase(ctx, h, old), t.schedule(ctx, h, old, nil, cond))
}

// Move gives an object another name or collection of the same Home, and tells nobody. Between owners it arrives before
// it leaves. It is ErrExists if the name is taken and replace is not set.
func (c *Collection) Move(
	ctx context.Context, name string, cond Conditions, to *Collection, newName string, replace bool,
) (created bool, err error) {
	if !c.Writable() || !to.Writable() || to.Kind != c.Kind || to.ID == c.ID && newName == name {
		return false, ErrDenied
	}
	together := c.Owner.ID == to.Owner.ID
	var moved *entry
	arrive := func(t *step) (err error) {
		created, err = to.arrive(ctx, t, moved, newName, replace)
		return err
	}
	err = c.change(ctx, Write, func(t *step, h *head) (err error) {
		switch moved, err = c.changeable(ctx, t, h, name, cond); {
		case err != nil || moved == nil:
			return cmp.Or(err, ErrNotFound)
		case moved.ScheduleTag != "" && c.Room+to.Room != "", !together && len(moved.Attachments) > 0:
			return ErrDenied
		case together:
			return cmp.Or(t.erase(ctx, h, moved), arrive(t))
		case moved.Organizer != "" && moved.Organizer != t.by:
			return ErrDenied // nobody takes along the right to invite in another's name
		}
		return nil
	})
	if err != nil || together {
		return created, err
	}
	if err := c.home.change(ctx, to.Owner, arrive); err != nil {
		return false, err
	}
	return created, c.change(ctx, Write, func(t *step, h *head) error {
		old, err := c.changeable(ctx, t, h, name, Conditions{IfMatch: []string{moved.ETag}})
		if err != nil {
			return err
		}
		return t.erase(ctx, h, old)
	})
}

func (c *Collection) arrive(ctx context.Context, t *step, e *entry, name string, replace bool) (bool, error) {
	h, err := c.permit(t, Write)
	if err != nil {
		return false, err
	}
	old, err := c.changeable(ctx, t, h, name, Conditions{})
	if err != nil || old != nil && !replace {
		return false, cmp.Or(err, ErrExists)
	}
	d, err := newDraft(h, name, e.data)
	if err == nil && old != nil && (old.UID != d.UID || h.Room != "") {
		err = c.remove(ctx, t, h, name, Conditions{})
	} else if err == nil && old != nil {
		err = t.erase(ctx, h, old)
	}
	if err != nil {
		return false, err
	}
	if err := t.markStray(ctx, h, nil, d, Conditions{}); err != nil {
		return false, err
	}
	d.Organizer, d.ScheduleTag = e.Organizer, e.ScheduleTag
	return old == nil, t.write(ctx, h, nil, d)
}
