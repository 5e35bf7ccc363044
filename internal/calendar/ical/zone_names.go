package ical

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"grange/internal/calendar/contentline"
	"grange/internal/lib/phrase"
)

// maxPlaces bounds the places that are tried in one name.
const maxPlaces = 5

// offsetName matches "GMT+0100", "UTC-5" and "(UTC+01:00) Brussels, Paris". Old versions of Exchange write "01.00".
var offsetName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^\(?(?:UTC|GMT)? ?(?:([+-]) ?(\d\d?)[:.]?(\d\d)?)? ?\)?(.*)$`)
})

// placeZones are the places in Windows' display names, in English, French and German, that the IANA does not name a
// zone after. They are written as phrase.Fold does, and match the beginning of a place.
const placeZones = `coordinated universal=UTC
temps universel=UTC
koordinierte weltzeit=UTC
eastern time=America/New_York
est (=America/New_York
central time=America/Chicago
centre (=America/Chicago
mountain time=America/Denver
montagnes rocheuses=America/Denver
pacific time=America/Los_Angeles
pacifique=America/Los_Angeles
atlantic time=America/Halifax
heure de l'atlantique=America/Halifax
alaska=America/Anchorage
arizona=America/Phoenix
hawaii=Pacific/Honolulu
indiana=America/Indiana/Indianapolis
newfoundland=America/St_Johns
saskatchewan=America/Regina
central america=America/Guatemala
brasilia=America/Sao_Paulo
city of buenos aires=America/Buenos_Aires
west central africa=Africa/Lagos
londres=Europe/London
athen=Europe/Athens
mosco=Europe/Moscow
moskau=Europe/Moscow
le caire=Africa/Cairo
kairo=Africa/Cairo
beyrouth=Asia/Beirut
abu dhabi=Asia/Dubai
beijing=Asia/Shanghai
pekin=Asia/Shanghai
new delhi=Asia/Kolkata
cabo verde=Atlantic/Cape_Verde
cape verde=Atlantic/Cape_Verde
acores=Atlantic/Azores
port louis=Indian/Mauritius`

// describedZone reads a name that states an offset from UTC. An offset alone is a fixed zone. With places behind it,
// the offset is that of winter, so the zone is that of the first known place that has the offset; if there is none,
// the result is nil, because summer time is not known.
func describedZone(name string) *time.Location {
	parts := offsetName().FindStringSubmatch(strings.TrimSpace(name))
	upper := strings.ToUpper(name)
	if parts == nil || parts[1] == "" && !strings.Contains(upper, "UTC") && !strings.Contains(upper, "GMT") {
		return nil
	}
	hours, _ := strconv.Atoi(parts[2])   // 0 if there are none
	minutes, _ := strconv.Atoi(parts[3]) // the same
	if hours > 14 || minutes > 59 {
		return nil
	}
	stated := time.Duration(hours)*time.Hour + time.Duration(minutes)*time.Minute
	if parts[1] == "-" {
		stated = -stated
	}
	if strings.TrimSpace(parts[4]) == "" {
		return time.FixedZone(strings.Clone(name), int(stated.Seconds()))
	}
	places := strings.FieldsFunc(parts[4], func(r rune) bool { return strings.ContainsRune(`,;:/\`, r) })
	for _, place := range places[:min(len(places), maxPlaces)] {
		if zone := placeZone(phrase.Fold(strings.TrimSpace(place))); zone != nil && hasWinterOffset(zone, stated) {
			return zone
		}
	}
	return nil
}

func placeZone(place string) *time.Location {
	for line := range strings.SplitSeq(placeZones, "\n") {
		if known, id, _ := strings.Cut(line, "="); strings.HasPrefix(place, known) {
			return ianaZone(id)
		}
	}
	for region := range strings.FieldsSeq("Europe America Africa Asia Australia Pacific Atlantic Indian") {
		if zone := zoneInAnyCase(region + "/" + place); zone != nil {
			return zone
		}
	}
	return nil
}

// zoneInAnyCase finds "europe/paris" and "America/new york". Its misses stay out of the cache.
func zoneInAnyCase(name string) *time.Location {
	id := []byte(strings.ReplaceAll(strings.ToLower(name), " ", "_"))
	for i, c := range id {
		if c >= 'a' && c <= 'z' && (i == 0 || id[i-1] == '/' || id[i-1] == '_') {
			id[i] = c - 'a' + 'A'
		}
	}
	if !slices.Contains(id, '/') || id[0] == '/' {
		return nil
	}
	zone, _ := time.LoadLocation(string(id)) // nil says all
	return zone
}

// hasWinterOffset tries several years, because a name keeps the offset of the time when Windows was made.
func hasWinterOffset(zone *time.Location, stated time.Duration) bool {
	return slices.ContainsFunc([]time.Time{date(2025, 1, 1), date(2012, 1, 1), date(2005, 1, 1)}, func(t time.Time) bool {
		return min(offset(t.In(zone)), offset(t.AddDate(0, 6, 0).In(zone))) == stated
	})
}

// UnknownZone returns a zone that the object's times name and that neither the object defines nor anybody knows, or
// "". Such times are read as floating ones.
func (o *Object) UnknownZone() string {
	for _, part := range o.Parts() {
		for _, name := range contentline.ZonedNames {
			for _, p := range part.Props[name] {
				if isLocalTime(p.Value) && o.zone(&p) == nil && o.zoneName(&p) != "" {
					return o.zoneName(&p)
				}
			}
		}
	}
	return ""
}

// isLocalTime reports whether a value begins with a time of day that is not in UTC.
func isLocalTime(value string) bool {
	return strings.ContainsAny(value, "Tt") && !strings.ContainsAny(value, "Zz")
}

// CalendarZone is the property in which Google and Apple give the zone of all times that name none.
const CalendarZone = "X-WR-TIMEZONE"

func (o *Object) zoneName(p *Prop) string {
	if id := zoneID(p); id != "" {
		return id
	}
	return strings.TrimSpace(contentline.Unescape(Value(o.Calendar, CalendarZone)))
}
