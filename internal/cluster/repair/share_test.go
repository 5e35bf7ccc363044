package repair

import (
	"fmt"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

// A bucket gets a copy more, and then one less, while another keeps all: each node finds what it lacks of its share,
// with and without a replica of the index, and counts nothing else.
func TestABucketGetsMoreCopiesAndFewer(t *testing.T) {
	const films, letters = 1, 2
	w := newWorld(t, 3, 2)
	w.choose(catalog.BucketCopies{Bucket: films, Copies: 2})
	for i := range 40 {
		w.put(id.Bucket(1+i%2), fmt.Sprint(i), 5, nil)
	}
	proven := func(when string, fetched int) {
		t.Helper()
		sum := 0
		for i, n := range w.nodes {
			r := n.round()
			if !r.Proven() || r.Proof.Expected.Blocks != int64(len(w.named(i))) {
				t.Errorf("%s: node %d expects %d blocks, want %d; proven: %v", when, i, r.Proof.Expected.Blocks, len(w.named(i)),
					r.Proven())
			}
			sum += int(r.Fetched.Blocks)
		}
		if sum != fetched {
			t.Errorf("%s: %d blocks were fetched, want %d", when, sum, fetched)
		}
	}
	proven("two copies", 0)
	w.choose()
	if r := w.nodes[0].repair.Report(); r.Proven() {
		t.Error("a proof for two copies is taken for one of three")
	}
	proven("a copy more", 100)
	everyNodeHasAll(t, w)
	before := len(w.copies())
	w.choose(catalog.BucketCopies{Bucket: films, Copies: 2})
	proven("a copy less", 0)
	if after := len(w.copies()); after != before {
		t.Errorf("%d copies, and %d before: repair deletes nothing", after, before)
	}
}

// Where all is well, a node without a replica of the index needs a digest of its share, and no list.
func TestAShareIsComparedByDigests(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.choose(catalog.BucketCopies{Bucket: 1, Copies: 2}, catalog.BucketCopies{Bucket: 4, Copies: 1})
	for i := range 200 {
		w.put(id.Bucket(i%6), fmt.Sprint(i), 10, nil)
	}
	n := w.nodes[2]
	n.answers.Store(0)
	if r := n.round(); !r.Proven() {
		t.Fatalf("got %+v", r)
	}
	if got := n.answers.Load(); got > 5000 {
		t.Errorf("%d bytes were answered about %d blocks: too much for digests", got, len(w.named(2)))
	}
}
