package association

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"grange/internal/association"
	"grange/internal/calendar"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/mail/mta"
)

var circleRoutes = []*route{
	shell.Page("/circles", ourAffairs, inAffairs(showCircles)),
	shell.Form("/circles", "", ourAffairs, inAffairs(makeCircle)),
	shell.Page("/circles/{group}", ourAffairs, inAffairs(showCircle)),
	shell.Form("/circles/{group}", "", ourAffairs, inAffairs(changeCircle)),
	shell.Form("/circles/{group}", "note", ourAffairs, inAffairs(addCircleNote)).Streaming(),
	shell.Form("/circles/{group}", "withdraw", ourAffairs, inAffairs(withdrawCircleNote)),
	shell.Page("/figures", "", showFigures).ForAll(),
}

const notesPerPage = 50

type circleFacts struct {
	*association.Circle
	Asked            *people.Person // nil: she has left it
	Address, Meeting string
}

func (a *affairs) factsOf(circle *association.Circle) (circleFacts, error) {
	f, c := circleFacts{Circle: circle}, a.req
	if p := a.Who(circle.Contact); p != nil && p.State == people.Active && p.Belongs(circle.Group.ID) {
		own, err := mta.OwnAddresses(a.service.Catalog.View(), p.ID)
		if f.Asked, f.Address = p, cmp.Or(own...); err != nil {
			return f, err
		}
	}
	if circle.Next >= a.Today {
		f.Meeting = strings.TrimSuffix(a.Date(circle.Next)+" · "+circle.Place, " · ")
	}
	if circle.Calendar == "" || c.app.Calendars == nil {
		return f, nil
	}
	in, err := c.app.Calendars.OfGroup(c.Ctx, circle.Group.ID, circle.Calendar)
	next, err := a.coming(c.Ctx, 1, in, err)
	if len(next) > 0 {
		f.Meeting = strings.Join(next[0][:], " · ")
	}
	return f, err
}

func showCircles(c *request, a *affairs) error {
	circles, err := a.service.Circles(c.Ctx)
	groups, failure := c.People.Groups(c.Ctx)
	facts := make([]circleFacts, len(circles))
	for i := 0; err == nil && i < len(circles); i++ {
		facts[i], err = a.factsOf(circles[i])
	}
	if err = cmp.Or(err, failure); err != nil {
		return err
	}
	return c.Show("circles", struct {
		Circles []circleFacts
		Groups  []*people.Group // that she can make one
	}{facts, slices.DeleteFunc(groups, func(g *people.Group) bool {
		return !a.Leads(c.Person(), g) || circleAmong(circles, g) != nil
	})})
}

func circleAmong(all []*association.Circle, g *people.Group) *association.Circle {
	if i := slices.IndexFunc(all, func(one *association.Circle) bool { return one.Group.ID == g.ID }); i >= 0 {
		return all[i]
	}
	return nil
}

func makeCircle(c *request, a *affairs) error {
	g, err := c.People.Group(c.Ctx, c.Field("group"))
	if err != nil {
		return err
	}
	circle := &association.Circle{Contact: cmp.Or(g.Managers...)}
	return c.Saved("/circles/"+g.ID, a.service.SetCircle(c.Ctx, c.Person(), g, circle))
}

func showCircle(c *request, a *affairs) error {
	circles, err := a.service.Circles(c.Ctx)
	if err != nil || circleAmong(circles, c.Group) == nil {
		return cmp.Or(err, shell.ErrNoPage)
	}
	p := struct {
		circleFacts
		Members   []*people.Person
		Calendars []*calendar.Collection
		Notes     []*association.Note
		NewID     string
		Older     int
	}{NewID: cmp.Or(c.Field("id"), association.NewID())}
	var errs [4]error
	p.circleFacts, errs[0] = a.factsOf(circleAmong(circles, c.Group))
	p.Members, errs[1] = c.People.Members(c.Ctx, c.Group.ID)
	p.Notes, errs[2] = a.service.Notes(c.Ctx, c.Group.ID)
	_, closed := c.Session.PrivateKey()
	if closed == nil && c.app.Calendars != nil && slices.Contains(c.Group.Managers, c.Person().ID) {
		p.Calendars, errs[3] = c.app.GroupCalendars(c.Request, c.Group.ID)
	}
	if err := cmp.Or(errs[:]...); err != nil {
		return err
	}
	p.Notes, p.Older = shell.Paginate(p.Notes, c.OffsetParam("from"), notesPerPage)
	return c.Show("circle", p)
}

func changeCircle(c *request, a *affairs) error {
	if c.Field("end") != "" {
		return c.Saved("/circles", a.service.SetCircle(c.Ctx, c.Person(), c.Group, nil))
	}
	next, err := association.OptionalDay(c.Field("next"))
	if err != nil {
		return err
	}
	return c.Saved(c.HTTP.URL.Path, a.service.SetCircle(c.Ctx, c.Person(), c.Group, &association.Circle{
		Contact: c.Field("contact"), Calendar: c.Field("calendar"), Next: next, Place: c.TextField("place"),
	}))
}

func addCircleNote(c *request, a *affairs) error {
	if !c.Person().Belongs(c.Group.ID) {
		return shell.ErrForbidden
	}
	var n association.Note
	err := c.ReceiveForm(func(name string, file io.Reader) error {
		stored, err := a.service.PutNoteDocument(c.Ctx, c.Person(), name, file)
		if err == nil {
			n.Document = &stored
		}
		return err
	})
	if n.ID, n.Text = c.Field("id"), c.TextField("text"); err == nil {
		n.Day, err = association.ParseDay(c.Field("day"))
	}
	if err == nil {
		err = a.service.AddNote(c.Ctx, c.Person(), c.Group.ID, n)
	}
	if n.Document != nil {
		a.service.Discard(c.Ctx, *n.Document)
	}
	return c.Saved(c.HTTP.URL.Path, err)
}

func withdrawCircleNote(c *request, a *affairs) error {
	return c.Saved(c.HTTP.URL.Path, a.service.WithdrawNote(c.Ctx, c.Person(), c.Group, c.Field("note")))
}
