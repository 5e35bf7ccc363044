package ical

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/teambition/rrule-go"
)

// file makes a calendar of lines that are separated by spaces. "~" stands for a space.
func file(lines string) []byte {
	return []byte(head + strings.ReplaceAll(strings.Join(strings.Fields(lines), "\r\n"), "~", " ") + "\r\n" + Tail)
}

func event(lines string) string { return " BEGIN:VEVENT UID:u " + lines + " END:VEVENT " }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// in2026 describes the instances of that year, in UTC.
func in2026(t *testing.T, o *Object, floating *time.Location) string {
	t.Helper()
	var all []string
	first, last := o.Span()
	for _, in := range must(o.Instances(date(2026, 1, 1), date(2027, 1, 1), floating)) {
		all = append(all, fmt.Sprint(in.Start.UTC().Format("0102T1504+"), in.End.Sub(in.Start).Hours()))
		if in.Start.Before(first) || !last.IsZero() && in.End.After(last) {
			t.Errorf("%v is outside the span from %v to %v", in.Start, first, last)
		}
	}
	return strings.Join(all, " ")
}

const (
	threeDays = "DTSTART;TZID=Europe/Paris:20260328T100000 DURATION:PT1H RRULE:FREQ=DAILY;COUNT=3 "
	ownZone   = `BEGIN:VTIMEZONE TZID:Own BEGIN:STANDARD DTSTART:16010101T030000 TZOFFSETFROM:+0200 TZOFFSETTO:+0100
		RRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=10 END:STANDARD BEGIN:DAYLIGHT DTSTART:16010101T020000 TZOFFSETFROM:+0100
		TZOFFSETTO:+0200 RRULE:FREQ=YEARLY;BYDAY=-1SU;BYMONTH=3 END:DAYLIGHT END:VTIMEZONE `
)

func inZone(id string) string { return event(strings.Replace(threeDays, "Europe/Paris", id, 1)) }

var examples = map[string]struct{ lines, want string }{
	"the wall clock holds in summer": {event(threeDays), "0328T0900+1 0329T0800+1 0330T0800+1"},
	"a zone of its own":              {ownZone + inZone("Own"), "0328T0900+1 0329T0800+1 0330T0800+1"},
	"a zone of Windows":              {inZone("Tokyo~Standard~Time"), "0328T0100+1 0329T0100+1 0330T0100+1"},
	"a zone with a prefix":           {inZone("/mozilla.org/1/Asia/Tokyo"), "0328T0100+1 0329T0100+1 0330T0100+1"},
	"a skipped time":                 {event("DTSTART;TZID=America/New_York:20260308T023000"), "0308T0730+0"},
	"a time that occurs twice":       {event("DTSTART;TZID=Europe/Paris:20261025T023000"), "1025T0030+0"},
	"a short day":                    {event("DTSTART;TZID=Europe/Paris:20260329T000000 DURATION:P1D"), "0328T2300+23"},
	"a birthday":                     {event("DTSTART;VALUE=DATE:16040501 RRULE:FREQ=YEARLY"), "0501T0000+24"},
	"excluded times and days":        {event(threeDays + "EXDATE:20260328T090000Z,20260330"), "0329T0800+1"},
	"an excluding rule":              {event(threeDays + "EXRULE:FREQ=WEEKLY;BYDAY=SA,SU"), "0330T0800+1"},
	"the end does not belong to it":  {event("DTSTART:20251231T230000Z DTEND:20260101T000000Z"), ""},
	"a rule without a start":         {event("RRULE:FREQ=DAILY;UNTIL=20260302T010000Z"), ""},
	"a task that is due":             {"BEGIN:VTODO UID:u DUE:20270101T000000Z END:VTODO", "0101T0000+0"},
	"UNTIL belongs to it": {
		event("DTSTART;TZID=Asia/Tokyo:20260301T100000 RRULE:FREQ=DAILY;UNTIL=20260302T010000Z"), "0301T0100+0 0302T0100+0",
	},
	"added dates": {
		event("DTSTART:20260301T100000Z RDATE:20260301T100000Z,20260201T100000Z/PT2H"), "0201T1000+2 0301T1000+0",
	},
	"one is moved away": {
		event(threeDays) + event("RECURRENCE-ID:20260329T080000Z DTSTART:20280101T000000Z"), "0328T0900+1 0330T0800+1",
	},
	"all later ones are moved": {
		event(threeDays) + event("RECURRENCE-ID;RANGE=THISANDFUTURE:20260329T080000Z DTSTART:20260501T120000Z"),
		"0328T0900+1 0501T1200+0 0502T1200+0",
	},
}

