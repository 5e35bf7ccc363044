package catalog

import (
	"cmp"
	"context"
	"slices"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// How many copies the blocks of a bucket have is a part of the layout, as where they are is. So to choose another
// number for one bucket is to make a layout, and whatever holds when partitions move holds then: records of blocks
// that were placed by the older number are refused once somebody relies on the newer one, holders prove that they
// have everything, and copies too many go only when all who are to hold the block have it.

const (
	bucketCopiesMin = 2 // only for the whole cluster can one copy be chosen
	// chosenMax bounds the buckets with a number of their own: it is all in one record, which each node reads at each
	// change.
	chosenMax = 10_000
)

// BucketCopies is how many copies were chosen for the blocks of a bucket.
type BucketCopies struct {
	Bucket id.Bucket
	Copies int
}

func byBucket(c BucketCopies, b id.Bucket) int { return cmp.Compare(c.Bucket, b) }

// CopiesOf is how many copies the blocks of a bucket are to have, with the zones that there are.
func (l *Layout) CopiesOf(b id.Bucket) int {
	if i, ok := slices.BinarySearchFunc(l.Chosen, b, byBucket); ok {
		return min(l.Chosen[i].Copies, l.Copies)
	}
	return l.UsualCopies()
}

// UsualCopies is how many there are in buckets for which no number was chosen.
func (l *Layout) UsualCopies() int { return min(cmp.Or(l.Usual, l.Copies), l.Copies) }

// HoldersOf are the nodes that are to hold the blocks of a bucket in a partition.
func (l *Layout) HoldersOf(b id.Bucket, partition int) []id.Node {
	placed := l.Partitions[partition]
	return placed[:min(l.CopiesOf(b), len(placed))]
}

// numbers are those of the copies that blocks may have, ascending.
func (l *Layout) numbers() []int {
	all := []int{l.UsualCopies()}
	for _, c := range l.Chosen {
		if n := min(c.Copies, l.Copies); !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	slices.Sort(all)
	return all
}

// Differ counts the numbers of copies by which what the nodes at two places of a partition hold differs; 0: they hold
// the same.
func (l *Layout) Differ(place, other int) (n int) {
	for _, copies := range l.numbers() {
		if copies > min(place, other) && copies <= max(place, other) {
			n++
		}
	}
	return n
}

// FewestCopies is the number of copies of those blocks that have fewest.
func (l *Layout) FewestCopies() int { return l.numbers()[0] }

// HasProvenBucket tells whether all nodes that are to hold blocks of the bucket have proven to have them.
func (l *Layout) HasProvenBucket(b id.Bucket) bool {
	for p := range l.Partitions {
		if len(l.unproven(l.HoldersOf(b, p))) > 0 {
			return false
		}
	}
	return len(l.Partitions) > 0
}

// keepNumbers takes over what was chosen before, in a cluster that keeps so many copies of all else.
func (l *Layout) keepNumbers(before *Layout, copies int) {
	l.Chosen = before.Chosen
	if copies < l.Copies {
		l.Usual = copies
	}
}

// choose changes the number of one bucket; 0 drops it.
func (l *Layout) choose(b id.Bucket, copies int) {
	chosen := slices.DeleteFunc(slices.Clone(l.Chosen), func(c BucketCopies) bool { return c.Bucket == b })
	if copies > 0 {
		i, _ := slices.BinarySearchFunc(chosen, b, byBucket)
		chosen = slices.Insert(chosen, i, BucketCopies{b, copies})
	}
	l.Chosen = chosen
}

// ChooseCopies says how many copies the blocks of a bucket are to have from now on, 0 for as many as the cluster
// keeps. The layout is the next one, with as many nodes in each partition as any bucket wants, or as there are zones.
// It is ErrConflict when another layout came first.
func (c *Client) ChooseCopies(ctx context.Context, b id.Bucket, copies int, l Layout) error {
	return c.do(ctx, &catalogpb.Command{Change: &catalogpb.Command_ChooseCopies{
		ChooseCopies: &catalogpb.ChooseCopies{Bucket: uint64(b), Copies: uint32(copies), Layout: toLayout(l)},
	}})
}

func (t *tx) chooseCopies(c *catalogpb.ChooseCopies) (*catalogpb.Result, error) {
	b, err := t.bucket(id.Bucket(c.GetBucket()))
	if err != nil {
		return nil, err
	}
	copies := int(c.GetCopies())
	if copies != 0 && (copies < bucketCopiesMin || copies > copiesMax) {
		return nil, refuse(ErrInvalid, "%d copies: must be %d to %d, or 0 for as many as the cluster keeps", copies,
			bucketCopiesMin, copiesMax)
	}
	cluster, l, err := t.nextLayout(c.GetLayout())
	if err != nil {
		return nil, err
	}
	if err := t.validPlaces(l, map[id.Node]Node{}); err != nil {
		return nil, err
	}
	if err := t.replaceLayouts(&l, cluster.Copies, nil); err != nil {
		return nil, err
	}
	if l.choose(b.ID, copies); len(l.Chosen) > chosenMax {
		return nil, refuse(ErrLimit, "%d buckets have a number of copies of their own", chosenMax)
	}
	b.Copies = copies
	t.set(t.bucketKey(b.ID), toBucket(b))
	return t.beginLayout(cluster, l)
}

// dropCopies forgets the number of a bucket that is gone. No record names a block of it, so the layout stays what it
// is for all others.
func (t *tx) dropCopies(b Bucket) error {
	if b.Copies == 0 {
		return nil
	}
	kept, err := t.layouts()
	if err != nil {
		return err
	}
	l := present(kept)
	l.choose(b.ID, 0)
	t.setPresent(kept, &l)
	return nil
}
