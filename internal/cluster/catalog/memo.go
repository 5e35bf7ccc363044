package catalog

import "sync/atomic"

// memo keeps what every request asks first: the revision, and whether a change is announced. Reading both from the
// store cost a twentieth of a small put.
type memo struct {
	applied atomic.Uint64 // counts the states that the node was told of; 0: nobody tells
	last    atomic.Pointer[basis]
}

// basis is what one state of the catalog said.
type basis struct {
	applied   uint64
	revision  uint64
	announced bool
}

// Applied says that the state of the catalog here may be another one. Whoever calls it does so after each change can be
// read, and before anybody is told that it was made; from the first call on, the client relies on that.
func (c *Client) Applied() { c.view.memo.applied.Add(1) }

// basis reads what every request asks first.
func (v View) basis() (basis, error) {
	var applied uint64
	if v.memo != nil {
		applied = v.memo.applied.Load()
		if last := v.memo.last.Load(); applied > 0 && last != nil && last.applied == applied {
			return *last, nil
		}
	}
	// What is read may be newer than the count that it is kept under: then the next count follows, and it is read again.
	revision, err := v.counter(v.counterKey(counterRevision))
	if err != nil {
		return basis{}, err
	}
	open, err := v.count(v.key(tableAnnounced), 1)
	if err != nil {
		return basis{}, err
	}
	b := basis{applied, revision, open > 0}
	if applied > 0 {
		v.memo.last.Store(&b)
	}
	return b, nil
}
