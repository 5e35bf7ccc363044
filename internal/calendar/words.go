package calendar

import (
	"strings"
	"time"

	"grange/internal/lib/phrase"
)

// Words tell times in a language, each in the zone that it has.
type Words struct{ Language phrase.Language }

// Weekday is short.
func (w Words) Weekday(t time.Time) string {
	return strings.Fields(say(w.Language, phrase.New("weekdays")))[t.Weekday()]
}

// Date is a day with its weekday.
func (w Words) Date(t time.Time) string {
	return w.Weekday(t) + " " + w.Language.Day(time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC))
}

// When says from when to when something is.
func (w Words) When(start, end time.Time, allDay bool) string {
	switch days := DaysBetween(start, end); {
	case start.IsZero():
		return ""
	case allDay && days <= 1:
		return w.Date(start)
	case allDay:
		return w.Date(start) + " – " + w.Date(AddDays(end, -1))
	case !end.After(start):
		return w.Date(start) + start.Format(", 15:04")
	case days == 0:
		return w.Date(start) + start.Format(", 15:04–") + end.Format("15:04")
	}
	return w.Date(start) + start.Format(", 15:04 – ") + w.Date(end) + end.Format(", 15:04")
}
