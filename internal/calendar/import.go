package calendar

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"grange/internal/calendar/ical"
	"grange/internal/calendar/vcard"
	"grange/internal/lib/phrase"
)

// Import stores all entries of an iCalendar or vCard file, or of those in a ZIP archive. An entry replaces the object
// that has its UID, so an import that broke off can be repeated. Nobody is invited.
func (c *Collection) Import(ctx context.Context, data []byte) (Imported, error) {
	if !c.Writable() {
		return Imported{}, ErrDenied
	}
	job := &fileImport{into: c, seen: map[[sha256.Size]byte]bool{}}
	if isArchive(data) {
		err := job.addArchive(ctx, data)
		return job.result, err
	}
	err := c.home.s.split(ctx, c.Kind, data, func(pieces [][]byte) error {
		return job.store(ctx, "", job.unseen(pieces))
	})
	return job.result, err
}

// fileImport is one call of Import.
type fileImport struct {
	into   *Collection
	result Imported
	// seen has the entries so far: Takeout repeats a contact in the file of each of its labels.
	seen map[[sha256.Size]byte]bool
}

func (j *fileImport) addArchive(ctx context.Context, data []byte) error {
	if len(data) > ImportMax {
		return ErrTooLarge
	}
	s := j.into.home.s
	if err := s.importing.Acquire(ctx, ImportMax); err != nil {
		return err
	}
	defer s.importing.Release(ImportMax)
	archive, err := openArchive(data)
	if err != nil {
		return err
	}
	for _, file := range archive.files {
		if kindOfFile(file.Name) != j.into.Kind {
			continue
		}
		archive.used[file] = true
		var pieces [][]byte
		content, err := archive.read(file, ImportMax)
		if err == nil {
			pieces, err = cutFile(j.into.Kind, content)
		}
		if err == nil && len(j.seen)+len(pieces) > 2*ObjectsMax {
			err = ErrTooMany
		}
		if err != nil {
			j.result.note(ImportNote{File: shortName(file.Name), Reason: refusalReason(err)})
			continue
		}
		fresh := j.unseen(pieces)
		if j.into.Kind == AddressBook {
			archive.addPhotos(file, fresh)
		}
		if err := j.store(ctx, shortName(file.Name), fresh); err != nil {
			return err
		}
	}
	archive.passRepeatedPhotos()
	for _, file := range archive.files {
		if !archive.used[file] {
			j.result.note(ImportNote{File: shortName(file.Name), Reason: unreadReason(file.Name)})
		}
	}
	return nil
}

func shortName(name string) string {
	return fmt.Sprintf("%.200s", bytes.ToValidUTF8([]byte(name), []byte("?")))
}

func (j *fileImport) unseen(pieces [][]byte) [][]byte {
	return slices.DeleteFunc(pieces, func(piece []byte) bool {
		sum := sha256.Sum256(piece)
		repeated := j.seen[sum]
		j.seen[sum] = true
		return repeated
	})
}

// store writes the entries of one file, and notes what it leaves out.
func (j *fileImport) store(ctx context.Context, file string, pieces [][]byte) error {
	c := j.into
	losses := map[int]phrase.Phrase{}
	for i := range pieces {
		if c.Kind != AddressBook || len(pieces[i]) <= c.MaxObjectBytes() {
			continue
		}
		if short, ok := withoutMedia(pieces[i]); ok {
			pieces[i] = short
			losses[i] = phrase.New("cal.left.photo", phrase.Bytes(int64(c.MaxObjectBytes())*3/4))
		}
	}
	change := func(f func(*step, *head) error) error { return c.change(ctx, Write, f) }
	refusals, err := inSteps(len(pieces), change, func(t *step, h *head, i int) error {
		d, err := t.draftByUID(ctx, h, pieces[i])
		if err != nil {
			return err
		}
		if zone := d.unknownZone(); zone != "" {
			losses[i] = phrase.New("cal.left.zone", zone)
		}
		return c.importDraft(ctx, t, h, d)
	})
	if err != nil {
		return err
	}
	j.result.Stored += len(pieces) - len(refusals)
	for i, piece := range pieces {
		if refusal := refusals[i]; refusal != nil {
			j.result.note(ImportNote{File: file, Entry: describePiece(piece), Reason: refusalReason(refusal)})
		} else if loss, ok := losses[i]; ok {
			j.result.note(ImportNote{File: file, Entry: describePiece(piece), Reason: loss, Stored: true})
		}
	}
	return nil
}

func (d *draft) unknownZone() string {
	if d.event == nil {
		return ""
	}
	return fmt.Sprintf("%.100s", d.event.UnknownZone())
}

func (c *Collection) importDraft(ctx context.Context, t *step, h *head, d *draft) error {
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
}

// split cuts a file into its entries, within the memory for imports.
func (s *Service) split(ctx context.Context, kind Kind, data []byte, use func(pieces [][]byte) error) error {
	if len(data) > ImportMax {
		return ErrTooLarge
	}
	weight := max(int64(len(data)), ImportMax/2) // each piece has its time zones, so a small file can become large
	if err := s.importing.Acquire(ctx, weight); err != nil {
		return err
	}
	defer s.importing.Release(weight)
	pieces, err := cutFile(kind, data)
	if err != nil {
		return err
	}
	return use(pieces)
}

func cutFile(kind Kind, data []byte) ([][]byte, error) {
	cut := ical.Split
	if kind == AddressBook {
		cut = vcard.Split
	}
	pieces, err := cut(data)
	if err != nil || len(pieces) > ObjectsMax {
		return nil, cmp.Or(err, ErrTooMany)
	}
	return pieces, nil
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
