package repair

import (
	"context"
	"slices"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/lib/id"
)

const (
	proofsMax  = 4  // comparisons of one chunk after the first
	stalledMax = 2  // batches of which nothing could be fetched, after which the round ends
	mendsMax   = 64 // partitions that are mended at a time: when little is missing in each, one batch is for many
)

// outcome is what became of the attempt to fetch a block.
type outcome uint8

const (
	untried    outcome = iota
	notNamed           // any more: there is nothing to do
	isHere             // it was fetched, or came by itself
	notFetched         // there may be a good copy, or not: nobody could be asked
	lostForNow         // no node has a good copy
)

// mending is a partition that is being mended.
type mending struct {
	number    int
	rest      span // what is left of it, the chunk included
	found     partition
	undecided map[id.Group]bool
	chunk     *chunk // nil: the next one is to be found
	done      bool
}

// chunk is a piece of a partition in which something is missing.
type chunk struct {
	span
	missing  Tally // at the first comparison
	todo     []named
	outcomes map[block.Address]outcome
	proofs   int // comparisons after the first
}

// mendStep works on the partitions in which the survey found something missing.
func (r *Repair) mendStep(ctx context.Context, layout Layout) error {
	for end := time.Now().Add(stepTime); time.Now().Before(end); {
		done, err := r.mendBatch(ctx, layout, end)
		if err != nil {
			return err
		}
		if done || r.stalled >= stalledMax {
			return r.endRound(layout)
		}
	}
	return nil
}

// mendBatch looks at the index once: it decides what came of the chunks that were fetched, takes up others, and fetches
// a batch of what is missing in them. An error is one of this node: the batch is tried again. done tells that nothing
// is left to mend.
func (r *Repair) mendBatch(ctx context.Context, layout Layout, end time.Time) (done bool, err error) {
	batch, still, unsure, err := r.nextBatch(ctx, layout, end)
	if err != nil || len(batch) == 0 {
		return len(r.mends) == 0 && len(r.partitionsToDo(layout, true)) == 0, err
	}
	outcomes, err := r.fetch(ctx, still)
	if err != nil {
		return false, err
	}
	for _, a := range unsure {
		outcomes[a] = notFetched
	}
	list := make([]named, len(batch))
	failed := 0
	for i, b := range batch {
		list[i] = b.named
		if outcomes[b.Address] == untried {
			outcomes[b.Address] = notNamed
		}
		if outcomes[b.Address] == notFetched {
			failed++
		}
	}
	if err := r.confirmLost(ctx, list, outcomes); err != nil {
		return false, err
	}
	for _, b := range batch {
		b.chunk.outcomes[b.Address] = outcomes[b.Address]
		b.chunk.todo = b.chunk.todo[1:] // the batch was taken from the front, in this order
	}
	r.stalled++
	if failed < len(batch) {
		r.stalled = 0
	}
	return false, nil
}

// wanted is a block of a batch.
type wanted struct {
	named
	chunk *chunk
}

// nextBatch finds the blocks to be fetched next, and which of them are still named. It stops looking for more at end.
func (r *Repair) nextBatch(ctx context.Context, layout Layout, end time.Time) (
	batch []wanted, still []checked, unsure []block.Address, err error,
) {
	s, err := r.open(ctx, layout.Share)
	if err != nil {
		return nil, nil, nil, err
	}
	defer s.close()
	if err := r.secondComparisons(ctx, s); err != nil {
		return nil, nil, nil, err
	}
	if err := r.takeUp(ctx, s, layout, end); err != nil {
		return nil, nil, nil, err
	}
	var list []named
	for _, m := range r.mends {
		if m.chunk == nil {
			continue
		}
		for _, n := range m.chunk.todo[:min(len(m.chunk.todo), r.limits.batch-len(batch))] {
			batch, list = append(batch, wanted{n, m.chunk}), append(list, n)
		}
	}
	still, unsure, err = s.check(ctx, list)
	return batch, still, unsure, err
}

