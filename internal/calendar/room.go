package calendar

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"strings"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/identity/people"
	"grange/internal/store/db"
)

const (
	roomsMax     = 500
	bookingYears = 10
)

// room is where the calendar of a room or a thing is.
type room struct {
	Owner      string `json:"owner"`
	Collection string `json:"collection"`
}

var rooms = db.Setting[room]{Prefix: roomSetting} // by name

func (s *Service) roomByName(name string) (Owner, string, error) {
	if !isRoomName(name) {
		return Owner{}, "", ErrNotFound
	}
	r, _, err := setting[room](s.o.Catalog.View(), roomSetting+name)
	if err != nil {
		return Owner{}, "", err
	}
	o, err := s.owner(r.Owner)
	return o, r.Collection, err
}

func isRoomName(name string) bool {
	return name != "" && len(name) <= 40 && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// CreateRoom makes the calendar of a room, or of a thing to borrow, for herself or a group that she looks after. No two
// events in it ever overlap. Everybody books it by inviting NAME@rooms.invalid; the name has small letters, digits and
// "-", and stays taken while the calendar can be brought back.
func (h *Home) CreateRoom(ctx context.Context, owner, name string, p Properties) (*Collection, error) {
	if !isRoomName(name) {
		return nil, ErrInvalid
	}
	p.Components, p.Transparent = []string{"VEVENT"}, true
	c, err := h.create(ctx, owner, head{Kind: Calendar, Name: name, Properties: p, Room: name})
	if err != nil {
		return nil, err
	}
	if err := h.s.registerRoom(ctx, h.actor(), name, room{owner, c.ID}); err != nil {
		return nil, errors.Join(err, c.Delete(ctx))
	}
	return c, nil
}

// registerRoom makes a name lead to a room. The errors are ErrExists and ErrTooMany.
func (s *Service) registerRoom(ctx context.Context, by people.Actor, name string, r room) error {
	return s.o.People.Amend(ctx, by, func(a *people.Amendment) error {
		names, err := settingNames(a.View, roomSetting)
		if err != nil || len(names) >= roomsMax {
			return cmp.Or(err, ErrTooMany)
		}
		before, revision, err := setting[room](a.View, roomSetting+name)
		if err != nil {
			return err
		}
		if exists, err := s.exists(ctx, before.Owner, before.Collection); exists || err != nil {
			return cmp.Or(err, ErrExists)
		}
		a.Set(roomSetting+name, db.Encode(&r), revision)
		return nil
	})
}

// exists tells whether a collection is there now, or can be brought back.
func (s *Service) exists(ctx context.Context, ownerID, collection string) (bool, error) {
	o, err := s.owner(ownerID)
	if err != nil || !s.o.Store.HasServiceBucket(bucketName(o.account)) {
		return err == nil, unlessMissing(err) // a bucket may be on its way from a backup
	}
	a, err := s.load(ctx, s.o.Store, o, nil, &parseShare{service: s}) // no entry is read
	return err == nil && a.byID(collection) != nil && !a.byID(collection).Purged, err
}

// Rooms lists those that can be booked, by name.
func (h *Home) Rooms(ctx context.Context) (all []Principal, err error) {
	names, err := settingNames(h.s.o.Catalog.View(), roomSetting)
	for _, name := range names {
		var a *account
		o, collection, err := h.s.roomByName(name)
		if err == nil {
			a, err = h.account(ctx, o)
		}
		if unlessMissing(err) != nil {
			return nil, err
		}
		if err == nil && o.active() && a.byID(collection).live() {
			label := cmp.Or(a.byID(collection).Properties.DisplayName, name)
			all = append(all, Principal{name, label, "ROOM", []string{name + roomsDomain}})
		}
	}
	return all, err
}

// booked is the times that an event takes of a room, whatever it says of being transparent.
func booked(o *ical.Object, r Range, zone *time.Location) ([]ical.Instance, error) {
	all, err := o.Instances(r.From, r.To, zone)
	return slices.DeleteFunc(all, func(in ical.Instance) bool {
		return isCancelled(in.Part) || !in.End.After(in.Start)
	}), err
}

// clashes finds the parts of an event for which a room is not free. The booking that has the name does not count.
func (t *step) clashes(ctx context.Context, h *head, name string, o *ical.Object) (map[*ical.Component]bool, error) {
	zone, found := h.Properties.Location(), map[*ical.Component]bool{}
	wanted, err := booked(o, Range{}, zone)
	if err != nil {
		return nil, ErrEndless
	}
	if len(wanted) == 0 {
		return found, nil
	}
	last := slices.MaxFunc(wanted, func(a, b ical.Instance) int { return a.End.Compare(b.End) })
	whole := Range{wanted[0].Start, last.End}
	if whole.To.After(whole.From.AddDate(bookingYears, 0, 0)) {
		return nil, ErrEndless
	}
	err = t.eachTiming(ctx, h, whole, func(other string, o *ical.Object) error {
		if other == name {
			return nil
		}
		taken, err := bookedPeriods(o, whole, zone)
		for _, in := range wanted {
			i := sort.Search(len(taken), func(i int) bool { return taken[i].End.After(in.Start) })
			if i < len(taken) && taken[i].Start.Before(in.End) {
				found[in.Part] = true
			}
		}
		return err
	})
	return found, err
}

func bookedPeriods(o *ical.Object, r Range, zone *time.Location) (taken []ical.Period, err error) {
	all, err := booked(o, r, zone)
	for _, in := range all {
		taken = append(taken, ical.Period{Start: in.Start, End: in.End, Type: "BUSY"})
	}
	return ical.MergePeriods(taken), err
}

func (t *step) checkFree(ctx context.Context, h *head, d *draft) error {
	found, err := t.clashes(ctx, h, d.name, d.event)
	if err == nil && len(found) > 0 {
		return ErrBooked
	}
	return err
}

// book carries out a message to a room, and answers it. A series is taken or declined as a whole, and each of its
// exceptions by itself. The room's calendar learns who and when, and not what for.
func (t *step) book(ctx context.Context, h *head, m *message) error {
	name := hashed(m.event.UID, m.From) + ".ics" // so nobody touches the booking of another
	var old *entry
	var err error
	if h.live() {
		if old, err = t.entry(ctx, h, name); err != nil {
			return err
		}
	}
	taken := false
	if m.Method == request {
		if taken, err = t.tryBooking(ctx, h, old, name, m); err != nil {
			return err
		}
	}
	if old != nil && !taken {
		return t.erase(ctx, h, old)
	}
	return nil
}

func (t *step) tryBooking(ctx context.Context, h *head, old *entry, name string, m *message) (taken bool, err error) {
	booking := &ical.Object{Calendar: timesOnly(m.event), UID: m.event.UID, Kind: m.event.Kind}
	organizer := ical.Prop{Name: "ORGANIZER", Value: organizerOf(m.event).Value}
	reader := &people.Person{Groups: []string{t.owner.ID}} // any member of the room's group
	var clashing map[*ical.Component]bool
	if err = ErrNotFound; h.live() && t.owner.active() {
		clashing, err = t.clashes(ctx, h, name, booking)
	}
	answer := func(failed bool) {
		taken = false
		for _, part := range booking.Parts() {
			status := Accepted
			if failed || clashing[part] {
				status = Declined
				ical.SetValue(part, "STATUS", "CANCELLED")
			}
			taken = taken || !isCancelled(part)
			ical.SetText(part, "UID", m.event.UID)
			ical.SetText(part, "SUMMARY", t.s.called(m.From, reader))
			part.Props.Set(&organizer)
			part.Props.Set(&ical.Prop{Name: "ATTENDEE", Value: "mailto:" + m.To, Params: ical.Params{partStat: {status}}})
		}
	}
	if answer(err != nil); taken {
		var d *draft
		if d, err = newDraft(h, name, ical.Encode(booking.Calendar)); err == nil {
			err = t.write(ctx, h, old, d)
		}
		answer(err != nil)
	}
	if err != nil && !isRefusal(err) {
		return false, err
	}
	t.post(outgoing{Method: reply, From: "mailto:" + m.To, To: []string{Address(organizer.Value)}}, booking.Calendar)
	return taken, nil
}

// dropRooms keeps an event that comes without scheduling from saying that it has a room.
func (d *draft) dropRooms() {
	if organizerOf(d.event) == nil {
		return
	}
	found := false
	for _, part := range d.event.Parts() {
		dropProps(part, "ATTENDEE", func(p ical.Prop) bool {
			isRoom := strings.HasSuffix(Address(p.Value), roomsDomain)
			found = found || isRoom
			return isRoom
		})
	}
	if found {
		d.data = ical.Encode(d.event.Calendar)
	}
}
