package association

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote"
	"grange/internal/association/vote/tally"
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

const votePath = "/votes/{sitting}/{vote}"

// voteRoutes never have marks or a tracking code in an address, where a log would keep them.
var voteRoutes = []*route{
	shell.Page("/votes", ourAffairs, inVotes(showVotes)),
	shell.Page("/votes/new", ourAffairs, inVotes(showNewVote)),
	shell.Form("/votes/new", "", ourAffairs, inVotes(createVote)),
	shell.Page(votePath, ourAffairs, inVotes(showVote)),
	shell.Form(votePath, "cast", ourAffairs, inVotes(castBallot)),
	shell.Form(votePath, "find", ourAffairs, inVotes(showVote)),
	shell.Form(votePath, "proxy", ourAffairs, inVotes(setProxy)),
	shell.Form(votePath, "invite", ourAffairs, onSitting(vote.Service.Invite)),
	shell.Form(votePath, "close", ourAffairs, inVotes(advanceVote)),
	shell.Form(votePath, "peel", ourAffairs, inVotes(advanceVote)),
	shell.Form(votePath, "publish", ourAffairs, inVotes(advanceVote)),
	shell.Form(votePath, "cancel", ourAffairs, inVotes(advanceVote)),
}

// voting is what the pages of votes and assemblies have in common.
type voting struct {
	*affairs
	votes vote.Service
	ref   vote.Ref // as far as the path names it
	// Sitting is the one that the page is about; nil: none.
	Sitting *vote.Sitting
}

func inVotes(handle func(*request, *voting) error) func(*request) error {
	return inAffairs(func(c *request, a *affairs) error {
		ref := vote.Ref{Sitting: c.HTTP.PathValue("sitting"), Vote: c.HTTP.PathValue("vote")}
		err := handle(c, &voting{affairs: a, votes: c.app.votes, ref: ref})
		if errors.Is(err, vote.ErrFormUsed) {
			c.HTTP.PostForm.Del("id") // the form comes back as a new one
		}
		return err
	})
}

// Say puts a phrase into the words of who asks.
func (v *voting) Say(p phrase.Phrase) string { return association.Say(v.req.Language.Phrases(), p) }

// NewID is for a form that makes something, so that sending it twice makes one.
func (v *voting) NewID() string { return cmp.Or(v.req.Field("id"), association.NewID()) }

// Terms are those of the sitting, or usual ones.
func (v *voting) Terms() vote.Terms {
	if v.Sitting == nil {
		return vote.Terms{ProxiesMax: 2}
	}
	return v.Sitting.Terms
}

func (c *request) terms() vote.Terms {
	return vote.Terms{Quorum: c.TextField("quorum"), ProxiesMax: int(shell.ParseUint32(c.Field("proxies")))}
}

func showVotes(c *request, v *voting) error {
	return v.showSeries("votes", vote.Series{Circle: c.Param("circle")})
}

func (v *voting) showSeries(name string, series vote.Series) (err error) {
	c, d := v.req, struct {
		*voting
		Group    *people.Group
		All      []*vote.Sitting
		Next     int
		Presides bool
	}{voting: v}
	if series.Circle != "" {
		if d.Group, err = c.People.Group(c.Ctx, series.Circle); err != nil {
			return err
		}
	}
	if d.Presides, err = v.votes.Presides(c.Person(), series.Circle); err != nil {
		return err
	}
	if d.All, d.Next, err = v.votes.List(c.Ctx, c.Person(), series, int(shell.ParseUint32(c.Param("from")))); err != nil {
		return err
	}
	return c.Show(name, d)
}

func showNewVote(c *request, v *voting) error {
	circle := c.Param("circle")
	if presides, err := v.votes.Presides(c.Person(), circle); !presides {
		return cmp.Or(err, shell.ErrForbidden)
	}
	everybody, err := c.People.Directory(c.Ctx)
	if err != nil {
		return err
	}
	able := slices.DeleteFunc(byLabel(everybody), func(p *people.Listed) bool {
		return circle != "" && !p.Belongs(circle)
	})
	// She herself is suggested as a teller, and another officer, or else anybody.
	tellers := [vote.TellersMax]string{c.Person().ID}
	for _, p := range able {
		officer := slices.Contains(slices.Concat(v.Officers[association.Chair], v.Officers[association.Secretary]), p.ID)
		if p.ID != tellers[0] && (tellers[1] == "" || officer) {
			tellers[1] = p.ID
		}
	}
	return c.Show("vote-new", struct {
		*voting
		Circle, Assembly, Kind string
		People                 []*people.Listed
		Tellers                []string
	}{v, circle, c.Param("assembly"), c.Param("kind"), able, tellers[:]})
}

