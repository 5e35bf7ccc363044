package calendar

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/calendar"
	"grange/internal/console/shell"
)

// calendarRoutes name an instance of an event by "at", in Unix seconds.
var calendarRoutes = append(collectionRoutes("/calendar"),
	shell.Page("/calendar", ownCollections, inHome(showCalendar)),
	shell.Form("/calendar", "move", ownCollections, inEvent(moveEvent)),
	shell.Form("/calendar/all", "link", ownCollections, inHome(createCalendarLink)),
	shell.Form("/calendar/all", "revoke", ownCollections, inHome(revokeCalendarLink)),
	shell.Page("/calendar/event", ownCollections, inEvent(showEvent)),
	shell.Form("/calendar/event", "answer", ownCollections, inEvent(answerEvent)),
	shell.Form("/calendar/event", "delete", ownCollections, inEvent(deleteEvent)),
	shell.Page("/calendar/edit", ownCollections, inEvent(showEventForm)),
	shell.Form("/calendar/edit", "", ownCollections, inEvent(saveEvent)),
)

const (
	clockLayout = "15:04"
	listDays    = 60
	// cellMax is how many events a day shows in a month, and dayMax in a week or a list.
	cellMax = 5
	dayMax  = 100
)

// dayOf reads a date; zero: it is none.
func (s *shelf) dayOf(text string) time.Time {
	noon, err := time.ParseInLocation(time.DateOnly+" 15", text+" 12", s.Zone)
	if err != nil {
		return time.Time{}
	}
	return calendar.Midnight(noon)
}

type calendarPage struct {
	*shelf
	View, Only, Heading    string
	Day, Earlier, Later    time.Time
	Days                   []*calendarDay
	Unanswered             []calendar.Occurrence
	Cut, HasEvents, IsList bool
}

type calendarDay struct {
	time.Time
	Today, Aside bool
	Slots        []slot
	More         int
}

// slot is what a day has of an occurrence.
type slot struct {
	*calendar.Occurrence
	From, To int // minutes on the clock
	Begins   bool
}

// Whole tells whether it takes all the day.
func (s slot) Whole() bool { return s.AllDay || s.To-s.From == 24*60 }

// Movable tells whether she can drag it.
func (s slot) Movable() bool { return s.In.Writable() && s.Begins && !s.Task && s.Answer == "" }

func instanceParam(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return strconv.FormatInt(t.Unix(), 10)
}

// Link is the address of an occurrence.
func (p *calendarPage) Link(o *calendar.Occurrence) string {
	return p.URL("/event", "in", o.In.Name, "name", o.Name, "at", instanceParam(o.Instance))
}

// Show is the address of a view of a day.
func (p *calendarPage) Show(view string, day time.Time) string {
	return p.URL("", "view", view, "day", day.Format(time.DateOnly), "only", p.Only)
}

// layOut makes the days of the view. Weeks begin on Monday.
func (p *calendarPage) layOut(today time.Time) {
	monday := func(t time.Time) time.Time { return calendar.AddDays(t, -int(t.Weekday()+6)%7) }
	first, days := p.Day, listDays
	if p.View == "week" {
		first, days = monday(p.Day), 7
	}
	p.Earlier, p.Later = calendar.AddDays(first, -days), calendar.AddDays(first, days)
	p.Heading = p.language.Day(first) + " – " + p.language.Day(calendar.AddDays(first, days-1))
	if p.IsList = p.View == "list"; p.View != "week" && !p.IsList {
		month := time.Date(p.Day.Year(), p.Day.Month(), 1, 12, 0, 0, 0, p.Zone)
		p.View, p.Earlier, p.Later, first = "month", month.AddDate(0, -1, 0), month.AddDate(0, 1, 0), monday(month)
		p.Heading = fmt.Sprint(strings.Fields(p.language.Say("months"))[month.Month()-1], " ", month.Year())
		days = (calendar.DaysBetween(first, p.Later) + 6) / 7 * 7
	}
	for i := range days {
		t := calendar.AddDays(first, i)
		aside := p.View == "month" && t.Month() != p.Day.Month()
		p.Days = append(p.Days, &calendarDay{Time: t, Today: t.Equal(today), Aside: aside})
	}
}

func (p *calendarPage) place(o *calendar.Occurrence) {
	first, last := calendar.DaysBetween(p.Days[0].Time, o.Start), calendar.DaysBetween(p.Days[0].Time, o.End)
	for i := max(0, first); i <= min(max(first, last), len(p.Days)-1); i++ {
		s, day := slot{Occurrence: o, To: 24 * 60, Begins: i == first}, p.Days[i]
		if s.Begins {
			s.From = o.Start.Hour()*60 + o.Start.Minute()
		}
		if i >= last {
			s.To = o.End.Hour()*60 + o.End.Minute()
		}
		switch {
		case !s.Begins && !o.End.After(day.Time):
		case len(day.Slots) == dayMax || p.View == "month" && len(day.Slots) == cellMax:
			day.More++
		default:
			day.Slots, p.HasEvents = append(day.Slots, s), true
		}
	}
}

func showCalendar(c *request, s *shelf) error {
	today := calendar.Midnight(c.Now().In(s.Zone))
	p := &calendarPage{shelf: s, View: c.Param("view"), Day: cmp.Or(s.dayOf(c.Param("day")), today)}
	p.layOut(today)
	shown := s.All
	if only := s.named(c.Param("only")); only != nil {
		p.Only, shown = only.Name, []*calendar.Collection{only}
	}
	r := calendar.Range{From: p.Days[0].Time, To: calendar.AddDays(p.Days[0].Time, len(p.Days))}
	all, cut, err := calendar.Agenda(c.Ctx, r, shown...)
	if p.Cut = cut; err != nil {
		return err
	}
	for i := range all {
		p.place(&all[i])
	}
	if p.Unanswered, err = unanswered(c, s, today); err != nil {
		return err
	}
	return c.Show("calendar", p)
}

// unanswered are the next invitations that wait for her, each once.
func unanswered(c *request, s *shelf, today time.Time) ([]calendar.Occurrence, error) {
	own := slices.DeleteFunc(s.Writable(), func(one *calendar.Collection) bool { return one.Owner.ID != c.Person().ID })
	open, err := calendar.Unanswered(c.Ctx, calendar.Range{From: today, To: today.AddDate(1, 0, 0)}, own...)
	return open[:min(len(open), cellMax)], err
}
