package calendar

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"grange/internal/calendar/ical"
	"grange/internal/identity/people"
)

// Invitee is a guest of an event, as a form needs her.
type Invitee struct {
	// Address is as in Details.Guests, and Name what the event calls her.
	Address, Name string
	// Member is nil for a room, an outsider, and somebody who is no longer active.
	Member *people.Person
	// Outside says that she is known by her mail address alone.
	Outside bool
}

// Invitees describes the guests as they were read.
func (e *Event) Invitees() (all []Invitee) {
	for _, line := range e.Part.Props["ATTENDEE"] {
		one := Invitee{Address: Address(line.Value), Name: line.Params.Get("CN")}
		if !slices.Contains(e.was.Guests, one.Address) {
			continue
		}
		p := e.who.of(one.Address)
		alias := e.in.home.isAlias(p, one.Address)
		if p.isPerson() && p.owner.active() && !alias {
			one.Member = p.owner.person
		}
		one.Outside = alias || !p.inside() && isMailable(one.Address)
		all = append(all, one)
	}
	return all
}

// guestAddress completes a guest who is given by her login name.
func guestAddress(guest string) string {
	address := Address(guest)
	if !isAddress(address) {
		return address + peopleDomain
	}
	return address
}

// matchGuests names each guest who was invited before by the address that she had, so that she keeps her answer.
func (e *Event) matchGuests() {
	known := map[string]string{}
	for _, address := range e.was.Guests {
		known[e.who.of(address).id] = address
	}
	e.Guests = slices.Clone(e.Guests)
	for i, guest := range e.Guests {
		if !slices.Contains(e.was.Guests, guest) {
			e.Guests[i] = cmp.Or(known[e.who.of(guestAddress(guest)).id], guest)
		}
	}
}

// GuestTimes is what a member may know of another's time. It has no titles.
type GuestTimes struct {
	Busy []ical.Period
	// Complete says that the guest is free at all other times. It is false for an outsider, for somebody who shows the
	// times of no calendar, and while sealed invitations or migrated events wait for her key.
	Complete bool
}

// GuestTimes tells when each guest, given by name or address, is busy with other events than this one.
func (e *Event) GuestTimes(ctx context.Context, guests []string, r Range) ([]GuestTimes, error) {
	home := e.in.home
	var buckets []string
	for _, guest := range guests {
		if p := e.who.of(guestAddress(guest)); p.inside() {
			buckets = append(buckets, bucketName(p.owner.account))
		}
	}
	home.s.o.Store.Prefetch(ctx, buckets...)
	all := make([]GuestTimes, len(guests))
	for i, guest := range guests {
		p := e.who.of(guestAddress(guest))
		if !p.inside() || !p.owner.active() {
			continue
		}
		times, err := home.timesOf(ctx, p, r, e.whole.UID)
		if errors.Is(err, ical.ErrTooManyInstances) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all[i] = times
	}
	return all, e.who.err
}
