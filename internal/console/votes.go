package console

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
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

const votePath = "/votes/{sitting}/{vote}"

// voteRoutes never have marks or a tracking code in an address, where a log would keep them.
var voteRoutes = []*route{
	page("/votes", ourAffairs, inVotes(showVotes)),
	page("/votes/new", ourAffairs, inVotes(showNewVote)),
	form("/votes/new", "", ourAffairs, inVotes(createVote)),
	page(votePath, ourAffairs, inVotes(showVote)),
	form(votePath, "cast", ourAffairs, inVotes(castBallot)),
	form(votePath, "find", ourAffairs, inVotes(showVote)),
	form(votePath, "proxy", ourAffairs, inVotes(setProxy)),
	form(votePath, "invite", ourAffairs, onSitting(vote.Service.Invite)),
	form(votePath, "close", ourAffairs, inVotes(advanceVote)),
	form(votePath, "peel", ourAffairs, inVotes(advanceVote)),
	form(votePath, "publish", ourAffairs, inVotes(advanceVote)),
	form(votePath, "cancel", ourAffairs, inVotes(advanceVote)),
}

// voting is what the pages of votes and assemblies have in common.
type voting struct {
	*affairs
	votes vote.Service
	ref   vote.Ref // as far as the path names it
	// Sitting is the one that the page is about; nil: none.
	Sitting *vote.Sitting
}

func inVotes(handle func(*call, *voting) error) func(*call) error {
	return inAffairs(func(c *call, a *affairs) error {
		ref := vote.Ref{Sitting: c.r.PathValue("sitting"), Vote: c.r.PathValue("vote")}
		err := handle(c, &voting{affairs: a, votes: c.server.votes, ref: ref})
		if errors.Is(err, vote.ErrFormUsed) {
			c.r.PostForm.Del("id") // the form comes back as a new one
		}
		return err
	})
}

// Say puts a phrase into the words of who asks.
func (v *voting) Say(p phrase.Phrase) string { return association.Say(v.call.language.phrases(), p) }

// NewID is for a form that makes something, so that sending it twice makes one.
func (v *voting) NewID() string { return cmp.Or(v.call.field("id"), association.NewID()) }

// Terms are those of the sitting, or usual ones.
func (v *voting) Terms() vote.Terms {
	if v.Sitting == nil {
		return vote.Terms{ProxiesMax: 2}
	}
	return v.Sitting.Terms
}

func (c *call) terms() vote.Terms {
	return vote.Terms{Quorum: c.lines("quorum"), ProxiesMax: int(number32(c.field("proxies")))}
}

func showVotes(c *call, v *voting) error {
	return v.showSeries("votes", vote.Series{Circle: c.param("circle")})
}

func (v *voting) showSeries(name string, series vote.Series) (err error) {
	c, d := v.call, struct {
		*voting
		Group    *people.Group
		All      []*vote.Sitting
		Next     int
		Presides bool
	}{voting: v}
	if series.Circle != "" {
		if d.Group, err = c.server.o.People.Group(c.ctx, series.Circle); err != nil {
			return err
		}
	}
	if d.Presides, err = v.votes.Presides(c.person(), series.Circle); err != nil {
		return err
	}
	if d.All, d.Next, err = v.votes.List(c.ctx, c.person(), series, int(number32(c.param("from")))); err != nil {
		return err
	}
	return c.show(name, d)
}

func showNewVote(c *call, v *voting) error {
	circle := c.param("circle")
	if presides, err := v.votes.Presides(c.person(), circle); !presides {
		return cmp.Or(err, errForbidden)
	}
	everybody, err := c.server.o.People.Directory(c.ctx)
	if err != nil {
		return err
	}
	able := slices.DeleteFunc(byLabel(everybody), func(p *people.Listed) bool {
		return circle != "" && !p.Belongs(circle)
	})
	// She herself is suggested as a teller, and another officer, or else anybody.
	tellers := [vote.TellersMax]string{c.person().ID}
	for _, p := range able {
		officer := slices.Contains(slices.Concat(v.Officers[association.Chair], v.Officers[association.Secretary]), p.ID)
		if p.ID != tellers[0] && (tellers[1] == "" || officer) {
			tellers[1] = p.ID
		}
	}
	return c.show("vote-new", struct {
		*voting
		Circle, Assembly, Kind string
		People                 []*people.Listed
		Tellers                []string
	}{v, circle, c.param("assembly"), c.param("kind"), able, tellers[:]})
}

