package calendar

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

// Event is an event, or one instance of it, for those who have a form and not iCalendar. All that it does not name
// stays as it is.
type Event struct {
	Name string
	// ETag is the condition of a change.
	ETag string
	Details
	// Part is what it is made of, to be read.
	Part   *ical.Component
	Recurs bool
	// Answer is that of the calendar's owner, if somebody else has invited her.
	Answer string

	in       *Collection
	whole    *ical.Object
	was      Details
	instance time.Time
	zone     *time.Location
	who      *parties
}

// Details are what can be changed in an Event.
type Details struct {
	Title, Location, Description string
	Start, End                   time.Time // End is exclusive
	AllDay, Private              bool
	// Repeat is one of Repeats, OtherRule, or empty. Until is the last day; zero: there is none.
	Repeat string
	Until  time.Time
	// Guests are the addresses of people and rooms, without the organizer.
	Guests []string
	// Reminders are the alarms that a form can show. Other alarms are kept.
	Reminders []Reminder
	// TitleInReminders lets the server keep the title of an event in a sealed calendar, to name it in reminders.
	TitleInReminders bool
}

// Repeats are the simple rules, after "FREQ=".
var Repeats = []string{"DAILY", "WEEKLY", "WEEKLY;INTERVAL=2", "MONTHLY", "YEARLY"}

// OtherRule stands for any other.
const OtherRule = "OTHER"

// NewEvent begins one in a zone.
func (c *Collection) NewEvent(ctx context.Context, uid string, zone *time.Location) *Event {
	part, whole := ical.NewComponent("VEVENT"), &ical.Object{Calendar: ical.NewCalendar(), UID: uid, Kind: "VEVENT"}
	ical.SetText(part, "UID", uid)
	whole.Calendar.Children = append(whole.Calendar.Children, part)
	return &Event{Name: uid + ".ics", Part: part, in: c, whole: whole, zone: zone, who: c.home.s.parties(ctx)}
}

// Event reads an instance of an object, or with zero the whole, as somebody in a zone sees it.
func (c *Collection) Event(ctx context.Context, o *Object, instance time.Time, zone *time.Location) (*Event, error) {
	whole, err := ical.ParseObject(o.Data)
	if err != nil {
		return nil, err
	}
	e := &Event{
		Name: o.Name, ETag: o.ETag, in: c, whole: whole, instance: instance, zone: zone, who: c.home.s.parties(ctx),
		Part: cmp.Or(whole.Master(), whole.Parts()[0]),
	}
	e.Recurs = ical.Value(e.Part, "RRULE")+ical.Value(e.Part, "RDATE") != "" || len(whole.Parts()) > 1
	if !instance.IsZero() {
		if e.Part = whole.Override(instance, zone); e.Part == nil {
			return nil, ErrNotFound
		}
	}
	if hers := c.invited(e.who, e.Part); hers != nil {
		e.Answer = StatusOf(hers)
	}
	e.Details = e.read()
	e.was = e.Details
	return e, e.who.err
}

// UnknownZone is the name of a time zone in the event that is not known, or "". Its times may then be shown wrongly.
func (e *Event) UnknownZone() string { return e.whole.UnknownZone() }

