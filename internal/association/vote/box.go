package vote

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"

	"grange/internal/association"
	"grange/internal/association/vote/tally"
	"grange/internal/identity/people"
)

type casting struct {
	Ref
	by          *people.Person
	voter, code string
	marks       tally.Marks
}

// Cast adds the ballot of a voter, and gives the code by which it is found among the published ones. The first ballot
// for a voter counts. The code of a secret one is stored only inside it.
func (s Service) Cast(ctx context.Context, by *people.Person, r Ref, voter string, marks tally.Marks) (string, error) {
	if !association.IsID(r.Sitting) {
		return "", association.ErrNotFound
	}
	c := &casting{Ref: r, by: by, voter: voter, code: rand.Text()[:codeLength], marks: marks}
	return c.code, s.Affairs.Change(ctx, partitions+r.Sitting, func(t *association.Step) (err error) {
		// A whole room votes in the same minute. Ballots that share a group commit decode the roll only once.
		m, ok := t.Inherited.(*Sitting)
		if !ok {
			if m, err = s.readWhole(ctx, t); err != nil {
				return err
			}
		}
		m.Reader = by
		if m.Presides, err = s.Presides(by, m.Circle); err != nil {
			return err
		}
		t.Carry = m
		return step{t, m}.cast(ctx, c)
	})
}

// cast leaves the sitting unchanged if it fails, as the next ballot of the group commit may inherit it.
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
		deputyTable.Put(t.Txn, v.voterKey(voter.ID), &[]*Deputy{d})
	}
	ballotTable.Put(t.Txn, v.voterKey(voter.ID), e)
	v.Cast++
	t.saveVote(v)
	return nil
}

func (t step) checkNotCast(ctx context.Context, v *Vote, voter string) error {
	if _, err := ballotTable.Get(ctx, t.Step, v.voterKey(voter)); !errors.Is(err, association.ErrNotFound) {
		return cmp.Or(err, refuse("vote.twice"))
	}
	return nil
}
