package ical

import (
	"slices"
	"strings"
	"unicode/utf8"

	"grange/internal/calendar/contentline"
)

// standardized rewrites the lines of a file that an entry cannot keep once it stands alone: text that is not UTF-8 or
// is quoted-printable, and times that owe their zone to their VCALENDAR's X-WR-TIMEZONE. Times in UTC stay so.
func standardized(file []byte) []byte {
	zones := calendarZones(file)
	out := make([]byte, 0, len(file))
	calendar, inZone := 0, false
	for line := range contentline.All(file) {
		rewrite := line.Name != "" && (line.QuotedPrintable() || !utf8.Valid(line.Raw))
		if rewrite {
			line = line.Decoded()
		}
		switch line.Name {
		case "BEGIN", "END":
			if isBeginOfCalendar(line) {
				calendar++
			}
			if kind := line.Component(); kind != "STANDARD" && kind != "DAYLIGHT" {
				inZone = line.Name == "BEGIN" && kind == "VTIMEZONE"
			}
		default:
			isTime := slices.Contains(contentline.ZonedNames, line.Name) && isLocalTime(line.Value)
			if isTime && !inZone && zones[calendar] != "" && line.Params["TZID"] == nil {
				line.Params["TZID"] = []string{zones[calendar]}
				rewrite = true
			}
		}
		switch {
		case rewrite:
			out = line.Append(out)
		case utf8.Valid(line.Raw): // else it is no property, and nothing would read it
			out = append(out, line.Raw...)
		}
	}
	return out
}

func isBeginOfCalendar(line contentline.Line) bool {
	return line.Name == "BEGIN" && line.Component() == "VCALENDAR"
}

// calendarZones has the X-WR-TIMEZONE of each VCALENDAR, counted from 1. It may stand behind the entries.
func calendarZones(file []byte) map[int]string {
	zones := map[int]string{}
	calendar := 0
	for line := range contentline.All(file) {
		if isBeginOfCalendar(line) {
			calendar++
		}
		if line.Name == CalendarZone && len(line.Value) <= 128 && len(zones) < maxFileZones {
			zones[calendar] = strings.TrimSpace(contentline.Unescape(line.Decoded().Value))
		}
	}
	return zones
}
