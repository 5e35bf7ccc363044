package vote

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
	"grange/internal/store/record"
)

// A step takes some round trips between homes, and a whole room votes in the same minute. So the ballots that wait at
// a node are stored in one step: a group commit.

const (
	// batchMax leaves room for two records of each ballot, and for all votes.
	batchMax = (association.WritesMax - votesMax) / 2
	// batchPatience is how long that step is tried. It does not end with the request of one of them.
	batchPatience = time.Minute
)

// queue has the ballots that wait at this node. Each has a request, so there are no more than of those.
type queue struct {
	turns record.Turns[string] // by sitting

	mu      sync.Mutex
	waiting []*casting
}

type casting struct {
	Ref
	by          *people.Person
	voter, code string
	marks       tally.Marks

	// These are touched only in the turn of the sitting.
	done bool
	err  error
}

func (q *queue) add(c *casting) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, c)
}

func (q *queue) take(wanted func(*casting) bool) (taken []*casting) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(c *casting) bool {
		takes := len(taken) < batchMax && wanted(c)
		if takes {
			taken = append(taken, c)
		}
		return takes
	})
	return taken
}

// Cast adds the ballot of a voter, and gives the code by which it is found among the published ones. The first ballot
// for a voter counts. The code of a secret one is stored only inside it.
func (s Service) Cast(ctx context.Context, by *people.Person, r Ref, voter string, marks tally.Marks) (string, error) {
	if !association.IsID(r.Sitting) {
		return "", association.ErrNotFound
	}
	hers := &casting{Ref: r, by: by, voter: voter, code: rand.Text()[:codeLength], marks: marks}
	s.queue.add(hers)
	defer s.queue.take(func(c *casting) bool { return c == hers })
	return hers.code, s.queue.turns.Do(ctx, r.Sitting, func() error {
		for !hers.done {
			s.castAll(ctx, r.Sitting, s.queue.take(func(c *casting) bool { return c.Sitting == r.Sitting }))
		}
		return hers.err
	})
}

func (s Service) castAll(ctx context.Context, sitting string, all []*casting) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), batchPatience)
	defer cancel()
	err := errBrokenOff
	defer func() { // also after a panic, or the others would wait for ever
		for _, c := range all {
			c.done, c.err = true, cmp.Or(err, c.err)
		}
	}()
	err = s.Affairs.Change(ctx, partitions+sitting, func(t *association.Step) error {
		m, err := s.readWhole(ctx, t)
		if err != nil {
			return err
		}
		changed := map[string]bool{}
		for _, c := range all {
			m.Reader = c.by
			if m.Presides, c.err = s.Presides(c.by, m.Circle); c.err == nil {
				c.err = step{t, m}.cast(ctx, c)
			}
			if c.err == nil {
				changed[c.Vote] = true
			}
		}
		for id := range changed {
			step{t, m}.saveVote(m.Vote(id))
		}
		return nil
	})
}

var errBrokenOff = errors.New("vote: storing the ballots broke off")

// cast changes nothing if it fails. The caller saves the vote.
func (t step) cast(ctx context.Context, c *casting) error {
	v, voter := t.Vote(c.Vote), t.Voter(c.voter)
	if v == nil {
		return association.ErrNotFound
	}
	right := t.right(v, voter)
	switch {
	case right == "":
		return association.ErrDenied
	case !v.TakesBallots(t.Today):
		return refuse("vote.closed")
	case !v.Fits(c.marks):
		return refuse("vote.bad-marks")
	}
	if err := t.checkNotCast(ctx, v, voter.ID); err != nil {
		return err
	}
	content, err := v.seal(c.Ref, append([]byte(c.code), c.marks...))
	if err != nil {
		return err
	}
	e, d := &envelope{By: c.by.ID, Content: content}, &Deputy{For: voter.Name}
	if proxy := t.Proxies[voter.ID]; right == ByProxy || !v.Present.has(voter) {
		if v.ByProxy[proxy.Holder] >= t.ProxiesMax { // one that was used and taken back still counts
			return refuse("vote.proxies-max")
		}
		set(&v.ByProxy, proxy.Holder, v.ByProxy[proxy.Holder]+1)
		d.Holder, d.ProxyEnteredBy = t.Holder(voter).Name, proxy.EnteredBy
	}
	if right == OnPaper {
		d.BallotEnteredBy = nameOf(c.by)
	}
	if right != Own {
		e.ByName = nameOf(c.by)
		association.Put(t.Step, v.deputyKey(voter.ID), &[]*Deputy{d})
	}
	association.Put(t.Step, v.ballotKey(voter.ID), e)
	v.Cast++
	return nil
}

func (t step) checkNotCast(ctx context.Context, v *Vote, voter string) error {
	if _, err := association.Get[envelope](ctx, t.Step, v.ballotKey(voter)); !errors.Is(err, association.ErrNotFound) {
		return cmp.Or(err, refuse("vote.twice"))
	}
	return nil
}
