package association

import (
	"context"
	"slices"
)

// crowdMin is how many must have paid before it is told what people pay.
const crowdMin = 10

// Figures are about all who have one status.
type Figures struct {
	Persons, Organisations int
	// People are the persons, and those of the organisations.
	People int
	// Usual is the median of what persons have paid in the last twelve months, in whole units; nil: too few have.
	Usual *Cents
}

// Count adds up a register as of a day.
func Count(all []*Party, d Day) map[Status]Figures {
	counted := map[Status]Figures{}
	for _, s := range Statuses {
		var f Figures
		var paid []Cents
		for _, p := range all {
			if !p.Is(s, d) {
				continue
			}
			if f.People += max(1, p.People); p.People > 0 {
				f.Organisations++
				continue
			}
			f.Persons++
			if sum, ok := p.paidInYear(s, d); ok {
				paid = append(paid, sum)
			}
		}
		if slices.Sort(paid); len(paid) >= crowdMin {
			f.Usual = new((paid[len(paid)/2] + 50) / 100 * 100)
		}
		counted[s] = f
	}
	return counted
}

func (p *Party) paidInYear(s Status, last Day) (sum Cents, found bool) {
	for _, one := range p.Payments {
		if one.Status == s && one.Day <= last && one.Day > last.Add(-1, 0, 0) {
			sum, found = sum+one.Amount, true
		}
	}
	return sum, found
}

// Figures are those of today. They name nobody.
func (s *Service) Figures(ctx context.Context) (counted map[Status]Figures, err error) {
	err = s.Peek(ctx, Affairs, func(t *Step) error {
		all, err := t.Parties(ctx)
		counted = Count(all, t.Today)
		return err
	})
	return counted, err
}
