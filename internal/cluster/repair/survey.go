package repair

import (
	"context"
	"time"

	"grange/internal/lib/id"
)

// surveying is a partition that is being compared.
type surveying struct {
	number    int
	rest      span // what is left of it
	found     partition
	undecided map[id.Group]bool
}

// surveyed is a piece of a partition that is being compared.
type surveyed struct {
	piece
	of *surveying
}

// surveyStep compares partitions for a while. Nothing is fetched.
func (r *Repair) surveyStep(ctx context.Context, layout Layout) error {
	todo := r.partitionsToDo(layout, false)
	if len(todo) == 0 {
		return r.endSurvey(layout)
	}
	s, err := r.open(ctx, layout.Share)
	if err != nil {
		return err
	}
	defer s.close()
	for begun := time.Now(); len(todo) > 0 && time.Since(begun) < stepTime; {
		done, err := r.surveyBatch(ctx, s, layout, todo)
		if err != nil {
			r.survey = nil // some pieces of it may not have been compared
			return err
		}
		todo = todo[done:]
	}
	return nil
}

// surveyBatch compares as many partitions together as the limits allow, and tells how many are done. Of the last one it
// may be only a part.
func (r *Repair) surveyBatch(ctx context.Context, s *session, layout Layout, todo []int) (done int, err error) {
	batch, err := r.surveyPieces(ctx, layout, todo)
	if err != nil {
		return 0, err
	}
	pieces := make([]piece, len(batch))
	for i := range batch {
		pieces[i] = batch[i].piece
	}
	found, err := s.compare(ctx, pieces, 0)
	if err != nil {
		return 0, err
	}
	for i, b := range batch {
		b.of.found.expected.add(found[i].expected)
		b.of.found.missing.add(found[i].missing)
		s.noteUndecided(b.of.undecided)
		if b.last != partitionSpan(b.of.number, layout.Partitions).last {
			continue
		}
		b.of.found.undecided = len(b.of.undecided)
		if err := r.compared(b.of.number, b.of.found); err != nil {
			return done, err
		}
		done++
	}
	return done, nil
}

// surveyPieces takes up the next pieces. A partition of which something is left then is r.survey.
func (r *Repair) surveyPieces(ctx context.Context, layout Layout, todo []int) (batch []surveyed, err error) {
	v, own := r.survey, 0
	r.survey = nil
	for len(todo) > 0 && len(batch) < piecesMax && own < r.limits.all {
		if v == nil || v.number != todo[0] {
			v = &surveying{
				number: todo[0], rest: partitionSpan(todo[0], layout.Partitions),
				found: partition{epoch: layout.Epoch}, undecided: map[id.Group]bool{},
			}
		}
		p, err := r.loadOwn(ctx, v.rest, r.limits.own)
		if err != nil {
			return nil, err
		}
		batch, own = append(batch, surveyed{p, v}), own+len(p.own)
		if p.last == v.rest.last {
			r.survey, todo = nil, todo[1:]
			continue
		}
		v.rest.first = after(p.last)
		r.survey = v
	}
	return batch, nil
}

// compared keeps what a comparison of a whole partition found.
func (r *Repair) compared(number int, p partition) error {
	p.at = time.Now()
	r.mu.Lock()
	p.round = r.mu.round.number
	first := p.missing.Blocks > 0 && r.mu.round.since.IsZero()
	if first {
		r.mu.round.since = p.at
	}
	r.mu.Unlock()
	if first {
		if err := r.keepRound(); err != nil {
			return err
		}
	}
	return r.keepPartition(number, p)
}

// endSurvey goes on with what is missing, or ends the round.
func (r *Repair) endSurvey(layout Layout) error {
	if len(r.partitionsToDo(layout, true)) == 0 {
		return r.endRound(layout)
	}
	r.mu.Lock()
	r.mu.round.phase = Mend
	r.mu.Unlock()
	return r.keepRound()
}