func (e *Event) read() Details {
	p := e.Part
	d := Details{
		Title: ical.Text(p, "SUMMARY"), Location: ical.Text(p, "LOCATION"), Description: ical.Text(p, "DESCRIPTION"),
		Private: classOf(p) != public,
	}
	d.Reminders, d.TitleInReminders = remindersOf(p)
	alone, single := &ical.Object{Calendar: ical.NewCalendar(), UID: e.whole.UID, Kind: e.whole.Kind}, ical.Clone(p)
	for name := range strings.FieldsSeq("RRULE RDATE EXRULE EXDATE RECURRENCE-ID") {
		delete(single.Props, name)
	}
	ical.SetValue(alone.Calendar, ical.CalendarZone, ical.Value(e.whole.Calendar, ical.CalendarZone))
	alone.Calendar.Children = append(partsOf(e.whole.Calendar, "VTIMEZONE"), single)
	if in, _ := alone.Instances(time.Time{}, time.Time{}, e.zone); len(in) > 0 { // one is never too many
		d.Start, d.End, d.AllDay = in[0].Start.In(e.zone), in[0].End.In(e.zone), in[0].AllDay
	}
	weekday := "BYDAY=" + strings.ToUpper(timeOf(e.whole, p, "DTSTART").Weekday().String()[:2])
	rule := slices.DeleteFunc(strings.Split(ical.Value(p, "RRULE"), ";"), func(piece string) bool {
		value, ends := strings.CutPrefix(piece, "UNTIL=")
		if t, err := e.whole.Time(&ical.Prop{Value: value}, e.zone); ends && err == nil {
			d.Until = Midnight(t.In(e.zone))
		}
		return ends || piece == "INTERVAL=1" || strings.HasPrefix(piece, "WKST=") ||
			piece == weekday && strings.Contains(ical.Value(p, "RRULE"), "WEEKLY")
	})
	d.Repeat = strings.TrimPrefix(strings.Join(rule, ";"), "FREQ=")
	if d.Repeat != "" && !slices.Contains(Repeats, d.Repeat) {
		d.Repeat = OtherRule
	}
	for _, line := range p.Props["ATTENDEE"] {
		if !e.isOrganizer(line) {
			d.Guests = append(d.Guests, Address(line.Value))
		}
	}
	return d
}

func (e *Event) isOrganizer(attendee ical.Prop) bool {
	return e.who.of(attendee.Value).id == e.who.of(ical.Value(e.Part, "ORGANIZER")).id
}

// Midnight is when the day of a time begins, in its zone. Where the clocks leap at midnight, that is one o'clock.
func Midnight(t time.Time) time.Time {
	start := time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, t.Location())
	if start.Day() != t.Day() {
		return start.Add(time.Hour)
	}
	return start
}

// AddDays is when the day begins that comes so many after that of a time.
func AddDays(t time.Time, days int) time.Time {
	return Midnight(time.Date(t.Year(), t.Month(), t.Day()+days, 12, 0, 0, 0, t.Location()))
}

// DaysBetween counts by the calendar.
func DaysBetween(a, b time.Time) int {
	day := func(t time.Time) int64 { return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC).Unix() }
	return int((day(b) - day(a)) / (24 * 60 * 60))
}

// Save stores what was changed in the Details. A guest may be given by her name.
func (e *Event) Save(ctx context.Context) error {
	for name, text := range map[string]string{"SUMMARY": e.Title, "LOCATION": e.Location, "DESCRIPTION": e.Description} {
		if ical.Text(e.Part, name) != text {
			ical.SetText(e.Part, name, text)
		}
	}
	if e.Description != e.was.Description {
		delete(e.Part.Props, "X-ALT-DESC") // some programs would show that instead
	}
	for _, part := range e.whole.Parts() {
		if e.Private != e.was.Private {
			ical.SetValue(part, "CLASS", map[bool]string{true: "PRIVATE"}[e.Private])
		}
	}
	if err := cmp.Or(e.setTimes(), e.setGuests(), e.setReminders(), e.who.err); err != nil {
		return err
	}
	ical.SetValue(e.Part, "DTSTAMP", e.in.home.s.o.Now().UTC().Format(ical.UTCLayout))
	ical.AddZones(e.whole.Calendar)
	return e.store(ctx)
}

func (e *Event) store(ctx context.Context) error {
	cond := Conditions{IfMatch: []string{e.ETag}}
	if e.ETag == "" {
		cond = Conditions{IfNoneMatch: []string{"*"}}
	}
	_, err := e.in.Put(ctx, e.Name, ical.Encode(e.whole.Calendar), cond)
	return err
}

