package calendar

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/ical"
	"grange/internal/console/shell"
)

type eventPage struct {
	*shelf
	*calendar.Event
	At    string
	IsNew bool
	Rooms []calendar.Principal
	// Known are those whom she can invite, and Form is what stands in the fields.
	Known []calendar.Principal
	Form  url.Values
}

// inEvent opens the event that is named, or else begins one.
func inEvent(handle func(*request, *eventPage) error) func(*request) error {
	return inHome(func(c *request, s *shelf) (err error) {
		p := &eventPage{shelf: s, At: c.Param("at"), IsNew: c.Param("name") == ""}
		if p.IsNew && c.HTTP.URL.Path == "/calendar/edit" {
			err = p.begin(c)
		} else {
			err = p.open(c)
		}
		if err == nil {
			p.Rooms, err = s.home.Rooms(c.Ctx)
		}
		if err != nil {
			return err
		}
		return handle(c, p)
	})
}

// chooseTarget finds the collection for something new.
func (s *shelf) chooseTarget(c *request) error {
	writable := s.Writable()
	if len(writable) == 0 {
		return shell.FormError("cal.nowhere")
	}
	if s.In = cmp.Or(s.named(c.Field("into")), s.In); !slices.Contains(writable, s.In) {
		s.In = writable[0]
	}
	return nil
}

func (p *eventPage) begin(c *request) error {
	if err := p.chooseTarget(c); err != nil {
		return err
	}
	p.Event = p.In.NewEvent(c.Ctx, cmp.Or(c.Field("uid"), calendar.NewID()), p.Zone) // a form sent twice makes one
	day := cmp.Or(p.dayOf(c.Param("day")), c.Now().In(p.Zone))
	p.Start = p.timeOf(day.Format(time.DateOnly), cmp.Or(c.Param("time"), "18:00"))
	p.End = p.Start.Add(time.Hour)
	return nil
}

func (p *eventPage) open(c *request) error {
	if p.In == nil {
		return calendar.ErrNotFound
	}
	o, err := p.In.Get(c.Ctx, c.Param("name"))
	if err != nil {
		return err
	}
	var instance time.Time
	if seconds, err := strconv.ParseInt(p.At, 10, 39); err == nil {
		instance = time.Unix(seconds, 0)
	}
	p.Event, err = p.In.Event(c.Ctx, o, instance, p.Zone)
	return err
}

// timeOf reads a date and a time of the day; zero: they are none.
func (s *shelf) timeOf(day, clock string) time.Time {
	t, _ := time.ParseInLocation(time.DateOnly+clockLayout, day+clock, s.Zone)
	return t
}

// Link is the address of a page about the instance at, or with "" about the whole.
func (p *eventPage) Link(page, at string, more ...any) string {
	if p.IsNew {
		return p.URL(page)
	}
	return p.About(page, append(more, "name", p.Name, "at", at)...)
}

// Month is the address of the calendar around it.
func (p *eventPage) Month() string { return p.URL("", "day", p.Start.Format(time.DateOnly)) }

// Editable tells whether the form is for it.
func (p *eventPage) Editable() bool {
	return p.In.Writable() && p.Answer == "" && p.Part.Name == "VEVENT"
}

// Value is that of a property.
func (p *eventPage) Value(name string) string { return ical.Value(p.Part, name) }

// Files are the attachments that can be fetched.
func (p *eventPage) Files() []ical.Prop {
	return slices.DeleteFunc(slices.Clone(p.Part.Props["ATTACH"]), func(a ical.Prop) bool {
		return !strings.HasPrefix(a.Value, "http")
	})
}

type guestLine struct {
	Label, Address, Says string
	Trouble              bool
}

// Company is the organizer, and all who are invited.
func (p *eventPage) Company() (all []guestLine) {
	say := p.language.Say
	for _, line := range slices.Concat(p.Part.Props["ORGANIZER"], p.Part.Props["ATTENDEE"]) {
		g := guestLine{Address: calendar.Address(line.Value), Says: say("event.open")}
		g.Label = cmp.Or(line.Params.Get("CN"), g.Address)
		room := slices.IndexFunc(p.Rooms, func(r calendar.Principal) bool { return r.Addresses[0] == g.Address })
		if room >= 0 {
			g.Label = p.Rooms[room].Label
		}
		switch status := calendar.StatusOf(&line); {
		case calendar.Unreached(&line):
			g.Says, g.Trouble = say("event.unreached"), true
		case line.Name == "ORGANIZER":
			g.Says = say("event.organizes")
		case !slices.Contains(p.Guests, g.Address):
			continue
		case room >= 0 && status == calendar.Declined:
			g.Says, g.Trouble = say("event.room.declined"), true
		case room >= 0 && status == calendar.Accepted:
			g.Says = say("event.room.accepted")
		case status == calendar.Accepted:
			g.Says = say("event.accepted")
		case status == calendar.Tentative:
			g.Says = say("event.tentative")
		case status == calendar.Declined:
			g.Says = say("event.declined")
		}
		if g.Label == g.Address || strings.HasSuffix(g.Address, ".invalid") {
			g.Address = ""
		}
		all = append(all, g)
	}
	return all
}

