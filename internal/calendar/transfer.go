package calendar

import (
	"bytes"
	"cmp"
	"context"
	"io"

	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
)

// Imported counts the entries of a file.
type Imported struct {
	Stored int
	// Refused are broken, beyond a limit, or of a kind that the collection does not take.
	Refused int
}

// Import stores all entries of an iCalendar or vCard file. One replaces the object that has its UID, so an import that
// broke off can be repeated. Nobody is invited.
func (c *Collection) Import(ctx context.Context, data []byte) (Imported, error) {
	if !c.Writable() {
		return Imported{}, ErrDenied
	}
	var n Imported
	err := c.home.s.split(ctx, c.Kind, data, func(pieces [][]byte) (err error) {
		change := func(f func(*step, *head) error) error { return c.change(ctx, Write, f) }
		n.Refused, err = inSteps(len(pieces), change, func(t *step, h *head, i int) error {
			d, err := t.draftByUID(ctx, h, pieces[i])
			if err != nil {
				return err
			}
			old, err := c.changeable(ctx, t, h, d.name, Conditions{})
			if err != nil {
				return err
			}
			if old != nil && old.ScheduleTag != "" && !bytes.Equal(old.data, d.data) {
				return ErrDenied // its attendees and rooms would not hear of the change
			}
			if old == nil || old.ScheduleTag == "" {
				d.dropRooms()
			}
			if err := t.markStray(ctx, h, old, d, Conditions{}); err != nil {
				return err
			}
			return t.write(ctx, h, old, d)
		})
		n.Stored = len(pieces) - n.Refused
		return err
	})
	return n, err
}

func (s *Service) split(ctx context.Context, kind Kind, data []byte, use func(pieces [][]byte) error) error {
	if len(data) > ImportMax {
		return ErrTooLarge
	}
	weight := max(int64(len(data)), ImportMax/2) // each piece has its time zones, so a small file can become large
	if err := s.importing.Acquire(ctx, weight); err != nil {
		return err
	}
	defer s.importing.Release(weight)
	cut := ical.Split
	if kind == AddressBook {
		cut = vcard.Split
	}
	pieces, err := cut(data)
	if err != nil || len(pieces) > ObjectsMax {
		return cmp.Or(err, ErrTooMany)
	}
	return use(pieces)
}

// draftByUID has the name of the object with the same UID, or a new one.
func (t *step) draftByUID(ctx context.Context, h *head, data []byte) (*draft, error) {
	if err := t.memory.cover(ctx, data); err != nil {
		return nil, err
	}
	d, err := newDraft(h, NewID()+h.Kind.Extension(), data)
	if err != nil {
		return nil, err
	}
	name, err := t.nameOf(ctx, h, d.UID)
	d.name = cmp.Or(name, d.name)
	return d, err
}

// Extension is that of its files, with the dot.
func (k Kind) Extension() string {
	if k == AddressBook {
		return ".vcf"
	}
	return ".ics"
}

// Export writes collections of one kind as one file, as much as who opened them may see. Where there is only one, the
// title may be empty.
func Export(ctx context.Context, w io.Writer, title string, collections ...*Collection) error {
	cards, joiner := collections[0].Kind == AddressBook, ical.Joiner{}
	var pending []byte
	if !cards {
		pending = ical.Head(cmp.Or(title, collections[0].Title()))
	}
	for _, c := range collections {
		err := c.Each(ctx, Range{}, func(o *Object) (err error) {
			if cards {
				pending = append(append(pending, bytes.TrimSpace(o.Data)...), "\r\n"...)
			} else {
				pending = joiner.Append(pending, o.Data)
			}
			if len(pending) > 32<<10 {
				_, err = w.Write(pending)
				pending = pending[:0]
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	if !cards {
		pending = append(pending, ical.Tail...)
	}
	_, err := w.Write(pending)
	return err
}
