package ical

import (
	"bytes"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

func TestZonesAreFoundByTheNamesThatProgramsGiveThem(t *testing.T) {
	// Each case has the hours in UTC of 10:00 in January and in July.
	for name, want := range map[string]string{
		`"(UTC+01:00) Brussels, Copenhagen, Madrid, Paris"`:    "0900 0800",
		`(UTC+01:00) Brussels\, Copenhagen\, Madrid\, Paris`:   "0900 0800",
		`"(UTC+01:00) Bruxelles, Copenhague, Madrid, Paris"`:   "0900 0800", //nolint:misspell // French
		`"(GMT+01.00) Sarajevo/Warsaw/Zagreb"`:                 "0900 0800",
		`"(UTC) Dublin, Édimbourg, Lisbonne, Londres"`:         "1000 0900",
		`"(GMT) Greenwich Mean Time : Dublin, Lisbon, London"`: "1000 0900",
		`"(UTC) Coordinated Universal Time"`:                   "1000 1000",
		`"(UTC-05:00) Eastern Time (US & Canada)"`:             "1500 1400",
		`"(UTC+05:30) Chennai, Kolkata, Mumbai, New Delhi"`:    "0430 0430",
		`"(UTC+10:00) Canberra, Melbourne, Sydney"`:            "2300 0000",
		`"(UTC-06:00) Guadalajara, Mexico City, Monterrey"`:    "1600 1600",
		`GMT+0100`:                "0900 0900",
		`UTC-03:30`:               "1330 1330",
		`"tzone://Microsoft/Utc"`: "1000 1000",
		`Romance Standard Time`:   "0900 0800",
		`W. Europe Daylight Time`: "0900 0800",
		`europe/paris`:            "0900 0800",
		`"(UTC+01:00) Atlantis"`:  "unknown",
		`"(UTC+09:00) Paris"`:     "unknown",
		`"GMT +0100 (Standard) / GMT +0200 (Daylight)"`: "unknown",
		`Customized Time Zone`:                          "unknown",
	} {
		lines := "DTSTART;TZID=" + strings.ReplaceAll(name, " ", "~") + ":20260115T100000 RRULE:FREQ=MONTHLY;INTERVAL=6"
		// An import adds a definition for phones, which must say the same.
		for _, data := range [][]byte{file(event(lines)), must(Split(file(event(lines))))[0]} {
			o := must(ParseObject(data))
			got := "unknown"
			if o.UnknownZone() == "" {
				all := must(o.Instances(date(2026, 1, 1), date(2027, 1, 1), nil))
				got = all[0].Start.UTC().Format("1504 ") + all[1].Start.UTC().Format("1504")
			}
			if got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
	}
}

func TestEachCalendarOfAFileHasItsOwnZones(t *testing.T) {
	starts := func(uid, line string) string { return " BEGIN:VEVENT UID:" + uid + " DTSTART" + line + " END:VEVENT " }
	tokyo := strings.NewReplacer("+0100", "+0900", "+0200", "+0900").Replace(ownZone)
	data := bytes.Join([][]byte{
		file(starts("a", ":20260105T100000") + "X-WR-TIMEZONE:Europe/Paris" + starts("b", ":20260105T100000Z")),
		file("X-WR-TIMEZONE:America/New_York" + starts("c", ":20260105T100000") + starts("d", ";VALUE=DATE:20260105")),
		file(starts("e", ":20260105T100000") + starts("f", ";TZID=Own:20260105T100000") + ownZone),
		file(starts("g", ";TZID=Own:20260105T100000") + tokyo),
	}, nil)
	var got []string
	for _, piece := range must(Split(data)) {
		got = append(got, in2026(t, must(ParseObject(piece)), nil))
	}
	want := "0105T0900+0 0105T1000+0 0105T1500+0 0105T0000+24 0105T1000+0 0105T0900+0 0105T0100+0"
	if strings.Join(got, " ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
	whole := must(ParseObject(file("X-WR-TIMEZONE:Europe/Paris" + starts("a", ":20260105T100000"))))
	if got := in2026(t, whole, nil); got != "0105T0900+0" {
		t.Errorf("an object with X-WR-TIMEZONE begins at %s", got)
	}
}

func TestFilesAreReadInTheEncodingsThatPeopleSave(t *testing.T) {
	plain := file(event("DTSTART:20260105T100000Z SUMMARY:Fête~à~5~€"))
	for name, data := range map[string][]byte{
		"UTF-16":             must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(plain)),
		"UTF-16 without BOM": must(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().Bytes(plain)),
		"Windows-1252":       must(charmap.Windows1252.NewEncoder().Bytes(plain)),
		"a fold in a letter": bytes.Replace(plain, []byte("ê"), []byte("\xc3\r\n \xaa"), 1),
		"quoted-printable": bytes.Replace(plain, []byte(":Fête à 5 €"),
			[]byte(";CHARSET=ISO-8859-15;ENCODING=QUOTED-PRINTABLE:F=EAte =\r\n=E0 5 =A4"), 1),
	} {
		if got := must(Split(data))[0]; !bytes.Equal(got, plain) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