func createVote(c *request, v *voting) (err error) {
	q := vote.Question{ID: c.Field("id"), Title: c.TextField("title"), Text: c.TextField("text")}
	if q.Until, err = association.OptionalDay(c.Field("until")); err != nil {
		return err
	}
	q.Majority, q.Grades = tally.Majority(c.Field("majority")), tally.List(c.Field("grades"))
	q.Seats = int(shell.ParseUint32(c.Field("seats")))
	for line := range strings.Lines(c.TextField("candidates")) {
		if line = strings.TrimSpace(line); line != "" {
			q.Candidates = append(q.Candidates, line)
		}
	}
	if c.Param("kind") == "hands" {
		q.Hands = &[3]int{
			int(shell.ParseUint32(c.Field("yes"))), int(shell.ParseUint32(c.Field("no"))),
			int(shell.ParseUint32(c.Field("abstain"))),
		}
	}
	if c.Field("manner") == "secret" {
		for i := range vote.TellersMax {
			if id := c.Field("teller" + strconv.Itoa(i)); id != "" {
				q.Tellers = append(q.Tellers, vote.Teller{Person: id})
			}
		}
		if !q.IsSecret() {
			return association.Refuse(phrase.New("vote.bad-tellers"))
		}
	}
	if id := c.Param("assembly"); id != "" {
		return c.Saved("/votes/"+id+"/"+q.ID, v.votes.Ask(c.Ctx, c.Person(), id, q))
	}
	return c.Saved("/votes/"+q.ID+"/"+q.ID, v.votes.Start(c.Ctx, c.Person(), c.Param("circle"), c.terms(), q))
}

// votePage is a vote as somebody finds it.
type votePage struct {
	*voting
	Vote *vote.Vote
	// Cast are her papers that are in the box, and Blank those that she can fill in.
	Cast, Blank []vote.Paper
	Deputies    []*vote.Deputy
	// Found is the ballot with the code that she has typed.
	Found tally.Marks
	// RecoveryKey says that the association has one, which opens the keys of tellers, too.
	RecoveryKey bool
}

// ClosesFrom is rounded up to what a page shows.
func (p *votePage) ClosesFrom() string {
	return p.When(p.Sitting.ClosesFrom(p.Vote).Add(time.Minute - 1))
}

// gradeBar is the part of one grade in a bar that is as long as there are ballots. Shade goes from 0, the best, to 6.
type gradeBar struct {
	Grade              string
	From, Count, Shade int
}

// Bars are those of the grades that a candidate got.
func (p *votePage) Bars(place tally.Place) (bars []gradeBar) {
	from := 0
	for grade, n := range place.Counts {
		if n > 0 {
			bars = append(bars, gradeBar{p.Vote.Grades[grade], from, n, grade * 6 / (len(place.Counts) - 1)})
		}
		from += n
	}
	return bars
}

func showVote(c *request, v *voting) error {
	poll, err := v.votes.Poll(c.Ctx, c.Person(), v.ref)
	if err != nil {
		return err
	}
	v.Sitting = poll.Sitting
	p := &votePage{voting: v, Vote: poll.Vote, Deputies: poll.Deputies}
	for _, paper := range poll.Papers {
		if paper.Cast {
			p.Cast = append(p.Cast, paper)
		} else if paper.Right != "" && p.Vote.TakesBallots(v.Today) {
			p.Blank = append(p.Blank, paper)
		}
	}
	if code := strings.ToUpper(c.TextField("code")); code != "" {
		ballots, err := v.votes.Ballots(c.Ctx, c.Person(), v.ref)
		if err != nil {
			return err
		}
		for _, b := range ballots {
			if its, _, _ := strings.Cut(b.Note, " "); its == code {
				p.Found = b.Marks
			}
		}
	}
	_, err = c.People.AssociationKey(c.Ctx)
	if p.RecoveryKey = err == nil; err != nil && !errors.Is(err, people.ErrNotFound) {
		return err
	}
	return c.Show("vote", p)
}

// castBallot takes one digit for each mark, so that neither the request nor the answer tells anything by its length.
func castBallot(c *request, v *voting) error {
	var marks tally.Marks
	for {
		mark := c.Field("m" + strconv.Itoa(len(marks)))
		if len(mark) != 1 {
			break
		}
		marks = append(marks, mark[0]-'0')
	}
	code, err := v.votes.Cast(c.Ctx, c.Person(), v.ref, c.Field("voter"), marks)
	if err != nil {
		return err
	}
	return c.ShowOnce("vote-cast", code)
}

func setProxy(c *request, v *voting) error {
	err := v.votes.SetProxy(c.Ctx, c.Person(), v.ref.Sitting, c.Field("giver"), c.Field("holder"))
	return c.Saved(c.HTTP.URL.Path, err)
}

func advanceVote(c *request, v *voting) (err error) {
	switch c.Route.Form {
	case "close":
		err = v.votes.Close(c.Ctx, c.Person(), v.ref)
	case "publish":
		err = v.votes.Publish(c.Ctx, c.Person(), v.ref)
	case "cancel":
		err = v.votes.Cancel(c.Ctx, c.Person(), v.ref, c.TextField("reason"))
	case "peel":
		var keys [][]byte
		if keys, err = c.Session.PrivateKeys(); err == nil {
			err = v.votes.Peel(c.Ctx, c.Person(), keys, v.ref)
		}
	}
	return c.Saved(c.HTTP.URL.Path, err)
}