func (e *Event) setTimes() error {
	moved := !e.Start.Equal(e.was.Start) || e.AllDay != e.was.AllDay
	if e.whole.Kind != "VEVENT" || e.End.Before(e.Start) || !e.Until.IsZero() && e.Until.Before(Midnight(e.Start)) {
		return ErrInvalid
	}
	zone := e.zone
	if p := e.Part.Props.Get("DTSTART"); p != nil && !e.AllDay && !e.was.AllDay { // a series keeps its own summer time
		if own, err := ical.Zone(cmp.Or(p.Params.Get("TZID"), "-")); err == nil {
			zone = own
		} else if strings.HasSuffix(p.Value, "Z") && e.was.Repeat != "" {
			zone = time.UTC
		}
	}
	if moved || !e.End.Equal(e.was.End) || e.was.Repeat == "" && e.Repeat != "" {
		e.place(e.Part, e.Start.In(zone))
	}
	if e.Part != e.whole.Master() {
		return nil
	}
	if e.Repeat == OtherRule && DaysBetween(e.was.Start.In(zone), e.Start.In(zone)) != 0 {
		return ErrRule
	}
	if moved {
		e.moveExceptions(zone)
	}
	if e.Repeat == OtherRule || !moved && e.Repeat == e.was.Repeat && e.Until.Equal(e.was.Until) {
		return nil
	}
	return e.setRule()
}

// place has a part begin at a time, and last as long as the event.
func (e *Event) place(part *ical.Component, start time.Time) {
	end := start.Add(e.End.Sub(e.Start))
	if e.AllDay {
		end = AddDays(start, DaysBetween(e.Start, e.End))
	}
	part.Props.Set(ical.TimeProp("DTSTART", start, e.AllDay))
	part.Props.Set(ical.TimeProp("DTEND", end, e.AllDay))
	delete(part.Props, "DURATION")
}

func (e *Event) setRule() error {
	rule := "FREQ=" + e.Repeat
	switch {
	case e.Repeat == "":
		if rule = ""; e.was.Repeat != "" {
			delete(e.Part.Props, "EXDATE")
			dropParts(e.whole, func(part *ical.Component) bool { return part != e.Part })
		}
	case !slices.Contains(Repeats, e.Repeat):
		return ErrInvalid
	case !e.Until.IsZero() && e.AllDay:
		rule += ";UNTIL=" + e.Until.Format("20060102")
	case !e.Until.IsZero():
		rule += ";UNTIL=" + AddDays(e.Until, 1).Add(-time.Second).UTC().Format(ical.UTCLayout)
	}
	ical.SetValue(e.Part, "RRULE", rule)
	return nil
}

// moveExceptions has those of a series mean the same instances after it was moved. Else deleted ones would come back,
// and changed ones be there twice.
func (e *Event) moveExceptions(zone *time.Location) {
	start := e.Start.In(zone)
	days := DaysBetween(e.was.Start.In(zone), start)
	for _, part := range e.whole.Parts() {
		regular := part != e.Part && instanceOf(e.whole, part).Equal(timeOf(e.whole, part, "DTSTART"))
		for _, name := range []string{"EXDATE", "RECURRENCE-ID"} {
			before := part.Props[name]
			delete(part.Props, name)
			for _, p := range before {
				for value := range strings.SplitSeq(p.Value, ",") {
					t, _ := e.whole.Time(&ical.Prop{Params: p.Params, Value: value}, zone) // the object was checked
					t = t.In(zone)
					t = time.Date(t.Year(), t.Month(), t.Day()+days, start.Hour(), start.Minute(), start.Second(), 0, zone)
					now := ical.TimeProp(name, t, e.AllDay)
					setParam(now, "RANGE", p.Params.Get("RANGE"))
					if part.Props.Add(now); regular {
						e.place(part, t)
					}
				}
			}
		}
	}
}

// UnknownGuest returns the error for a guest that is neither somebody's name nor an address.
func UnknownGuest(guest string) error {
	return &phrase.Error{Phrase: phrase.New("cal.nobody", guest), Detail: "calendar: there is no such guest"}
}

