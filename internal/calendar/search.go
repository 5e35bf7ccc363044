package calendar

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"grange/internal/calendar/ical"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

// Limits of a search.
const (
	maxSearchResults = 100 // of upcoming events, and of past ones
	maxSearchWords   = 10
)

// SearchResult has each matching event once.
type SearchResult struct {
	// Upcoming are by their next date, the nearest first. Past are by their last date, the latest first.
	Upcoming, Past []Occurrence
	// Truncated says that there are more, or that not all events were searched.
	Truncated bool
}

// Search finds the events that have all the words in their title, place, notes or guests, whatever their case and
// accents. Times are in the zone of now. It computes for agendaTime at most.
func Search(ctx context.Context, text string, now time.Time, calendars ...*Collection) (*SearchResult, error) {
	result := &SearchResult{}
	words := strings.Fields(phrase.FoldForSearch(text))
	if len(words) == 0 {
		return result, nil
	}
	words = words[:min(len(words), maxSearchWords)]
	var busy time.Duration
	for _, c := range calendars {
		who := c.home.s.parties(ctx)
		err := c.Each(ctx, Range{}, func(o *Object) error {
			if busy > agendaTime {
				result.Truncated = true
				return db.StopScan
			}
			defer func(began time.Time) { busy += time.Since(began) }(time.Now())
			event, err := ical.ParseObject(o.Data)
			if err != nil || o.IsBusyOnly() || event.Kind != "VEVENT" && event.Kind != "VTODO" {
				return err
			}
			matching := map[*ical.Component]bool{}
			for _, part := range event.Parts() {
				if hasAllWords(part, words) {
					matching[part] = true
				}
			}
			if in, ok := nearestInstance(event, matching, now); ok {
				result.add(c.occurrence(who, o, in.Part).at(in, now.Location()), now)
			}
			return who.err
		})
		if err != nil {
			return nil, err
		}
	}
	result.trim()
	return result, nil
}

func hasAllWords(part *ical.Component, words []string) bool {
	texts := []string{ical.Text(part, "SUMMARY"), ical.Text(part, "LOCATION"), ical.Text(part, "DESCRIPTION")}
	for _, line := range slices.Concat(part.Props["ORGANIZER"], part.Props["ATTENDEE"]) {
		texts = append(texts, line.Params.Get("CN"))
		if address := Address(line.Value); isMailable(address) {
			texts = append(texts, address)
		}
	}
	text := phrase.FoldForSearch(strings.Join(texts, " "))
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
}

// nearestInstance returns the first instance of the given parts that has not ended, or else the last one.
func nearestInstance(
	event *ical.Object, parts map[*ical.Component]bool, now time.Time,
) (_ ical.Instance, found bool) {
	if len(parts) == 0 {
		return ical.Instance{}, false
	}
	within := func(from, to time.Time) []ical.Instance {
		all, _ := event.Instances(from, to, now.Location()) // a window with too many comes after one that had a match
		return slices.DeleteFunc(all, func(in ical.Instance) bool { return !parts[in.Part] || in.Start.IsZero() })
	}
	windows := append(slices.Clone(searchWindows), 20*365*24*time.Hour, 200*365*24*time.Hour)
	first, last := event.Span()
	for _, window := range windows {
		if !last.IsZero() && last.Before(now) {
			break
		}
		from := slices.MaxFunc([]time.Time{now, first}, time.Time.Compare)
		if all := within(now, from.Add(window)); len(all) > 0 {
			return all[0], true
		}
	}
	end := slices.MinFunc([]time.Time{now, cmp.Or(last, now)}, time.Time.Compare)
	for _, window := range windows {
		if all := within(end.Add(-window), end); len(all) > 0 {
			return all[len(all)-1], true
		}
	}
	return ical.Instance{}, false
}

func (r *SearchResult) add(o Occurrence, now time.Time) {
	if o.End.After(now) {
		r.Upcoming = append(r.Upcoming, o)
	} else {
		r.Past = append(r.Past, o)
	}
	if len(r.Upcoming)+len(r.Past) > 4*maxSearchResults {
		r.trim()
	}
}

func (r *SearchResult) trim() {
	slices.SortStableFunc(r.Upcoming, func(a, b Occurrence) int { return a.Start.Compare(b.Start) })
	slices.SortStableFunc(r.Past, func(a, b Occurrence) int { return b.Start.Compare(a.Start) })
	r.Truncated = r.Truncated || max(len(r.Upcoming), len(r.Past)) > maxSearchResults
	r.Upcoming = r.Upcoming[:min(len(r.Upcoming), maxSearchResults)]
	r.Past = r.Past[:min(len(r.Past), maxSearchResults)]
}
