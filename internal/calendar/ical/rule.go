package ical

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// stepsMax bounds the days and times that are looked at for one question to one object: some ten milliseconds.
const stepsMax = 500_000

// budget is the steps that are left.
type budget int

func (b *budget) spend(steps int) bool {
	*b -= budget(steps)
	return *b >= 0
}

type frequency int

const (
	secondly frequency = iota
	minutely
	hourly
	daily
	weekly
	monthly
	yearly
)

var (
	frequencies   = []string{"SECONDLY", "MINUTELY", "HOURLY", "DAILY", "WEEKLY", "MONTHLY", "YEARLY"}
	periodSeconds = []int64{1, 60, 3600, daySeconds, 7 * daySeconds}
	weekdays      = []string{"SU", "MO", "TU", "WE", "TH", "FR", "SA"}
	endOfTime     = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

// numbers are the values of one BY part, in order.
type numbers []int

func (s numbers) has(n int) bool {
	_, found := slices.BinarySearch(s, n)
	return found
}

func (s numbers) allows(n int) bool { return len(s) == 0 || s.has(n) }

// allowsOf also counts from the end: the last of total is -1.
func (s numbers) allowsOf(n, total int) bool { return s.allows(n) || s.has(n-total-1) }

// rule is an RRULE (RFC 5545, 3.3.10) with its start. All its times are those of the wall clock.
//
// rrule-go is only its twin in the tests: it walks from the start, and cannot be stopped while a rule yields nothing.
type rule struct {
	start, until               time.Time
	frequency                  frequency
	interval, count, weekStart int
	// days holds 7*n + weekday for "the n-th such weekday"; n is 0 for each of them.
	days, monthDays, yearDays, weeks, months, positions numbers
	clock                                               [daily]numbers // seconds, minutes, hours
}

func parseRule(text string, start moment) (*rule, error) {
	r := &rule{start: start.wall, until: endOfTime, frequency: -1, interval: 1, weekStart: int(time.Monday)}
	valid := true
	number := func(s string, low, high int) int {
		n, err := strconv.Atoi(s)
		valid = valid && err == nil && n >= low && n <= high
		return n
	}
	weekday := func(s string) int {
		valid = valid && slices.Contains(weekdays, s)
		return slices.Index(weekdays, s)
	}
	list := func(s string, low, high int) (all numbers) {
		for each := range strings.SplitSeq(s, ",") {
			all = append(all, number(each, low, high))
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	for part := range strings.SplitSeq(strings.ToUpper(strings.ReplaceAll(text, " ", "")), ";") {
		name, value, _ := strings.Cut(part, "=")
		if value == "" {
			continue
		}
		switch name {
		case "FREQ":
			r.frequency = frequency(slices.Index(frequencies, value))
		case "INTERVAL":
			r.interval = max(1, number(value, 0, 1e7))
		case "COUNT":
			r.count = max(0, number(value, -1, 1<<31-1))
		case "UNTIL":
			until, err := parseMoment(value, start.zone, start.zone)
			if r.until, valid = until.wall, valid && err == nil; until.date {
				r.until = r.until.Add(day - time.Second)
			} else if !start.date {
				r.until = wallOf(until.instant().In(start.zone))
			}
		case "WKST":
			r.weekStart = weekday(value)
		case "BYDAY":
			for each := range strings.SplitSeq(value, ",") {
				n, i := 0, max(0, len(each)-2)
				if i > 0 {
					n = number(each[:i], -53, 53)
				}
				r.days = append(r.days, 7*n+weekday(each[i:]))
			}
		case "BYMONTHDAY":
			r.monthDays = list(value, -31, 31)
		case "BYYEARDAY":
			r.yearDays = list(value, -366, 366)
		case "BYWEEKNO":
			r.weeks = list(value, -53, 53)
		case "BYMONTH":
			r.months = list(value, 1, 12)
		case "BYSETPOS":
			r.positions = list(value, -366, 366)
		case "BYHOUR":
			r.clock[hourly] = list(value, 0, 23)
		case "BYMINUTE":
			r.clock[minutely] = list(value, 0, 59)
		case "BYSECOND":
			r.clock[secondly] = list(value, 0, 60)
		case "RSCALE": // RFC 7529: other calendars are refused, and not computed wrongly
			valid = valid && value == "GREGORIAN"
		case "SKIP":
			valid = valid && value == "OMIT"
		}
	}
	if !valid || r.frequency < 0 {
		return nil, fmt.Errorf("%w: a recurrence rule cannot be read", ErrSyntax)
	}
	r.complete(start.date)
	return r, nil
}

// complete takes from the start what the rule leaves open.
func (r *rule) complete(date bool) {
	if len(r.days)+len(r.monthDays)+len(r.yearDays) == 0 {
		if r.frequency == weekly || len(r.weeks) > 0 {
			r.days = numbers{int(r.start.Weekday())}
		} else if r.frequency >= monthly {
			r.monthDays = numbers{r.start.Day()}
			if r.frequency == yearly && len(r.months) == 0 {
				r.months = numbers{int(r.start.Month())}
			}
		}
	}
	for i := 0; r.frequency < monthly && i < len(r.days); i++ {
		r.days[i] = (r.days[i]%7 + 7) % 7
	}
	slices.Sort(r.days)
	for unit, n := range []int{r.start.Second(), r.start.Minute(), r.start.Hour()} {
		if date || len(r.clock[unit]) == 0 && frequency(unit) < r.frequency {
			r.clock[unit] = numbers{n}
		}
	}
}

func date(year int, month time.Month, d int) time.Time {
	return time.Date(year, month, d, 0, 0, 0, 0, time.UTC)
}

func (r *rule) startOfWeek(t time.Time) time.Time {
	return t.Truncate(day).AddDate(0, 0, -(int(t.Weekday())-r.weekStart+7)%7)
}

// period returns the beginning of the n-th second, day, month or the like after the one that holds the start.
func (r *rule) period(n int64) time.Time {
	switch r.frequency {
	case yearly:
		return date(r.start.Year()+int(n), 1, 1)
	case monthly:
		return date(r.start.Year(), r.start.Month()+time.Month(n), 1)
	case weekly:
		return addSeconds(r.startOfWeek(r.start), n*periodSeconds[weekly])
	default:
		seconds := periodSeconds[r.frequency]
		return addSeconds(r.start.Truncate(time.Duration(seconds)*time.Second), n*seconds)
	}
}

// periodAt returns the number of the rule's last period that begins no later than t.
func (r *rule) periodAt(t time.Time) int64 {
	n := int64(t.Year() - r.start.Year())
	if r.frequency == monthly {
		n = 12*n + int64(t.Month()-r.start.Month())
	} else if r.frequency < monthly {
		n = (t.Unix() - r.period(0).Unix()) / periodSeconds[r.frequency]
	}
	return max(0, n-n%int64(r.interval))
}

func (r *rule) allowsDay(t time.Time) bool {
	year, month, n := t.Date()
	total, inYear := date(year, month+1, 0).Day(), date(year, 12, 31).YearDay()
	if !r.months.allows(int(month)) || !r.monthDays.allowsOf(n, total) || !r.yearDays.allowsOf(t.YearDay(), inYear) {
		return false
	}
	if len(r.weeks) > 0 { // a week belongs to the year of its fourth day
		fourth := r.startOfWeek(t).Add(3 * day)
		week := (fourth.YearDay() + 6) / 7
		if !r.weeks.allowsOf(week, week+(date(fourth.Year(), 12, 31).YearDay()-fourth.YearDay())/7) {
			return false
		}
	}
	if r.frequency == yearly && len(r.months) == 0 {
		n, total = t.YearDay(), inYear
	}
	weekday := int(t.Weekday())
	return r.days.allows(weekday) || r.days.has(7*((n+6)/7)+weekday) || r.days.has(-7*((total-n)/7+1)+weekday)
}

// offsets returns the times within a day, or within a shorter period, in seconds.
func (r *rule) offsets() []int64 {
	all := []int64{0}
	for unit := min(r.frequency, daily) - 1; unit >= secondly; unit-- {
		var finer []int64
		for _, coarse := range all {
			for _, n := range r.clock[unit] {
				finer = append(finer, coarse+int64(n)*periodSeconds[unit])
			}
		}
		all = finer
	}
	return all
}

// bases returns the days of the n-th period that the rule allows; of a period shorter than a day, its beginning.
func (r *rule) bases(n int64, b *budget) (bases []time.Time) {
	t := r.period(n)
	for unit, value := range []int{t.Second(), t.Minute(), t.Hour()} {
		if frequency(unit) >= r.frequency && !r.clock[unit].allows(value) {
			return nil
		}
	}
	for end := r.period(n + 1); t.Before(end) && b.spend(1); t = t.Add(day) {
		if !r.months.allows(int(t.Month())) {
			t = date(t.Year(), t.Month()+1, 0)
		} else if r.allowsDay(t) {
			bases = append(bases, t)
		}
	}
	return bases
}

// each yields the times in [from, to] in order, until the budget is spent. It jumps to from unless it has to count.
func (r *rule) each(from, to time.Time, b *budget, yield func(time.Time) bool) {
	if r.until.Before(to) {
		to = r.until
	}
	var n int64
	if r.count == 0 {
		n = r.periodAt(from)
	}
	offsets, counted := r.offsets(), 1 // the start always counts as the first
	b.spend(len(offsets))
	for ; !r.period(n).After(to) && b.spend(1+len(r.positions)); n += int64(r.interval) {
		bases := r.bases(n, b)
		if t := r.period(n); r.frequency < daily && len(bases) == 0 {
			if !r.allowsDay(t) {
				n = r.periodAt(t.Truncate(day).Add(day - time.Second))
			} else if !r.clock[hourly].allows(t.Hour()) {
				n = r.periodAt(t.Truncate(time.Hour).Add(time.Hour - time.Second))
			}
		}
		for i, total := 0, len(bases)*len(offsets); i < total && b.spend(1); i++ {
			t := addSeconds(bases[i/len(offsets)], offsets[i%len(offsets)])
			if !r.positions.allowsOf(i+1, total) || t.Before(r.start) {
				continue
			}
			if t.After(r.start) {
				counted++
			}
			if t.After(to) || r.count > 0 && counted > r.count || !t.Before(from) && !yield(t) {
				return
			}
		}
	}
}