// Repeats are the rules to choose from, each with its words.
func (p *eventPage) Repeats() (all [][2]string) {
	for i, words := range strings.Split(p.language.Say("event.repeats"), ", ") {
		all = append(all, [2]string{calendar.Repeats[i], words})
	}
	if p.Repeat == calendar.OtherRule {
		all = append(all, [2]string{p.Repeat, p.language.Say("event.repeat.other")})
	}
	return all
}

// Books tells whether the form asks for a room.
func (p *eventPage) Books(r calendar.Principal) bool {
	return slices.Contains(p.Form["room"], r.Addresses[0])
}

func showEvent(c *request, p *eventPage) error { return c.Show("event", p) }

func showEventForm(c *request, p *eventPage) (err error) {
	if p.Known, err = p.home.Principals(c.Ctx); err != nil {
		return err
	}
	if p.Form = c.HTTP.PostForm; len(p.Form) == 0 {
		p.Form = p.asForm()
	}
	return c.Show("event-edit", p)
}

func (p *eventPage) asForm() url.Values {
	f := url.Values{
		"uid": {p.Value("UID")}, "title": {p.Title}, "location": {p.Location}, "description": {p.Description},
		"day": {p.Start.Format(time.DateOnly)}, "time": {p.Start.Format(clockLayout)}, "repeat": {p.Repeat},
		"end-day": {p.End.Format(time.DateOnly)}, "end-time": {p.End.Format(clockLayout)}, "into": {p.In.Name},
	}
	if p.AllDay {
		f.Set("all-day", "on")
		f.Set("end-day", calendar.AddDays(p.Start, max(0, calendar.DaysBetween(p.Start, p.End)-1)).Format(time.DateOnly))
	}
	if p.Private {
		f.Set("private", "on")
	}
	if !p.Until.IsZero() {
		f.Set("until", p.Until.Format(time.DateOnly))
	}
	var people []string
	for _, address := range p.Guests {
		if slices.ContainsFunc(p.Rooms, func(r calendar.Principal) bool { return r.Addresses[0] == address }) {
			f.Add("room", address)
		} else {
			people = append(people, address)
		}
	}
	f.Set("guests", strings.Join(people, ", "))
	return f
}

func saveEvent(c *request, p *eventPage) error {
	guests := strings.Fields(strings.NewReplacer(",", " ", ";", " ").Replace(c.Field("guests")))
	p.ETag, p.Details = c.Field("etag"), calendar.Details{
		Title: c.Field("title"), Location: c.Field("location"),
		Description: strings.ReplaceAll(c.Field("description"), "\r", ""),
		Start:       p.timeOf(c.Field("day"), c.Field("time")), End: p.timeOf(c.Field("end-day"), c.Field("end-time")),
		AllDay: c.Field("all-day") != "", Private: c.Field("private") != "", Repeat: c.Field("repeat"),
		Guests: append(guests, c.HTTP.PostForm["room"]...),
	}
	if p.AllDay {
		p.Start, p.End = p.dayOf(c.Field("day")), calendar.AddDays(p.dayOf(c.Field("end-day")), 1)
	}
	if p.Repeat != "" {
		p.Until = p.dayOf(c.Field("until"))
	}
	switch {
	case p.Start.IsZero() || p.End.Before(p.Start) || p.AllDay && p.End.Equal(p.Start):
		return shell.FormError("event.backwards")
	case c.Field("room") != "" && p.Repeat != "" && p.Repeat != calendar.OtherRule && p.Until.IsZero():
		return calendar.ErrEndless
	}
	err := p.Save(c.Ctx)
	if p.IsNew && errors.Is(err, calendar.ErrPrecondition) {
		err = nil // the form was sent twice
	}
	if to := p.named(c.Field("into")); err == nil && to != nil && to != p.In {
		_, err = p.In.Move(c.Ctx, p.Name, calendar.Conditions{}, to, p.Name, false)
		p.In = to
	}
	return p.afterChange(c, p.Month(), err)
}

// afterChange leads to the event itself if it has guests: she must see it when a room is not free.
func (p *eventPage) afterChange(c *request, otherwise string, err error) error {
	if p.IsNew = false; len(p.Guests) > 0 {
		return c.Saved(p.Link("/event", p.At), err)
	}
	return c.Saved(otherwise, err)
}

func moveEvent(c *request, p *eventPage) error {
	start := p.timeOf(c.Field("day"), cmp.Or(c.Field("time"), p.Start.Format(clockLayout)))
	end := start.Add(p.End.Sub(p.Start))
	if p.AllDay {
		start = p.dayOf(c.Field("day"))
		end = calendar.AddDays(start, calendar.DaysBetween(p.Start, p.End))
	}
	if start.IsZero() {
		return shell.ErrForm
	}
	p.ETag, p.Start, p.End = c.Field("etag"), start, end
	back := p.URL("", "view", c.Param("view"), "day", c.Param("day"), "only", c.Param("only"))
	return p.afterChange(c, back, p.Save(c.Ctx))
}

func answerEvent(c *request, p *eventPage) error {
	p.ETag = c.Field("etag") // she answers what she has seen
	return c.Saved(p.Link("/event", p.At), p.Reply(c.Ctx, c.Field("answer")))
}

func deleteEvent(c *request, p *eventPage) error {
	if err := p.Delete(c.Ctx); err != nil {
		return err
	}
	return c.Done("entry-deleted", p.Month())
}
