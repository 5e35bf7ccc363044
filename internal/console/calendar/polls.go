package calendar

import (
	"cmp"
	"strconv"
	"time"

	"grange/internal/calendar"
	"grange/internal/console/shell"
)

// pollRoutes are the organizer's pages below /polls, and the page of the link below /poll.
var pollRoutes = []*route{
	shell.Page("/polls", ownCollections, inHome(showPolls)),
	shell.Page("/polls/new", ownCollections, inHome(showPollForm)),
	shell.Form("/polls/new", "", ownCollections, inHome(createPoll)),
	shell.Form("/polls/new", "more", ownCollections, inHome(showPollForm)),
	shell.Page("/polls/{poll}", ownCollections, inPoll(showPoll)),
	shell.Form("/polls/{poll}", "close", ownCollections, inPoll(closePoll)),
	shell.Form("/polls/{poll}", "reopen", ownCollections, inPoll(closePoll)),
	shell.Form("/polls/{poll}", "remove-answer", ownCollections, inPoll(removePollAnswer)),
	shell.Form("/polls/{poll}", "delete", ownCollections, inPoll(deletePoll)),
	shell.Page("/polls/{poll}/choose", ownCollections, inPoll(showPollChoice)),
	shell.Form("/polls/{poll}/choose", "", ownCollections, inPoll(choosePollDate)),
	shell.Page("/poll/{code}", "", showPollToVisitor).ForAll(),
	shell.Form("/poll/{code}", "", "", answerPoll).ForAll(),
	shell.Form("/poll/{code}", "withdraw", "", withdrawPollAnswer).ForAll(),
}

// pollView is a poll with its results.
type pollView struct {
	*calendar.Poll
	Dates []pollDate
	Open  bool
	// HasTimes says that the zone matters.
	HasTimes bool
	// Manages says that the page is the organizer's.
	Manages bool
}

// pollDate is an option with its votes.
type pollDate struct {
	Index int
	// Day is the date and Hours the times, or "". Local is both in the reader's zone, if that has other times.
	Day, ShortDay, Hours, Local string
	Yes, IfNeeded               int
	// Best says that no option suits more people, with "yes" breaking ties.
	Best, Chosen bool
}

func (c *request) newPollView(p *calendar.Poll) *pollView {
	v := &pollView{Poll: p, Open: p.IsOpen(c.Now())}
	words := calendar.Words{Language: c.Language.Phrases()}
	zone := c.TimeZone()
	score := func(d pollDate) int { return (d.Yes+d.IfNeeded)*(calendar.MaxPollAnswers+1) + d.Yes }
	best := 0
	for i, o := range p.Options {
		d := pollDate{Index: i, Day: words.Date(o.Start), Chosen: p.Chosen != nil && *p.Chosen == i}
		d.ShortDay = words.Weekday(o.Start) + o.Start.Format(" 2/1")
		if !o.AllDay {
			v.HasTimes = true
			d.Hours = o.Start.Format(clockLayout) + "–" + o.End.Format(clockLayout)
			if local := o.Start.In(zone); zone != time.UTC && local.Format("-0700") != o.Start.Format("-0700") {
				d.Local = words.When(local, o.End.In(zone), false)
			}
		}
		for _, answer := range p.Answers {
			if answer.Votes[i] == calendar.VoteYes {
				d.Yes++
			}
			if answer.Votes[i] == calendar.VoteIfNeeded {
				d.IfNeeded++
			}
		}
		best = max(best, score(d))
		v.Dates = append(v.Dates, d)
	}
	for i, d := range v.Dates {
		v.Dates[i].Best = best > 0 && score(d) == best
	}
	return v
}

// ChosenDate is nil until the organizer has chosen.
func (v *pollView) ChosenDate() *pollDate {
	if v.Chosen == nil {
		return nil
	}
	return &v.Dates[*v.Chosen]
}

func showPolls(c *request, s *shelf) error {
	polls, err := s.home.Polls(c.Ctx)
	if err != nil {
		return err
	}
	var views []*pollView
	for _, p := range polls {
		views = append(views, c.newPollView(p))
	}
	return c.Show("polls", views)
}

// dateRow is what stands in the fields of one proposed date.
type dateRow struct{ Date, From, To string }

// postedDates returns the rows of the form, up to one more than a poll can have.
func postedDates(c *request) (rows []dateRow) {
	at := func(field string, i int) string {
		if values := c.HTTP.PostForm[field]; i < len(values) {
			return values[i]
		}
		return ""
	}
	for i := range min(len(c.HTTP.PostForm["date"]), calendar.MaxPollOptions+1) {
		rows = append(rows, dateRow{at("date", i), at("from", i), at("to", i)})
	}
	return rows
}

