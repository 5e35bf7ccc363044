package console

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote"
	"grange/internal/identity/people"
)

const (
	assemblyPath = "/assemblies/{sitting}"
	startsLayout = "2006-01-02T15:04"
)

var assemblyRoutes = []*route{
	page("/assemblies", ourAffairs, inVotes(showAssemblies)),
	form("/assemblies", "", ourAffairs, inVotes(planAssembly)),
	page(assemblyPath, ourAffairs, inVotes(showAssembly)),
	form(assemblyPath, "", ourAffairs, inVotes(planAssembly)),
	form(assemblyPath, "proxy", ourAffairs, inVotes(setProxy)),
	form(assemblyPath, "invite", ourAffairs, onSitting(vote.Service.Invite)),
	form(assemblyPath, "call-off", ourAffairs, onSitting(vote.Service.CallOff)),
	form(assemblyPath, "begin", ourAffairs, onSitting(vote.Service.Begin)),
	form(assemblyPath, "attend", ourAffairs, inVotes(noteAttendance)),
	form(assemblyPath, "end", ourAffairs, onSitting(vote.Service.End)),
	form(assemblyPath, "notes", ourAffairs, inVotes(setMinutesNotes)),
	form(assemblyPath, "sign", ourAffairs, inVotes(signMinutes)).afterLogin(),
	form(assemblyPath, "publish", ourAffairs, onSitting(vote.Service.PublishMinutes)),
}

// onSitting is for a form that is only a button.
func onSitting(do func(vote.Service, context.Context, *people.Person, string) error) func(*call) error {
	return inVotes(func(c *call, v *voting) error {
		return c.saved(c.r.URL.Path, do(v.votes, c.ctx, c.person(), v.ref.Sitting))
	})
}

// When writes a time in the zone of the association.
func (v *voting) When(t time.Time) string { return v.Say(vote.When(t, v.Settings)) }

// Notice is what the form of an assembly begins with.
func (v *voting) Notice() (n vote.Notice) {
	if v.Sitting != nil {
		n = v.Sitting.Assembly.Notice
	}
	return n
}

// Starts is the time of Notice as a field has it.
func (v *voting) Starts() string {
	if v.Sitting == nil {
		return ""
	}
	return v.Notice().Starts.In(v.Location()).Format(startsLayout)
}

func showAssemblies(_ *call, v *voting) error {
	return v.showSeries("assemblies", vote.Series{Assemblies: true})
}

func planAssembly(c *call, v *voting) error {
	starts, err := time.ParseInLocation(startsLayout, c.field("starts"), v.Location())
	if err != nil {
		return errForm
	}
	n := vote.Notice{Title: c.lines("title"), Starts: starts, Place: c.lines("place"), Agenda: c.lines("agenda")}
	plan, id := v.votes.Replan, v.ref.Sitting
	if id == "" {
		plan, id = v.votes.Plan, c.field("id")
	}
	return c.saved("/assemblies/"+id, plan(c.ctx, c.person(), id, c.terms(), n))
}

func showAssembly(c *call, v *voting) (err error) {
	if v.Sitting, err = v.votes.Sitting(c.ctx, c.person(), v.ref.Sitting); err != nil || v.Sitting.Assembly == nil {
		return cmp.Or(err, errNoPage)
	}
	minutes, err := v.votes.Minutes(c.ctx, c.person(), v.ref.Sitting)
	if err != nil {
		return err
	}
	return c.show("assembly", struct {
		*voting
		Minutes  *vote.Minutes
		NotesMax int
	}{v, minutes, vote.NotesMax})
}

// noteAttendance passes on only what she has changed since the list was shown.
func noteAttendance(c *call, v *voting) error {
	without := func(all, others []string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(id string) bool { return slices.Contains(others, id) })
	}
	is, was := c.r.PostForm["is"], strings.Fields(c.field("was"))
	return c.saved(c.r.URL.Path, v.votes.Attend(c.ctx, c.person(), v.ref.Sitting, without(is, was), without(was, is)))
}

func setMinutesNotes(c *call, v *voting) error {
	return c.saved(c.r.URL.Path, v.votes.SetNotes(c.ctx, c.person(), v.ref.Sitting, c.field("digest"), c.lines("notes")))
}

func signMinutes(c *call, v *voting) error {
	as := association.Office(c.field("as"))
	return c.saved(c.r.URL.Path, v.votes.Sign(c.ctx, c.person(), v.ref.Sitting, c.field("digest"), as))
}
