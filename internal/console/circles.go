package console

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/identity/people"
	"grange/internal/mail/mta"
)

var circleRoutes = []*route{
	page("/circles", ourAffairs, inAffairs(showCircles)),
	form("/circles", "", ourAffairs, inAffairs(makeCircle)),
	page("/circles/{group}", ourAffairs, inAffairs(showCircle)),
	form("/circles/{group}", "", ourAffairs, inAffairs(changeCircle)),
	form("/circles/{group}", "note", ourAffairs, inAffairs(addCircleNote)).transfer(),
	form("/circles/{group}", "withdraw", ourAffairs, inAffairs(withdrawCircleNote)),
	page("/figures", "", showFigures).forAll(),
}

type circleFacts struct {
	*association.Circle
	Asked            *people.Person // nil: she has left it
	Address, Meeting string
}

func (a *affairs) factsOf(circle *association.Circle) (circleFacts, error) {
	f, c := circleFacts{Circle: circle}, a.call
	if p := a.Who(circle.Contact); p != nil && p.State == people.Active && p.Belongs(circle.Group.ID) {
		own, err := mta.OwnAddresses(a.service.Catalog.View(), p.ID)
		if f.Asked, f.Address = p, cmp.Or(own...); err != nil {
			return f, err
		}
	}
	if circle.Next >= a.Today {
		f.Meeting = strings.TrimSuffix(a.Date(circle.Next)+" · "+circle.Place, " · ")
	}
	if circle.Calendar == "" || c.server.o.Calendars == nil {
		return f, nil
	}
	in, err := c.server.o.Calendars.OfGroup(c.ctx, circle.Group.ID, circle.Calendar)
	next, err := a.coming(c.ctx, 1, in, err)
	if len(next) > 0 {
		f.Meeting = strings.Join(next[0][:], " · ")
	}
	return f, err
}

func showCircles(c *call, a *affairs) error {
	circles, err := a.service.Circles(c.ctx)
	groups, failure := c.server.o.People.Groups(c.ctx)
	facts := make([]circleFacts, len(circles))
	for i := 0; err == nil && i < len(circles); i++ {
		facts[i], err = a.factsOf(circles[i])
	}
	if err = cmp.Or(err, failure); err != nil {
		return err
	}
	return c.show("circles", struct {
		Circles []circleFacts
		Groups  []*people.Group // that she can make one
	}{facts, slices.DeleteFunc(groups, func(g *people.Group) bool {
		return !a.Leads(c.person(), g) || circleAmong(circles, g) != nil
	})})
}

func circleAmong(all []*association.Circle, g *people.Group) *association.Circle {
	if i := slices.IndexFunc(all, func(one *association.Circle) bool { return one.Group.ID == g.ID }); i >= 0 {
		return all[i]
	}
	return nil
}

func makeCircle(c *call, a *affairs) error {
	g, err := c.server.o.People.Group(c.ctx, c.field("group"))
	if err != nil {
		return err
	}
	circle := &association.Circle{Contact: cmp.Or(g.Managers...)}
	return c.saved("/circles/"+g.ID, a.service.SetCircle(c.ctx, c.person(), g, circle))
}

func showCircle(c *call, a *affairs) error {
	circles, err := a.service.Circles(c.ctx)
	if err != nil || circleAmong(circles, c.group) == nil {
		return cmp.Or(err, errNoPage)
	}
	p := struct {
		circleFacts
		Members   []*people.Person
		Calendars []*calendar.Collection
		Notes     []*association.Note
		NewID     string
		Older     int
	}{NewID: cmp.Or(c.field("id"), association.NewID())}
	var errs [4]error
	p.circleFacts, errs[0] = a.factsOf(circleAmong(circles, c.group))
	p.Members, errs[1] = c.server.o.People.Members(c.ctx, c.group.ID)
	p.Notes, errs[2] = a.service.Notes(c.ctx, c.group.ID)
	_, closed := c.session.PrivateKey()
	if closed == nil && c.server.o.Calendars != nil && slices.Contains(c.group.Managers, c.person().ID) {
		errs[3] = c.withShelf(calendar.Calendar, func(s *shelf) error {
			p.Calendars = slices.DeleteFunc(s.All, func(one *calendar.Collection) bool { return one.Owner.ID != c.group.ID })
			return nil
		})
	}
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}
	p.Notes, p.Older = pageFrom(p.Notes, c.position("from"), historyPage)
	return c.show("circle", p)
}

func changeCircle(c *call, a *affairs) error {
	if c.field("end") != "" {
		return c.saved("/circles", a.service.SetCircle(c.ctx, c.person(), c.group, nil))
	}
	next, err := association.OptionalDay(c.field("next"))
	if err != nil {
		return err
	}
	return c.saved(c.r.URL.Path, a.service.SetCircle(c.ctx, c.person(), c.group, &association.Circle{
		Contact: c.field("contact"), Calendar: c.field("calendar"), Next: next, Place: c.lines("place"),
	}))
}

func addCircleNote(c *call, a *affairs) error {
	if !c.person().Belongs(c.group.ID) {
		return errForbidden
	}
	var n association.Note
	err := c.receiveForm(func(name string, file io.Reader) error {
		stored, err := a.service.PutNoteDocument(c.ctx, c.person(), name, file)
		if err == nil {
			n.Document = &stored
		}
		return err
	})
	if n.ID, n.Text = c.field("id"), c.lines("text"); err == nil {
		n.Day, err = association.ParseDay(c.field("day"))
	}
	if err == nil {
		err = a.service.AddNote(c.ctx, c.person(), c.group.ID, n)
	}
	if n.Document != nil {
		a.service.Discard(c.ctx, *n.Document)
	}
	return c.saved(c.r.URL.Path, err)
}

func withdrawCircleNote(c *call, a *affairs) error {
	return c.saved(c.r.URL.Path, a.service.WithdrawNote(c.ctx, c.person(), c.group, c.field("note")))
}
