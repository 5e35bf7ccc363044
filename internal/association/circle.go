package association

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

var (
	circleTable = db.Table[Circle]{Prefix: "circle/"} // by group
	noteTable   = db.Table[Note]{Prefix: "note/"}     // by group, day, id
)

const (
	notesMax = 2000 // of a circle
	// noteBytesMax is what the documents of a circle take together. They count for nobody's quota.
	noteBytesMax = 1 << 30
)

// Circle is a group that does a part of the association's work. Everybody with a login can read about it.
type Circle struct {
	Group *people.Group `json:"-"`
	// Contact is the id of who can be asked.
	Contact string `json:"contact"`
	// Calendar is the id of one of the group, whose next event is the next meeting. Without one, that is Next at Place.
	Calendar string `json:"calendar,omitempty"`
	Next     Day    `json:"next,omitempty"`
	Place    string `json:"place,omitempty"`
}

// Note is a decision of a circle, or a document such as its minutes.
type Note struct {
	ID       string    `json:"id"`
	Day      Day       `json:"day"`
	By       string    `json:"by"` // the id of a person
	Added    Day       `json:"added,omitempty"`
	Text     string    `json:"text"`
	Document *Document `json:"document,omitempty"`
	// Withdrawn is the id of who has struck it out. Its document is deleted then, and its text stays.
	Withdrawn string `json:"withdrawn,omitempty"`
}

func (n *Note) key(group string) string { return group + "/" + string(n.Day) + "/" + n.ID }

// Circles lists them by title.
func (s *Service) Circles(ctx context.Context) ([]*Circle, error) {
	return viewed(ctx, s, func(t *Step) (all []*Circle, err error) {
		err = circleTable.Scan(ctx, t, "", func(key string, c *Circle) (err error) {
			if c.Group, err = (people.Snapshot{View: s.Catalog.View()}).Group(key); err == nil {
				all = append(all, c)
			} else if !errors.Is(err, people.ErrNotFound) {
				return err
			}
			return nil
		})
		slices.SortFunc(all, func(a, b *Circle) int { return cmp.Compare(a.Group.Label(), b.Group.Label()) })
		return all, err
	})
}

// Leads tells whether somebody decides about the circle of a group: who looks after it, or presides.
func (s *Settings) Leads(p *people.Person, g *people.Group) bool {
	return slices.Contains(g.Managers, p.ID) || s.Allows(p, access.AssociationPreside)
}

// SetCircle makes a group a circle, or changes it; with nil it is none any more, and its notes are kept. Only who looks
// after the group can have one of its calendars shown.
func (s *Service) SetCircle(ctx context.Context, by *people.Person, g *people.Group, c *Circle) error {
	return s.paced(ctx, by, func(t *Step) error {
		was, err := circleTable.Get(ctx, t, g.ID)
		circleTable.Put(t.Txn, g.ID, c)
		switch {
		case err != nil && !errors.Is(err, ErrNotFound):
			return err
		case !t.Settings.Leads(by, g):
			return ErrDenied
		case c == nil:
			return nil
		case c.Calendar != "" && c.Calendar != cmp.Or(was, &Circle{}).Calendar && !slices.Contains(g.Managers, by.ID):
			return ErrDenied
		}
		return CheckTexts(200, c.Contact, c.Calendar, c.Place)
	})
}

func (t *Step) notes(ctx context.Context, group string) (all []*Note, err error) {
	if _, err := circleTable.Get(ctx, t, group); err != nil {
		return nil, err
	}
	err = noteTable.Scan(ctx, t, group+"/", func(_ string, n *Note) error {
		all = append(all, n)
		return nil
	})
	slices.Reverse(all)
	return all, err
}

// Notes lists those of a circle, the latest first.
func (s *Service) Notes(ctx context.Context, group string) ([]*Note, error) {
	return viewed(ctx, s, func(t *Step) ([]*Note, error) { return t.notes(ctx, group) })
}

// PutNoteDocument stores a file for AddNote. The caller calls Discard afterwards, in any case.
func (s *Service) PutNoteDocument(
	ctx context.Context, by *people.Person, name string, body io.Reader,
) (Document, error) {
	if err := s.Pace(by); err != nil {
		return Document{}, err
	}
	return s.putLoose(ctx, name, body)
}

// AddNote has a member of a circle add one under an id from NewID, once.
func (s *Service) AddNote(ctx context.Context, by *people.Person, group string, n Note) error {
	return s.paced(ctx, by, func(t *Step) error {
		n.By, n.Added, n.Withdrawn = by.ID, t.Today, ""
		all, err := t.notes(ctx, group)
		var bytes int64
		for _, one := range append(all, &n) {
			bytes += cmp.Or(one.Document, &Document{}).Size
		}
		switch err = cmp.Or(err, CheckTexts(2000, n.Text)); {
		case !by.Belongs(group) || !IsID(n.ID):
			return ErrDenied
		case n.Text == "" || n.Day == "":
			return Refuse(phrase.New("affairs.name"))
		case len(all) >= notesMax || bytes > noteBytesMax:
			return Refuse(phrase.New("affairs.too-many"))
		case err != nil || slices.ContainsFunc(all, func(one *Note) bool { return one.ID == n.ID }):
			return err
		}
		noteTable.Put(t.Txn, n.key(group), &n)
		if n.Document == nil {
			return nil
		}
		return t.keepDocument(ctx, *n.Document)
	})
}

// MayWithdraw tells whether somebody can strike a note out: who leads the circle, and for a week its author. After that
// it is the circle's, and who leaves in anger cannot take years of minutes with her.
func (s *Settings) MayWithdraw(p *people.Person, g *people.Group, n *Note, today Day) bool {
	return s.Leads(p, g) || n.By == p.ID && p.Belongs(g.ID) && today <= n.Added.Add(0, 0, 7)
}

// WithdrawNote strikes one out.
func (s *Service) WithdrawNote(ctx context.Context, by *people.Person, g *people.Group, id string) error {
	var document *Document
	err := s.paced(ctx, by, func(t *Step) error {
		all, err := t.notes(ctx, g.ID)
		i := slices.IndexFunc(all, func(n *Note) bool { return n.ID == id })
		if i < 0 || err != nil {
			return cmp.Or(err, ErrNotFound)
		}
		n := all[i]
		if !t.Settings.MayWithdraw(by, g, n, t.Today) {
			return ErrDenied
		}
		document, n.Document, n.Withdrawn = n.Document, nil, cmp.Or(n.Withdrawn, by.ID)
		noteTable.Put(t.Txn, n.key(g.ID), n)
		if document != nil {
			looseTable.Put(t.Txn, document.ID, &loose{Discarded: true})
		}
		return nil
	})
	if err == nil && document != nil {
		s.Discard(ctx, *document)
	}
	return err
}
