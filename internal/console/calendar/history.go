package calendar

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/vcard"
	"grange/internal/console/shell"
)

const historyPage = 50

type historyLine struct {
	Sequence int64
	Time     time.Time
	Text     string
}

func showHistory(c *request, s *shelf) error {
	p := struct {
		*shelf
		Name  string
		Lines []historyLine
		Older int64
	}{shelf: s, Name: c.Param("name")}
	before, _ := strconv.ParseInt(c.Param("before"), 10, 64) // else from the latest on
	err := s.In.History(c.Ctx, p.Name, before, func(change *calendar.Change) bool {
		p.Lines = append(p.Lines, historyLine{change.Sequence, change.Time, c.tellChange(s, change)})
		if len(p.Lines) == historyPage {
			p.Older = change.Sequence
		}
		return p.Older == 0
	})
	if err != nil {
		return err
	}
	return c.Show("history", p)
}

// gist is what a version of an object is called, and for an event when it is.
func (c *request) gist(s *shelf, o *calendar.Object, instance time.Time) (title, when string) {
	if !s.Calendars() {
		card, _ := vcard.Parse(o.Data) // it was checked when it came
		title = vcard.Name(card)
	} else if e, err := s.In.Event(c.Ctx, o, instance, s.Zone); err == nil {
		title, when = e.Title, s.When(e.Start, e.End, e.AllDay)
	}
	return fmt.Sprintf("%.200s", cmp.Or(title, c.Language.Say("cal.untitled"))), when
}

func (c *request) tellChange(s *shelf, change *calendar.Change) string {
	var instance time.Time
	if s.Calendars() && change.Before != nil && change.After != nil {
		instance = cmp.Or(calendar.Differing(change.Before, change.After, s.Zone),
			calendar.Differing(change.After, change.Before, s.Zone))
	}
	say := c.Language.Say
	by := cmp.Or(change.By, say("history.somebody"))
	title, when := c.gist(s, cmp.Or(change.After, change.Before), instance)
	switch was, then := c.gist(s, cmp.Or(change.Before, change.After), instance); {
	case change.Before == nil:
		return say("history.made", by, title)
	case change.After == nil:
		return say("history.deleted", by, title)
	case then != when:
		return say("history.moved", by, title, then, when)
	case was != title:
		return say("history.renamed", by, was, title)
	}
	return say("history.changed", by, title)
}

func undoChange(c *request, s *shelf) error {
	sequence, err := strconv.ParseInt(c.Field("one")+c.Field("from"), 10, 64)
	left := 0
	switch {
	case err != nil:
		return shell.ErrForm
	case c.Field("one") != "":
		err = s.In.Undo(c.Ctx, sequence)
	default:
		left, err = s.In.UndoFrom(c.Ctx, sequence)
	}
	if err == nil && left > 0 {
		return shell.FormError("history.partly")
	}
	return c.Saved(s.About("/history", "name", c.Param("name")), err)
}

func forgetHistory(c *request, s *shelf) error {
	return c.Saved(s.About("/history"), s.In.ForgetHistory(c.Ctx))
}