// takeUp looks for chunks in which something is missing, in the partitions that are being mended and in new ones, until
// there is enough for a batch.
func (r *Repair) takeUp(ctx context.Context, s *session, layout Layout, end time.Time) error {
	for time.Now().Before(end) {
		r.mends = slices.DeleteFunc(r.mends, func(m *mending) bool { return m.done })
		some := r.toCompare(layout)
		if len(some) == 0 {
			break
		}
		if err := r.firstComparisons(ctx, s, some); err != nil {
			return err
		}
	}
	r.mends = slices.DeleteFunc(r.mends, func(m *mending) bool { return m.done })
	return nil
}

// toCompare are the partitions whose next chunk is to be found, so many that the blocks that the survey missed in them
// make a batch. New ones are taken up. It is none when a batch is known.
func (r *Repair) toCompare(layout Layout) (some []*mending) {
	missing := 0
	for _, m := range r.mends {
		if m.chunk != nil {
			missing += len(m.chunk.todo)
		}
	}
	for _, m := range r.mends {
		if m.chunk == nil && missing < r.limits.batch {
			some, missing = append(some, m), missing+r.missingIn(m.number)
		}
	}
	for _, number := range slices.DeleteFunc(r.partitionsToDo(layout, true), r.isMending) {
		if missing >= r.limits.batch || len(r.mends) >= mendsMax {
			break
		}
		r.beginMending(layout, number)
		some, missing = append(some, r.mends[len(r.mends)-1]), missing+r.missingIn(number)
	}
	return some
}

// missingIn is how many blocks may still be found missing in a partition, by what the survey found; at least one.
func (r *Repair) missingIn(number int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.mu.parts[number]
	if p == nil {
		return 1
	}
	return max(1, int(p.missing.less(r.mu.mended[number]).Blocks))
}

func (r *Repair) isMending(number int) bool {
	return slices.ContainsFunc(r.mends, func(m *mending) bool { return m.number == number })
}

func (r *Repair) beginMending(layout Layout, number int) {
	r.mends = append(r.mends, &mending{
		number: number, rest: partitionSpan(number, layout.Partitions),
		found: partition{epoch: layout.Epoch, mended: true}, undecided: map[id.Group]bool{},
	})
}

// firstComparisons find the next chunks in which something is missing. One in which nothing is, is done.
func (r *Repair) firstComparisons(ctx context.Context, s *session, mends []*mending) error {
	pieces, own := make([]piece, 0, len(mends)), 0
	for _, m := range mends {
		if own >= r.limits.all {
			break // the others come next
		}
		p, err := r.loadOwn(ctx, m.rest, r.limits.own)
		if err != nil {
			return err
		}
		pieces, own = append(pieces, p), own+len(p.own)
	}
	mends = mends[:len(pieces)]
	found, err := r.compareChunks(ctx, s, mends, pieces, r.limits.keep)
	if err != nil {
		return err
	}
	for i, m := range mends {
		if err := r.takeChunk(m, pieces[i].span, found[i]); err != nil {
			return err
		}
	}
	return nil
}

// takeChunk begins a chunk with what is missing in it.
func (r *Repair) takeChunk(m *mending, sp span, c comparison) error {
	if len(c.list) == 0 {
		return r.endChunk(m, sp, c, Tally{})
	}
	// Where a list ended early, the chunk does.
	m.chunk = &chunk{span: span{sp.first, c.last}, outcomes: map[block.Address]outcome{}}
	for _, n := range c.list {
		if m.chunk.contains(n.Hash) {
			m.chunk.todo = append(m.chunk.todo, n)
			m.chunk.missing.count(n.size)
		}
	}
	return nil
}