func TestInstancesFollowRFC5545(t *testing.T) {
	for name, c := range examples {
		if got := in2026(t, must(ParseObject(file(c.lines))), nil); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestTimeZonesAreNotTheServers(t *testing.T) {
	defer func(was *time.Location) { time.Local = was }(time.Local)
	time.Local = must(Zone("Pacific/Auckland"))
	for _, param := range []string{"", ";TZID=Local", ";TZID=localtime", ";TZID=/etc/localtime", ";TZID=Nowhere"} {
		o := must(ParseObject(file(event("DTSTART" + param + ":20260601T120000"))))
		got := in2026(t, o, nil) + " " + in2026(t, o, must(Zone(string(file(ownZone)))))
		if got != "0601T1200+0 0601T1000+0" {
			t.Errorf("%q: got %s", param, got)
		}
	}
}

func TestEndlessRecurrencesEndInAnAnswer(t *testing.T) {
	for rule, want := range map[string]string{
		"SECONDLY":                         "refused",
		"MINUTELY;COUNT=2000000000":        "refused",
		"SECONDLY;BYSETPOS=2":              "refused",
		"SECONDLY;COUNT=5":                 "0 in a day, bounded: true",
		"HOURLY":                           "24 in a day, bounded: false",
		"DAILY;BYMONTH=2;BYMONTHDAY=30":    "0 in a day, bounded: false",
		"SECONDLY;BYMONTH=2;BYMONTHDAY=30": "0 in a day, bounded: false",
	} {
		got := "refused"
		o, err := ParseObject(file(event("DTSTART:19700101T000000Z RRULE:FREQ=" + rule)))
		if !errors.Is(err, ErrTooManyInstances) {
			_, err = o.Instances(time.Time{}, time.Time{}, nil)
			got = fmt.Sprint(len(must(o.Instances(date(9000, 1, 1), date(9000, 1, 2), nil))), " in a day, bounded: ", err == nil)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", rule, got, want)
		}
	}
}

func TestRulesGiveWhatRruleGoGives(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	rules := strings.Fields(`YEARLY MONTHLY WEEKLY DAILY HOURLY;BYDAY=MO MINUTELY;BYHOUR=9;BYMONTHDAY=2 YEARLY;BYDAY=20MO
		YEARLY;BYMONTH=3,11;BYDAY=-1SU,2TU YEARLY;BYYEARDAY=1,100,-1 YEARLY;BYWEEKNO=1,20,-2;BYDAY=MO,SU YEARLY;BYMONTHDAY=3
		MONTHLY;BYMONTHDAY=31,-3 MONTHLY;BYDAY=FR;BYMONTHDAY=13 MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-1,2 MONTHLY;BYDAY=5WE
		WEEKLY;BYDAY=TU,SU;WKST=SU WEEKLY;BYDAY=TU,SU;BYMONTH=1 DAILY;BYHOUR=9,17;BYMINUTE=0,20`)
	for i := range 30 * len(rules) {
		text := fmt.Sprintf("FREQ=%s;INTERVAL=%d", rules[i%len(rules)], 1+random.IntN(3))
		start := addSeconds(date(2020, 1, 1), random.Int64N(1e8))
		from := addSeconds(start, random.Int64N(1e8))
		twin := must(rrule.StrToRRule(text))
		twin.DTStart(start)
		var got []time.Time
		must(parseRule(text, moment{wall: start})).each(from, from.Add(800*day), new(budget(stepsMax)),
			func(t time.Time) bool { got = append(got, t); return true })
		if want := twin.Between(from, from.Add(800*day), true); !slices.EqualFunc(got, want, time.Time.Equal) {
			t.Fatalf("%s since %v: got %v, want %v", text, start, got, want)
		}
	}
}

func TestADescribedZoneHasTheOffsetsOfTheIANA(t *testing.T) {
	for name := range strings.FieldsSeq("Europe/Dublin America/New_York America/Sao_Paulo Asia/Kolkata Australia/Sydney " +
		"Asia/Jerusalem Africa/Casablanca Europe/Moscow") {
		c := must(Parse(file(event("DTSTART;TZID=" + name + ":20000101T000000"))))
		AddZones(c)
		got, want := compileZone(c.Children[0]), must(Zone(name))
		for at := date(2000, 1, 1); at.Year() < 2050; at = at.Add(7 * time.Hour) {
			if offset(at.In(got)) != offset(at.In(want)) {
				t.Fatalf("%s: got %v, want %v", name, at.In(got), at.In(want))
			}
		}
	}
}

func TestOneInstanceIsChangedOrTakenAway(t *testing.T) {
	o, second := must(ParseObject(file(ownZone+inZone("Own")))), date(2026, 3, 29).Add(8*time.Hour)
	SetValue(o.Override(second, nil), "DURATION", "PT3H")
	o.Override(second.Add(day), nil)
	o.Exclude(second.Add(day), nil)
	if o.Override(second.Add(time.Hour), nil) != nil || o.Override(second, nil) != o.Parts()[1] || len(o.Parts()) != 2 {
		t.Errorf("got %s", Encode(o.Calendar))
	}
	if got := in2026(t, must(ParseObject(Encode(o.Calendar))), nil); got != "0328T0900+1 0329T0800+3" {
		t.Errorf("got %s", got)
	}
}

func TestWhatIsNotOneEntryIsRefused(t *testing.T) {
	for lines, want := range map[string]error{
		"": ErrObject, event("") + event(""): ErrObject, "BEGIN:VEVENT END:VEVENT": ErrObject,
		event("DTSTART:soon"): ErrSyntax, event("DTSTART:20260101 RRULE:FREQ=OFTEN"): ErrSyntax,
		event(strings.Repeat("BEGIN:A ", 20) + strings.Repeat("END:A ", 20)): ErrSyntax,
		event(strings.Repeat("ATTENDEE:mailto:a@b ", AttendeesMax+1)):        ErrTooManyAttendees,
	} {
		if _, err := ParseObject(file(lines)); !errors.Is(err, want) {
			t.Errorf("%.80s: got %v, want %v", lines, err, want)
		}
	}
}

func TestBusyIsWhatIsNeitherTransparentNorAvailable(t *testing.T) {
	for lines, want := range map[string]string{
		event(threeDays): "08-09 BUSY ", event(threeDays + "STATUS:TENTATIVE"): "08-09 BUSY-TENTATIVE ",
		event(threeDays + "TRANSP:TRANSPARENT"): "", event(threeDays + "STATUS:CANCELLED"): "",
		"BEGIN:VAVAILABILITY UID:u BEGIN:AVAILABLE " + threeDays + "END:AVAILABLE END:VAVAILABILITY": "" +
			"00-08 BUSY-UNAVAILABLE 09-00 BUSY-UNAVAILABLE ",
	} {
		var got strings.Builder
		for _, p := range must(must(ParseObject(file(lines))).Busy(date(2026, 3, 29), date(2026, 3, 30), nil)) {
			fmt.Fprintf(&got, "%02d-%02d %s ", p.Start.Hour(), p.End.Hour(), p.Type)
		}
		if got.String() != want {
			t.Errorf("%s: got %s, want %s", lines, &got, want)
		}
	}
}

func TestABrokenEntrySpoilsOnlyItsOwnPiece(t *testing.T) {
	moved := event("RECURRENCE-ID:20260329T080000Z x-odd;a=\"b\":fol ~ded")
	pieces := must(Split(file("METHOD:PUBLISH" + inZone("Own") + "BEGIN:VEVENT UID:broken BEGIN:VTODO END:VTODO" + moved +
		ownZone)))
	if _, err := ParseObject(pieces[1]); err == nil || !bytes.Equal(pieces[0], file(ownZone+inZone("Own")+moved)) {
		t.Errorf("got %s", pieces)
	}
	again := must(Split(file("BEGIN:VTODO DTSTAMP:20260101T000000Z END:VTODO")))
	if must(ParseObject(pieces[2])).UID != must(ParseObject(again[0])).UID {
		t.Error("the UID is not stable")
	}
	if joined := Join("", [][]byte{pieces[0], file(ownZone)}); !bytes.Equal(joined, pieces[0]) {
		t.Errorf("got %s", joined)
	}
}

func TestAFeedWithOneUIDForAllLosesNoEvent(t *testing.T) {
	pieces := must(Split(file(event("SUMMARY:Paper") + event("SUMMARY:Glass") + event("SUMMARY:Paper"))))
	if len(pieces) != 2 || must(ParseObject(pieces[0])).UID != "u" || bytes.Contains(pieces[1], []byte("UID:u")) {
		t.Errorf("got %s", pieces)
	}
}

func TestALongZoneIsNotCopiedTenThousandTimes(t *testing.T) {
	zone := strings.Replace(ownZone, "Own", "Europe/Paris X:"+strings.Repeat("x", 10_000), 1)
	var lines strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&lines, "BEGIN:VEVENT UID:%d %s END:VEVENT ", i, threeDays)
	}
	data := file(zone + lines.String())
	if piece := must(Split(data))[9999]; len(piece) > 1000 || !bytes.Contains(piece, []byte("TZID:Europe/Paris")) {
		t.Errorf("got %s", piece)
	}
	if _, err := Split(bytes.ReplaceAll(data, []byte("Paris"), []byte("Own"))); err == nil {
		t.Error("an unknown zone was copied without a bound")
	}
}

func FuzzParse(f *testing.F) {
	for _, c := range examples {
		f.Add(file(c.lines))
	}
	f.Add(file(event(`A;B="c"d,^n:e A;B= SUMMARY:` + strings.Repeat("é", 80))))
	f.Fuzz(func(t *testing.T, data []byte) {
		Split(data)
		c, err := Parse(data)
		if err != nil {
			return
		}
		if again := Encode(must(Parse(Encode(c)))); !bytes.Equal(again, Encode(Clone(c))) {
			t.Errorf("got %q, want %q", again, Encode(c))
		}
		if o, err := NewObject(c); err == nil {
			if _, err := o.Busy(date(2026, 1, 1), date(2027, 1, 1), nil); err == nil && o.Kind == "VEVENT" {
				in2026(t, o, nil)
			}
		}
		AddZones(c)
	})
}