func showPollForm(c *request, s *shelf) error {
	const emptyRows = 3
	p := struct {
		Secret, Today string
		Zone          *time.Location
		Rows          []dateRow
		MaxRows       int
	}{
		Secret: cmp.Or(c.Field("secret"), calendar.NewID()), Today: c.Now().In(s.Zone).Format(time.DateOnly), Zone: s.Zone,
		Rows: postedDates(c), MaxRows: calendar.MaxPollOptions,
	}
	if c.Refused == "" || len(p.Rows) == 0 {
		p.Rows = append(p.Rows, make([]dateRow, min(emptyRows, max(0, p.MaxRows-len(p.Rows))))...)
	}
	return c.Show("poll-new", p)
}

// optionOf reads a row: a whole day without times, one hour without an end, and until the next day if the end is
// before the beginning. A time that the zone skips is refused.
func (s *shelf) optionOf(row dateRow) (calendar.PollOption, error) {
	if row.From == "" && row.To == "" && !s.dayOf(row.Date).IsZero() {
		day := s.dayOf(row.Date)
		return calendar.PollOption{Start: day, End: calendar.AddDays(day, 1), AllDay: true}, nil
	}
	start := s.timeOf(row.Date, row.From)
	end := start.Add(time.Hour)
	if row.To != "" {
		end = s.timeOf(row.Date, row.To)
	}
	if row.To != "" && row.To < row.From {
		end = s.timeOf(calendar.AddDays(start, 1).Format(time.DateOnly), row.To)
	}
	if start.IsZero() || start.Format(clockLayout) != row.From || !end.After(start) {
		return calendar.PollOption{}, shell.FormError("poll.bad-date")
	}
	return calendar.PollOption{Start: start, End: end}, nil
}

func createPoll(c *request, s *shelf) error {
	draft := calendar.Poll{
		Title: c.TrimmedField("title"), Location: c.TrimmedField("location"), Description: c.TextField("description"),
		Zone: s.Zone.String(),
	}
	if len(c.HTTP.PostForm["date"]) > calendar.MaxPollOptions+1 {
		return shell.ErrForm
	}
	for _, row := range postedDates(c) {
		if row.Date == "" { // its times may be copies of the row above
			continue
		}
		option, err := s.optionOf(row)
		if err != nil {
			return err
		}
		draft.Options = append(draft.Options, option)
	}
	id, err := s.home.CreatePoll(c.Ctx, c.Field("secret"), draft)
	if err != nil {
		return err
	}
	return c.Redirect("/polls/" + id)
}

// pollPage is a poll as its organizer sees it.
type pollPage struct {
	*pollView
	Shelf *shelf
	// Link is the address for participants; "": it is revoked.
	Link string
	// Choice is the date that she is about to choose.
	Choice pollDate
}

// Path is the address of the page.
func (p *pollPage) Path() string { return "/polls/" + p.ID }

func inPoll(handle func(*request, *pollPage) error) func(*request) error {
	return inHome(func(c *request, s *shelf) error {
		poll, err := s.home.Poll(c.Ctx, c.HTTP.PathValue("poll"))
		if err != nil {
			return err
		}
		p := &pollPage{pollView: c.newPollView(poll), Shelf: s}
		p.Manages = true
		if poll.Code != "" {
			p.Link = c.BaseURL + "/poll/" + poll.Code
		}
		return handle(c, p)
	})
}

func showPoll(c *request, p *pollPage) error { return c.Show("poll-manage", p) }

func closePoll(c *request, p *pollPage) error {
	return c.Saved(p.Path(), p.Shelf.home.SetPollClosed(c.Ctx, p.ID, c.Route.Form == "close"))
}

func removePollAnswer(c *request, p *pollPage) error {
	return c.Saved(p.Path(), p.Shelf.home.RemovePollAnswer(c.Ctx, p.ID, c.Field("answer")))
}

func deletePoll(c *request, p *pollPage) error {
	if err := p.Shelf.home.DeletePoll(c.Ctx, p.ID); err != nil {
		return err
	}
	return c.RedirectWithToast("/polls", shell.Toast{Text: c.Language.Say("poll.deleted")})
}

func (p *pollPage) readChoice(c *request) error {
	index, err := strconv.Atoi(c.Param("option"))
	if err != nil || index < 0 || index >= len(p.Dates) {
		return shell.ErrNoPage
	}
	p.Choice = p.Dates[index]
	return nil
}

func showPollChoice(c *request, p *pollPage) error {
	if err := p.readChoice(c); err != nil {
		return err
	}
	return c.Show("poll-choose", p)
}

func choosePollDate(c *request, p *pollPage) error {
	s := p.Shelf
	if err := cmp.Or(p.readChoice(c), s.chooseTarget(c)); err != nil {
		return err
	}
	name, err := s.In.ChoosePollDate(c.Ctx, p.ID, p.Choice.Index, c.HTTP.PostForm["invite"])
	return c.Saved(s.About("/event", "name", name), err)
}