// compareChunks compares a piece of each partition, whatever the order of these is.
func (r *Repair) compareChunks(
	ctx context.Context, s *session, mends []*mending, pieces []piece, keep int,
) ([]comparison, error) {
	order := make([]int, len(pieces))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return compareHashes(pieces[a].first, pieces[b].first) })
	ascending := make([]piece, len(pieces))
	for i, k := range order {
		ascending[i] = pieces[k]
	}
	found, err := s.compare(ctx, ascending, keep)
	if err != nil {
		return nil, err
	}
	out := make([]comparison, len(pieces))
	for i, k := range order {
		out[k] = found[i]
		s.noteUndecided(mends[k].undecided)
	}
	return out, nil
}

// secondComparisons decide what came of the chunks that were fetched.
func (r *Repair) secondComparisons(ctx context.Context, s *session) error {
	var mends []*mending
	var pieces []piece
	for _, m := range r.mends {
		if m.chunk == nil || len(m.chunk.todo) > 0 {
			continue
		}
		p, err := r.loadOwn(ctx, m.chunk.span, 0)
		if err != nil {
			return err
		}
		mends, pieces = append(mends, m), append(pieces, p)
	}
	if len(mends) == 0 {
		return nil
	}
	found, err := r.compareChunks(ctx, s, mends, pieces, r.limits.prove)
	if err != nil {
		return err
	}
	for i, m := range mends {
		if err := r.prove(m, found[i]); err != nil {
			return err
		}
	}
	return nil
}

// prove decides what came of a chunk, by a comparison after it was fetched. Blocks that were named meanwhile are
// fetched too, and another comparison follows.
func (r *Repair) prove(m *mending, c comparison) error {
	ch := m.chunk
	if ch.last != c.last { // more was lost here meanwhile than a list may hold: the rest is another chunk
		ch.last, ch.missing = c.last, Tally{}
	}
	ch.proofs++
	var lost Tally
	for _, n := range c.list {
		switch ch.outcomes[n.Address] {
		case untried:
			if ch.proofs < proofsMax {
				ch.todo = append(ch.todo, n)
			}
		case lostForNow:
			lost.count(n.size)
		default:
		}
	}
	if len(ch.todo) > 0 {
		return nil
	}
	m.found.lost.add(lost)
	return r.endChunk(m, ch.span, c, ch.missing.less(c.missing))
}

// endChunk goes on behind a chunk, after its last comparison. mended is how much less is missing in it.
func (r *Repair) endChunk(m *mending, sp span, c comparison, mended Tally) error {
	m.found.expected.add(c.expected)
	m.found.missing.add(c.missing)
	m.chunk = nil
	if sp.last != m.rest.last {
		m.rest.first = after(sp.last)
		r.mu.Lock()
		defer r.mu.Unlock()
		t := r.mu.mended[m.number]
		t.add(mended)
		r.mu.mended[m.number] = t
		return nil
	}
	m.done = true
	m.found.undecided = len(m.undecided)
	return r.compared(m.number, m.found)
}

// confirmLost asks again whether the blocks that nobody has are named: one may have been deleted while we looked for
// it.
func (r *Repair) confirmLost(ctx context.Context, list []named, outcomes map[block.Address]outcome) error {
	var lost []named
	for _, n := range list {
		if outcomes[n.Address] == lostForNow {
			lost, outcomes[n.Address] = append(lost, n), notNamed
		}
	}
	if len(lost) == 0 {
		return nil
	}
	still, unsure, err := r.check(ctx, lost)
	if err != nil {
		return err
	}
	for _, c := range still {
		outcomes[c.Address] = lostForNow
		r.lost(c.Address)
	}
	for _, a := range unsure {
		outcomes[a] = notFetched
	}
	return nil
}

func (r *Repair) lost(a block.Address) {
	r.mu.Lock()
	if len(r.mu.lostFirst) < lostListed && !slices.Contains(r.mu.lostFirst, a) {
		r.mu.lostFirst = append(r.mu.lostFirst, a)
	}
	r.mu.Unlock()
	r.o.Events.Lost(a)
}

// check asks the index of now.
func (r *Repair) check(ctx context.Context, list []named) (still []checked, unsure []block.Address, err error) {
	s, err := r.open(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	defer s.close()
	return s.check(ctx, list)
}