func createVote(c *call, v *voting) (err error) {
	q := vote.Question{ID: c.field("id"), Title: c.lines("title"), Text: c.lines("text")}
	if q.Until, err = association.OptionalDay(c.field("until")); err != nil {
		return err
	}
	q.Majority, q.Grades = tally.Majority(c.field("majority")), tally.List(c.field("grades"))
	q.Seats = int(number32(c.field("seats")))
	for line := range strings.Lines(c.lines("candidates")) {
		if line = strings.TrimSpace(line); line != "" {
			q.Candidates = append(q.Candidates, line)
		}
	}
	if c.param("kind") == "hands" {
		q.Hands = &[3]int{int(number32(c.field("yes"))), int(number32(c.field("no"))), int(number32(c.field("abstain")))}
	}
	if c.field("manner") == "secret" {
		for i := range vote.TellersMax {
			if id := c.field("teller" + strconv.Itoa(i)); id != "" {
				q.Tellers = append(q.Tellers, vote.Teller{Person: id})
			}
		}
		if !q.IsSecret() {
			return association.Refuse(phrase.New("vote.bad-tellers"))
		}
	}
	if id := c.param("assembly"); id != "" {
		return c.saved("/votes/"+id+"/"+q.ID, v.votes.Ask(c.ctx, c.person(), id, q))
	}
	return c.saved("/votes/"+q.ID+"/"+q.ID, v.votes.Start(c.ctx, c.person(), c.param("circle"), c.terms(), q))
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

func showVote(c *call, v *voting) error {
	poll, err := v.votes.Poll(c.ctx, c.person(), v.ref)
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
	if code := strings.ToUpper(c.lines("code")); code != "" {
		ballots, err := v.votes.Ballots(c.ctx, c.person(), v.ref)
		if err != nil {
			return err
		}
		for _, b := range ballots {
			if its, _, _ := strings.Cut(b.Note, " "); its == code {
				p.Found = b.Marks
			}
		}
	}
	_, err = c.server.o.People.AssociationKey(c.ctx)
	if p.RecoveryKey = err == nil; err != nil && !errors.Is(err, people.ErrNotFound) {
		return err
	}
	return c.show("vote", p)
}

// castBallot takes one digit for each mark, so that neither the request nor the answer tells anything by its length.
func castBallot(c *call, v *voting) error {
	var marks tally.Marks
	for {
		mark := c.field("m" + strconv.Itoa(len(marks)))
		if len(mark) != 1 {
			break
		}
		marks = append(marks, mark[0]-'0')
	}
	code, err := v.votes.Cast(c.ctx, c.person(), v.ref, c.field("voter"), marks)
	if err != nil {
		return err
	}
	return c.showOnce("vote-cast", code)
}

func setProxy(c *call, v *voting) error {
	return c.saved(c.r.URL.Path, v.votes.SetProxy(c.ctx, c.person(), v.ref.Sitting, c.field("giver"), c.field("holder")))
}

func advanceVote(c *call, v *voting) (err error) {
	switch c.route.do {
	case "close":
		err = v.votes.Close(c.ctx, c.person(), v.ref)
	case "publish":
		err = v.votes.Publish(c.ctx, c.person(), v.ref)
	case "cancel":
		err = v.votes.Cancel(c.ctx, c.person(), v.ref, c.lines("reason"))
	case "peel":
		var keys [][]byte
		if keys, err = c.session.PrivateKeys(); err == nil {
			err = v.votes.Peel(c.ctx, c.person(), keys, v.ref)
		}
	}
	return c.saved(c.r.URL.Path, err)
}