// lineFor makes an ATTENDEE of a name or an address.
func (e *Event) lineFor(guest string) (*ical.Prop, error) {
	address := guestAddress(guest)
	line := &ical.Prop{Name: "ATTENDEE", Params: ical.Params{partStat: {NeedsAction}, "RSVP": {"TRUE"}}}
	switch p := e.who.of(address); {
	case e.in.home.isAlias(p, address): // it reaches her, and does not tell whose it is
	case p.isPerson():
		setParam(line, "CN", strings.ReplaceAll(e.in.home.labelOf(p.owner), `"`, "'"))
		shown, err := e.in.home.s.addressesOf(&people.Person{ID: p.id, Name: p.owner.Name})
		if err != nil {
			return nil, err
		}
		address = shown[0]
	case p.inside():
		setParam(line, "CUTYPE", "ROOM")
	case !isMailable(address):
		return nil, cmp.Or(e.who.err, UnknownGuest(guest))
	}
	line.Value = "mailto:" + address
	return line, nil
}

// chosen are the parts that a change of guests or an answer is for.
func (e *Event) chosen() []*ical.Component {
	if e.instance.IsZero() {
		return e.whole.Parts()
	}
	return []*ical.Component{e.Part}
}

func (e *Event) setGuests() error {
	e.matchGuests()
	added := slices.DeleteFunc(slices.Clone(e.Guests), func(g string) bool { return slices.Contains(e.was.Guests, g) })
	if len(added) > ical.AttendeesMax {
		return ical.ErrTooManyAttendees
	}
	for _, part := range e.chosen() {
		dropProps(part, "ATTENDEE", func(p ical.Prop) bool {
			return slices.Contains(e.was.Guests, Address(p.Value)) && !slices.Contains(e.Guests, Address(p.Value))
		})
	}
	if len(added) > 0 && organizerOf(e.whole) == nil {
		self, err := e.lineFor(e.in.home.Person.Name)
		if err != nil {
			return err
		}
		for _, part := range e.whole.Parts() {
			name := self.Params["CN"]
			part.Props.Set(&ical.Prop{Name: "ORGANIZER", Value: self.Value, Params: ical.Params{"CN": name}})
			part.Props.Add(&ical.Prop{Name: self.Name, Value: self.Value, Params: ical.Params{"CN": name, partStat: {Accepted}}})
		}
	}
	for _, guest := range added {
		line, err := e.lineFor(guest)
		if err != nil {
			return err
		}
		for _, part := range e.chosen() {
			if e.who.attendee(part, e.who.of(line.Value).id) == nil {
				part.Props.Add(line)
			}
		}
	}
	return nil
}

// Reply answers the invitation with Accepted, Tentative or Declined.
func (e *Event) Reply(ctx context.Context, status string) error {
	if e.Answer == "" || status != Accepted && status != Tentative && status != Declined {
		return ErrInvalid
	}
	for _, part := range e.chosen() {
		setStatus(cmp.Or(e.in.invited(e.who, part), &ical.Prop{}), status)
	}
	return e.store(ctx)
}

// Delete deletes the instance, or the whole.
func (e *Event) Delete(ctx context.Context) error {
	if !e.instance.IsZero() {
		if e.whole.Exclude(e.instance, e.zone); len(e.whole.Parts()) > 0 {
			return e.store(ctx)
		}
	}
	return e.in.Remove(ctx, e.Name, Conditions{IfMatch: []string{e.ETag}})
}

// Differing finds an exception of a series that is new, or other than before; zero: there is none, or the whole has
// moved.
func Differing(before, after *Object, zone *time.Location) time.Time {
	was, err := ical.ParseObject(before.Data)
	is, failure := ical.ParseObject(after.Data)
	if err != nil || failure != nil || was.Master() == nil || is.Master() == nil ||
		whenOf(was, was.Master()) != whenOf(is, is.Master()) {
		return time.Time{}
	}
	earlier := counterpartsIn(was)
	for _, part := range is.Parts() {
		if old := earlier(instanceOf(is, part)); old != nil && part != is.Master() && gistOf(was, old) != gistOf(is, part) {
			instance, _ := is.Time(cmp.Or(part.Props.Get("RECURRENCE-ID"), &ical.Prop{}), zone) // else the whole
			return instance
		}
	}
	return time.Time{}
}
