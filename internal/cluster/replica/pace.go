package replica

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/id"
)

const (
	// paceFades is how much of a replica's pace is left in mind after a question that went to another one: one that is
	// twice as slow as the best is tried again after about 35 questions.
	paceFades = 0.98
	// paceOfFailure is the pace of a replica that failed or kept silent.
	paceOfFailure = 2 * time.Second
)

// paces are how long the replicas of groups that are elsewhere take to answer. The nearest one is not always the
// quickest: while a barrier costs a round trip to the leader, the leader itself is. One that is slow is passed over for
// a while.
//
// It is the zero value at first, and has one entry for each group and replica.
type paces struct {
	mu      sync.Mutex
	byGroup map[id.Group]map[id.Node]*pace
}

type pace struct {
	took  time.Duration // smoothed
	faded time.Duration // what is left of it in mind: what counts
}

// order sorts the replicas of a group by their pace, those that were never asked first. Replicas of the same pace stay
// in their order.
func (p *paces) order(g id.Group, replicas []id.Node) []id.Node {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := p.byGroup[g]
	faded := func(n id.Node) time.Duration {
		if k := known[n]; k != nil {
			return k.faded
		}
		return 0
	}
	ordered := slices.Clone(replicas)
	slices.SortStableFunc(ordered, func(a, b id.Node) int { return cmp.Compare(faded(a), faded(b)) })
	for i, n := range ordered {
		switch k := known[n]; {
		case k == nil:
		case i == 0:
			k.faded = k.took // one question tries it, not all that come meanwhile
		default:
			k.faded = time.Duration(float64(k.faded) * paceFades)
		}
	}
	return ordered
}

// answered notes how long a replica took.
func (p *paces) answered(g id.Group, n id.Node, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.ofLocked(g, n)
	if k.took == 0 || k.took >= paceOfFailure {
		k.took = took
	} else {
		k.took += (took - k.took) / 4
	}
	k.faded = k.took
}

// failed notes that a replica gave no answer.
func (p *paces) failed(g id.Group, n id.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.ofLocked(g, n)
	k.took, k.faded = paceOfFailure, paceOfFailure
}

func (p *paces) ofLocked(g id.Group, n id.Node) *pace {
	if p.byGroup == nil {
		p.byGroup = make(map[id.Group]map[id.Node]*pace)
	}
	if p.byGroup[g] == nil {
		p.byGroup[g] = make(map[id.Node]*pace)
	}
	if p.byGroup[g][n] == nil {
		p.byGroup[g][n] = new(pace)
	}
	return p.byGroup[g][n]
}
