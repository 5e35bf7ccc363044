package association

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
)

const (
	assemblyPath = "/assemblies/{sitting}"
	startsLayout = "2006-01-02T15:04"
)

var assemblyRoutes = []*route{
	shell.Page("/assemblies", ourAffairs, inVotes(showAssemblies)),
	shell.Form("/assemblies", "", ourAffairs, inVotes(planAssembly)),
	shell.Page(assemblyPath, ourAffairs, inVotes(showAssembly)),
	shell.Form(assemblyPath, "", ourAffairs, inVotes(planAssembly)),
	shell.Form(assemblyPath, "proxy", ourAffairs, inVotes(setProxy)),
	shell.Form(assemblyPath, "invite", ourAffairs, onSitting(vote.Service.Invite)),
	shell.Form(assemblyPath, "call-off", ourAffairs, onSitting(vote.Service.CallOff)),
	shell.Form(assemblyPath, "begin", ourAffairs, onSitting(vote.Service.Begin)),
	shell.Form(assemblyPath, "attend", ourAffairs, inVotes(noteAttendance)),
	shell.Form(assemblyPath, "end", ourAffairs, onSitting(vote.Service.End)),
	shell.Form(assemblyPath, "notes", ourAffairs, inVotes(setMinutesNotes)),
	shell.Form(assemblyPath, "sign", ourAffairs, inVotes(signMinutes)).AfterLogin(),
	shell.Form(assemblyPath, "publish", ourAffairs, onSitting(vote.Service.PublishMinutes)),
}

// onSitting is for a form that is only a button.
func onSitting(do func(vote.Service, context.Context, *people.Person, string) error) func(*request) error {
	return inVotes(func(c *request, v *voting) error {
		return c.Saved(c.HTTP.URL.Path, do(v.votes, c.Ctx, c.Person(), v.ref.Sitting))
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

func showAssemblies(_ *request, v *voting) error {
	return v.showSeries("assemblies", vote.Series{Assemblies: true})
}

func planAssembly(c *request, v *voting) error {
	starts, err := time.ParseInLocation(startsLayout, c.Field("starts"), v.Location())
	if err != nil {
		return shell.ErrForm
	}
	n := vote.Notice{
		Title: c.TextField("title"), Starts: starts, Place: c.TextField("place"), Agenda: c.TextField("agenda"),
	}
	plan, id := v.votes.Replan, v.ref.Sitting
	if id == "" {
		plan, id = v.votes.Plan, c.Field("id")
	}
	return c.Saved("/assemblies/"+id, plan(c.Ctx, c.Person(), id, c.terms(), n))
}

func showAssembly(c *request, v *voting) (err error) {
	if v.Sitting, err = v.votes.Sitting(c.Ctx, c.Person(), v.ref.Sitting); err != nil || v.Sitting.Assembly == nil {
		return cmp.Or(err, shell.ErrNoPage)
	}
	minutes, err := v.votes.Minutes(c.Ctx, c.Person(), v.ref.Sitting)
	if err != nil {
		return err
	}
	return c.Show("assembly", struct {
		*voting
		Minutes  *vote.Minutes
		NotesMax int
	}{v, minutes, vote.NotesMax})
}

// noteAttendance passes on only what she has changed since the list was shown.
func noteAttendance(c *request, v *voting) error {
	without := func(all, others []string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(id string) bool { return slices.Contains(others, id) })
	}
	is, was := c.HTTP.PostForm["is"], strings.Fields(c.Field("was"))
	return c.Saved(c.HTTP.URL.Path, v.votes.Attend(c.Ctx, c.Person(), v.ref.Sitting, without(is, was), without(was, is)))
}

func setMinutesNotes(c *request, v *voting) error {
	err := v.votes.SetNotes(c.Ctx, c.Person(), v.ref.Sitting, c.Field("digest"), c.TextField("notes"))
	return c.Saved(c.HTTP.URL.Path, err)
}

func signMinutes(c *request, v *voting) error {
	as := association.Office(c.Field("as"))
	return c.Saved(c.HTTP.URL.Path, v.votes.Sign(c.Ctx, c.Person(), v.ref.Sitting, c.Field("digest"), as))
}
