package calendar

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"grange/internal/calendar/contentline"
	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
	"grange/internal/lib/phrase"
)

// MaxImportNotes is how many notes an import keeps. Further ones are only counted.
const MaxImportNotes = 1000

// Imported tells what became of the entries of a file.
type Imported struct {
	Stored int
	// Refused are broken, beyond a limit, or of a kind that the collection does not take. A file in an archive that
	// was not read counts as one.
	Refused int
	// Notes name what was refused, and what was stored with a loss.
	Notes []ImportNote
	// MoreNotes counts those beyond MaxImportNotes.
	MoreNotes int
}

// ImportNote names an entry or a file that an import left out, wholly or in part.
type ImportNote struct {
	// File is the path in an archive, and empty for a plain file.
	File string
	// Entry is the title or name with the day, or else the UID. It is empty if the note is about a whole file.
	Entry  string
	Reason phrase.Phrase
	// Stored says that the entry is there, but not as it was given.
	Stored bool
}

func (n *Imported) note(one ImportNote) {
	if !one.Stored {
		n.Refused++
	}
	if len(n.Notes) < MaxImportNotes {
		n.Notes = append(n.Notes, one)
	} else {
		n.MoreNotes++
	}
}

// describePiece names an entry as its owner would look for it, however broken the entry is.
func describePiece(piece []byte) string {
	first := map[string]string{}
	inZone := false
	for line := range contentline.All(piece) {
		switch line.Name {
		case "BEGIN", "END":
			if line.Component() == "VTIMEZONE" {
				inZone = line.Name == "BEGIN"
			}
		case "SUMMARY", "FN", "N", "ORG", "EMAIL", "TEL", "UID", "DTSTART":
			if !inZone && first[line.Name] == "" {
				text := contentline.Unescape(line.Decoded().Value)
				first[line.Name] = fmt.Sprintf("%.100s", strings.Join(strings.Fields(text), " "))
			}
		}
	}
	title := cmp.Or(first["SUMMARY"], first["FN"], strings.Trim(first["N"], ";"), first["ORG"], first["EMAIL"],
		first["TEL"], first["UID"], "?")
	if day, err := time.Parse("20060102", fmt.Sprintf("%.8s", first["DTSTART"])); err == nil {
		return title + " (" + day.Format(time.DateOnly) + ")"
	}
	return title
}

// refusalReason explains an error for which isRefusal holds.
func refusalReason(err error) phrase.Phrase {
	is := func(target error) bool { return errors.Is(err, target) }
	switch {
	case is(ical.ErrTime):
		return phrase.New("cal.left.time")
	case is(ical.ErrTooManyInstances):
		return phrase.New("cal.left.instances", ical.InstancesMax)
	case is(ical.ErrTooManyAttendees):
		return phrase.New("cal.left.attendees", ical.AttendeesMax)
	case is(ical.ErrObject), is(ErrComponent):
		return phrase.New("cal.left.kind")
	case is(vcard.ErrList):
		return phrase.New("cal.left.list")
	case is(ErrTooLarge):
		return phrase.New("cal.left.large")
	case is(ErrDenied):
		return phrase.New("cal.left.protected")
	}
	if known, ok := errors.AsType[*phrase.Error](err); ok {
		return known.Phrase
	}
	text := err.Error()
	return phrase.New("cal.left.broken", strings.TrimSpace(text[strings.LastIndexByte(text, ':')+1:]))
}
