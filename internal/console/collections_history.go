package console

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"grange/internal/calendar"
	"grange/internal/calendar/vcard"
)

const historyPage = 50

type historyLine struct {
	Sequence int64
	Time     time.Time
	Text     string
}

func showHistory(c *call, s *shelf) error {
	p := struct {
		*shelf
		Name  string
		Lines []historyLine
		Older int64
	}{shelf: s, Name: c.param("name")}
	before, _ := strconv.ParseInt(c.param("before"), 10, 64) // else from the latest on
	err := s.In.History(c.ctx, p.Name, before, func(change *calendar.Change) bool {
		p.Lines = append(p.Lines, historyLine{change.Sequence, change.Time, c.tellChange(s, change)})
		if len(p.Lines) == historyPage {
			p.Older = change.Sequence
		}
		return p.Older == 0
	})
	if err != nil {
		return err
	}
	return c.show("history", p)
}

// gist is what a version of an object is called, and for an event when it is.
func (c *call) gist(s *shelf, o *calendar.Object, instance time.Time) (title, when string) {
	if !s.Calendars() {
		card, _ := vcard.Parse(o.Data) // it was checked when it came
		title = vcard.Name(card)
	} else if e, err := s.In.Event(c.ctx, o, instance, s.Zone); err == nil {
		title, when = e.Title, s.When(e.Start, e.End, e.AllDay)
	}
	return fmt.Sprintf("%.200s", cmp.Or(title, c.language.say("cal.untitled"))), when
}

func (c *call) tellChange(s *shelf, change *calendar.Change) string {
	var instance time.Time
	if s.Calendars() && change.Before != nil && change.After != nil {
		instance = cmp.Or(calendar.Differing(change.Before, change.After, s.Zone),
			calendar.Differing(change.After, change.Before, s.Zone))
	}
	say := c.language.say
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

func undoChange(c *call, s *shelf) error {
	sequence, err := strconv.ParseInt(c.field("one")+c.field("from"), 10, 64)
	left := 0
	switch {
	case err != nil:
		return errForm
	case c.field("one") != "":
		err = s.In.Undo(c.ctx, sequence)
	default:
		left, err = s.In.UndoFrom(c.ctx, sequence)
	}
	if err == nil && left > 0 {
		return sentence("history.partly")
	}
	return c.saved(s.About("/history", "name", c.param("name")), err)
}

func forgetHistory(c *call, s *shelf) error {
	return c.saved(s.About("/history"), s.In.ForgetHistory(c.ctx))
}
