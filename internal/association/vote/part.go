package vote

import (
	"context"
	"errors"
	"slices"

	"grange/internal/association"
	"grange/internal/identity/people"
)

// Part is what one sitting has stored about a voter.
type Part struct {
	Day      association.Day `json:"day"`
	Assembly string          `json:"assembly,omitempty"` // its title
	Voter    string          `json:"voter"`
	Attended bool            `json:"attended,omitempty"`
	ProxyTo  string          `json:"proxy_to,omitempty"`
	Ballots  []OwnBallot     `json:"ballots,omitempty"`
}

// OwnBallot is one that was cast in a voter's name.
type OwnBallot struct {
	Question string `json:"question"`
	// CastBy is empty if she did it herself.
	CastBy string `json:"cast_by,omitempty"`
	Secret bool   `json:"secret"`
	// Says is empty unless the vote is open to all eyes and counted. Nothing links a secret one to her.
	Says string `json:"says,omitempty"`
}

// parts lists those of all voters for which a person has logged in. It reads every sitting, so it is not for pages.
func (s Service) parts(ctx context.Context, p *people.Person) (all []Part, _ error) {
	ids, err := s.sittingIDs(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		err := s.view(ctx, p, id, func(t step) error {
			for _, voter := range t.those(func(v *Voter) bool { return v.Person == p.ID }) {
				part, err := t.part(ctx, voter)
				if err != nil {
					return err
				}
				all = append(all, part)
			}
			return nil
		})
		if err != nil && !errors.Is(err, association.ErrNotFound) && !errors.Is(err, association.ErrDenied) {
			return nil, err
		}
	}
	slices.SortStableFunc(all, func(a, b Part) int { return a.Day.Time().Compare(b.Day.Time()) })
	return all, nil
}

func (t step) part(ctx context.Context, voter *Voter) (Part, error) {
	part := Part{Day: t.Day, Voter: voter.Name}
	if t.Assembly != nil {
		part.Assembly = t.Assembly.Title
		_, part.Attended = t.Assembly.Present[voter.ID]
	}
	if holder := t.Holder(voter); holder != nil {
		part.ProxyTo = holder.Name
	}
	for _, v := range t.Votes {
		e, err := ballotTable.Get(ctx, t.Step, v.voterKey(voter.ID))
		if errors.Is(err, association.ErrNotFound) {
			continue
		} else if err != nil {
			return part, err
		}
		hers := OwnBallot{Question: v.Title, CastBy: e.ByName, Secret: v.IsSecret()}
		if !v.IsSecret() && v.State == Counted { // the count has checked the marks
			hers.Says = v.Spell(e.Content[codeLength:])
		}
		part.Ballots = append(part.Ballots, hers)
	}
	return part, nil
}
