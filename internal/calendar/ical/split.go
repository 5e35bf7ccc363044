package ical

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"grange/internal/calendar/contentline"
)

const (
	head = "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:" + product + "\r\n"
	// Tail ends what a Joiner has written.
	Tail = "END:VCALENDAR\r\n"
	// Each piece of a file gets a copy of its zones, so a small file could ask for much memory.
	copiedBytesMax = 64 << 20
	blocksMax      = 200_000
	// maxFileZones bounds the definitions that are made for one file.
	maxFileZones = 500
)

// block is a child of a VCALENDAR as its author wrote it.
type block struct {
	kind, id string // id is its UID or its TZID
	text     []byte
	zones    []string
	override bool
	calendar int // which VCALENDAR of the file it is in
}

// blocks cuts a file into its entries and zones. An entry that lacks its END ends where the next one begins.
func blocks(data []byte) (all []*block, isCalendar bool) {
	var b *block
	depth, calendar := 0, 0
	for line := range contentline.All(data) {
		if line.Name == "BEGIN" || line.Name == "END" {
			switch kind := line.Component(); kind {
			case "VCALENDAR":
				b, isCalendar = nil, true
				calendar++
			case "VEVENT", "VTODO", "VJOURNAL", "VAVAILABILITY", "VFREEBUSY", "VTIMEZONE":
				if line.Name == "BEGIN" && len(all) <= blocksMax {
					b, depth = &block{kind: kind, calendar: calendar}, 0
					all = append(all, b)
				}
			}
		}
		if b == nil {
			continue
		}
		b.text = line.AppendRaw(b.text)
		zone := zoneID(&Prop{Params: line.Params})
		if zone != "" && len(b.zones) < zonesMax && !slices.Contains(b.zones, zone) {
			b.zones = append(b.zones, zone)
		}
		switch line.Name {
		case "BEGIN":
			depth++
		case "END":
			if depth--; depth == 0 {
				b = nil
			}
		case "RECURRENCE-ID":
			b.override = b.override || depth == 1
		case "UID", "TZID":
			if depth == 1 && b.id == "" && (line.Name == "TZID") == (b.kind == "VTIMEZONE") {
				b.id = contentline.Unescape(line.Value)
			}
		}
	}
	return all, isCalendar
}

// Split cuts a file into one VCALENDAR for each UID, with the zones that it uses. The lines of the entries stay as
// they are, but for what standardized changes; an entry without a UID, or with that of another, gets one that follows
// from its content. The pieces are not checked: a broken entry fails in ParseObject, and the others do not.
func Split(data []byte) ([][]byte, error) {
	all, isCalendar := blocks(standardized(contentline.FromUTF16(data)))
	if !isCalendar {
		return nil, fmt.Errorf("%w: BEGIN:VCALENDAR is missing", ErrSyntax)
	}
	zones, entries := map[string][]byte{}, map[string][]*block{}
	masters := map[string][]byte{}
	ownZones := map[zoneOfCalendar][]byte{}
	var uids []string
	for _, b := range all {
		if b.kind == "VTIMEZONE" {
			zones[b.id] = b.text
			if ianaZone(b.id) == nil {
				ownZones[zoneOfCalendar{b.calendar, b.id}] = b.text
			}
			continue
		}
		if bytes.Equal(masters[b.id], b.text) {
			continue
		}
		if strings.TrimSpace(b.id) == "" || !b.override && masters[b.id] != nil {
			if b.text, b.id = contentline.WithUID(b.text); entries[b.id] != nil {
				continue
			}
		}
		if !b.override {
			masters[b.id] = b.text
		}
		if entries[b.id] == nil {
			uids = append(uids, b.id)
		}
		entries[b.id] = append(entries[b.id], b)
	}
	for id, text := range zones {
		// Thunderbird writes the whole history of a zone. For many entries the recent rules do: the name tells the rest.
		if zone := ianaZone(id); zone != nil && len(text)*len(uids) > copiedBytesMax/4 {
			zones[id] = Encode(DescribeZone(id, zone, 1996))
		}
	}
	pieces, copied := make([][]byte, 0, len(uids)), 0
	for _, uid := range uids {
		var texts [][]byte
		used, start := map[string]bool{}, []byte(head)
		for _, b := range entries[uid] {
			texts = append(texts, b.text)
			for _, id := range b.zones {
				used[id] = true
			}
		}
		for _, id := range slices.Sorted(maps.Keys(used)) {
			id = contentline.Unescape(id)
			if _, known := zones[id]; !known && len(zones) < maxFileZones {
				zones[id] = missingDefinition(id)
			}
			text, ok := ownZones[zoneOfCalendar{entries[uid][0].calendar, id}]
			if !ok {
				text = zones[id]
			}
			start = append(start, text...)
		}
		if copied += len(start); copied > copiedBytesMax || len(all) > blocksMax {
			return nil, fmt.Errorf("%w: the file has too many entries; import it in parts", ErrSyntax)
		}
		pieces = append(pieces, slices.Concat(start, slices.Concat(texts...), []byte(Tail)))
		delete(entries, uid)
	}
	return pieces, nil
}

// zoneOfCalendar tells apart zones such as Outlook's "Customized Time Zone", which each VCALENDAR defines differently.
type zoneOfCalendar struct {
	calendar int
	id       string
}

// missingDefinition is the VTIMEZONE for a name that we understand and phones do not; nil for any other.
func missingDefinition(id string) []byte {
	if zone := namedZone(id); zone != nil && ianaZone(id) == nil {
		return Encode(DescribeZone(id, zone, 1995))
	}
	return nil
}

// Joiner writes many objects as one file, piece by piece: Head, then Append for each, then Tail. It knows the zones
// that were written.
type Joiner map[string]bool

// Head begins a file for the calendar with the given name.
func Head(name string) []byte {
	if name == "" {
		return []byte(head)
	}
	return contentline.Line{Name: "X-WR-CALNAME", Value: contentline.Escape(name)}.Append([]byte(head))
}

// Append appends the parts of an object as they are written, and those of its zones that are new.
func (j Joiner) Append(to, object []byte) []byte {
	if bytes.Contains(object, []byte(CalendarZone)) { // the file has no such property for this object alone
		object = standardized(object)
	}
	all, _ := blocks(object)
	for _, b := range all {
		if b.kind == "VTIMEZONE" {
			if j[b.id] {
				continue
			}
			j[b.id] = true
		}
		to = append(to, b.text...)
	}
	return to
}

// Join writes objects as one file, with each zone once.
func Join(name string, objects [][]byte) []byte {
	file, joiner := Head(name), Joiner{}
	for _, object := range objects {
		file = joiner.Append(file, object)
	}
	return append(file, Tail...)
}
