package engine

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/kv"
)

// Rows reads rows of a group's state. It is what commands and views have in common. Get and NewIter read a value as it
// stands, with its format byte.
type Rows struct {
	Keys
	kv.Reader
}

// Read decodes the row into m and reports whether there is one.
func (r Rows) Read(row []byte, m proto.Message) (bool, error) {
	raw, err := r.Get(row)
	if errors.Is(err, kv.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := Decode(raw, m); err != nil {
		return false, fmt.Errorf("row %x: %w", row, err)
	}
	return true, nil
}

// reference is what is known of a block, nil when it is neither named nor garbage nor condemned.
func (r Rows) reference(a block.Address) (*indexpb.Reference, error) {
	m := new(indexpb.Reference)
	found, err := r.Read(r.ofBlock(a), m)
	if !found {
		return nil, err
	}
	return m, err
}

// Walk calls f for the rows in [lower, upper) until it returns false or an error. What f gets is valid until it
// returns.
func (r Rows) Walk(lower, upper []byte, f func(row, value []byte) (more bool, err error)) error {
	return r.walk(lower, upper, kv.Iterator.First, kv.Iterator.Next, f)
}

// WalkBack is Walk from the last row to the first.
func (r Rows) WalkBack(lower, upper []byte, f func(row, value []byte) (more bool, err error)) error {
	return r.walk(lower, upper, kv.Iterator.Last, kv.Iterator.Prev, f)
}

func (r Rows) walk(
	lower, upper []byte, begin, next func(kv.Iterator) bool, f func(row, value []byte) (more bool, err error),
) (err error) {
	it, err := r.NewIter(lower, upper)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := begin(it); ok; ok = next(it) {
		if more, err := f(it.Key(), it.Value()); err != nil || !more {
			return err
		}
	}
	return it.Error()
}
