package association

import (
	"context"
	"slices"
	"time"
)

const (
	// figuresLast is how long they are not counted anew: strangers ask for them.
	figuresLast = 5 * time.Minute
	// crowdMin is how many must have paid before it is told what people pay.
	crowdMin = 10
)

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

type countedFigures struct {
	at time.Time
	of map[Status]Figures
}

// Figures are those of today, for everybody. They name nobody, and may be some minutes old.
func (s *Service) Figures(ctx context.Context) (map[Status]Figures, error) {
	if known := s.figures.Load(); known != nil && s.Now().Sub(known.at).Abs() < figuresLast {
		return known.of, nil
	}
	counted, err := viewed(ctx, s, func(t *Step) (*countedFigures, error) {
		all, err := t.Parties(ctx)
		return &countedFigures{t.Now, Count(all, t.Today)}, err
	})
	if err != nil {
		return nil, err
	}
	s.figures.Store(counted)
	return counted.of, nil
}
