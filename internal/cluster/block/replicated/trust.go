package replicated

import (
	"errors"
	"time"

	"grange/internal/cluster/block"
)

// Two homes hold two copies, and a majority of two is both. So that one can be away, a node in another zone keeps its
// copy in trust: a witness, or a home that does not hold the block. It counts as the zone that it stands in for. There
// is a hint for the holder as ever, so that it gets its copy when it is back; then nobody needs the one in trust
// (package surplus).
//
// A witness has less room than a home. When it has none left, half of the zones that hold the block must do: the
// witness still agrees to the record, there is a hint for the home that is away, and whoever runs the cluster is told
// that there is only one copy.

// trustAfter is how long a holder that is up may fail before somebody else keeps its copy.
const trustAfter = time.Second

// trust is where a put stands with the copies in trust.
type trust struct {
	stored  int
	running int
	open    int  // that can be asked
	refused int  // have no room
	away    int  // zones that hold the block and cannot take it now
	half    bool // half of the zones that hold the block have it
	homes   bool // not only witnesses may keep copies
}

// full tells that there is no room for a copy in trust, and that this is a reason to refuse the block: homes have to
// have room. Where only a witness can help, half of the zones do.
func (t *trust) full() bool {
	return t.away > 0 && t.homes && t.refused > 0 && t.open+t.running+t.stored == 0
}

// helps tells whether copies in trust can still make up for broken disks, when so many of all zones work.
func (t *trust) helps(working, total int) bool {
	return t.open+t.running+t.stored > 0 || !t.homes && t.refused > 0 && 2*working >= total
}

// tallyTrust counts after tally.
func (p *put) tallyTrust(z *zones) {
	z.trust = trust{away: p.away(z), half: z.stored > 0 && 2*z.stored >= z.total}
	if z.trust.away == 0 {
		return
	}
	for _, h := range p.trustees {
		z.trust.homes = z.trust.homes || !h.Witness
		switch t := p.tries[h.Node]; {
		case t.stored:
			z.trust.stored++
		case t.running != nil:
			z.trust.running++
		case errors.Is(t.err, block.ErrNoSpace):
			z.trust.refused++
		case p.s.up(h.Node):
			z.trust.open++
		}
	}
}

// away counts the zones that hold the block, do not have it, and cannot take it for now. One that is full is not among
// them: that is for the operator to mend, and a witness would be full next.
func (p *put) away(z *zones) (away int) {
	if z.total == 0 || z.full > 0 {
		return 0
	}
	for _, t := range p.best() {
		failing := t.err != nil && (lasting(t.err) || time.Since(p.begun) > trustAfter)
		if !t.stored && (failing || !p.s.up(t.node)) {
			away++
		}
	}
	return away
}

// enough tells whether the copies in trust make up for what is missing.
func (z *zones) enough() bool {
	t := &z.trust
	if t.away == 0 || z.stored == 0 {
		return false
	}
	return z.stored+min(t.stored, t.away) >= z.needed() || t.half && !t.homes && t.refused > 0 && t.open+t.running+
		t.stored == 0
}

// entrust begins copies at those who hold them in trust, as many as are missing for a majority, and tells how many.
func (p *put) entrust(z *zones) (begun int) {
	missing := min(z.needed()-z.stored, z.trust.away) - z.trust.stored - z.trust.running
	for _, h := range p.trustees {
		t := p.tries[h.Node]
		if missing <= 0 || t.stored || t.running != nil || errors.Is(t.err, block.ErrNoSpace) || !p.ready(h.Node, t) {
			continue
		}
		if p.s.isFull(h.Node) {
			t.err = block.ErrNoSpace // nothing is sent to be refused
			continue
		}
		p.begin(h.Node, t)
		missing, begun = missing-1, begun+1
	}
	return begun
}
