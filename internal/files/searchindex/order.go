package searchindex

import (
	"bytes"
	"context"
	"encoding/binary"
	"math"
	"slices"

	"grange/internal/lib/inverted"
)

// Period is a part of an Order, in seconds since 1970, both ends included. Of the files at Newest it has those from the
// ETag on, and may have a few before.
type Period struct {
	Newest, Oldest int64
	ETag           string
}

// AllTime is the period of all files.
func AllTime() Period { return Period{Newest: math.MaxInt64, Oldest: math.MinInt64} }

// EachByTime visits files in an order. It leaves out those of EachFresh.
func (v *View) EachByTime(ctx context.Context, o Order, p Period, visit func(Hit) error) (err error) {
	defer func() { err = v.index.noteDamage(ctx, err) }()
	type source struct {
		*inverted.Cursor
		record *segmentRecord
	}
	var sources []source // those that are at a key
	for i := range v.index.Segments {
		r := &v.index.Segments[i]
		segment, err := v.index.open(ctx, r)
		if err != nil {
			return err
		}
		if c := segment.Scan(orderKeyPrefix(o), orderKey(o, p.Newest, p.ETag, 0)); c.Next() {
			sources = append(sources, source{c, r})
		} else if c.Err() != nil {
			return c.Err()
		}
	}
	for len(sources) > 0 {
		first := slices.MinFunc(sources, func(a, b source) int { return bytes.Compare(a.Key(), b.Key()) })
		h, ok := parseOrderKey(first.Key())
		if !ok {
			return inverted.ErrDamaged
		}
		if h.Time < p.Oldest {
			return nil
		}
		document, err := liveDocument(first.record, first.Cursor)
		if document != 0 && !v.changed[h.Node] {
			err = visit(h)
		}
		if err == nil && !first.Next() {
			err = first.Err()
			sources = slices.DeleteFunc(sources, func(s source) bool { return s == first })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// EachMonth visits the months of the whole bucket's photographs, in no order, and some of them repeatedly.
func (v *View) EachMonth(ctx context.Context, visit func(Month)) (err error) {
	defer func() { err = v.index.noteDamage(ctx, err) }()
	for i := range v.index.Segments {
		r := &v.index.Segments[i]
		segment, err := v.index.open(ctx, r)
		if err != nil {
			return err
		}
		c := segment.Scan([]byte(monthPrefix), nil)
		for c.Next() {
			month := c.Key()[len(monthPrefix):]
			if len(month) != 4 {
				return inverted.ErrDamaged
			}
			if c.Count() <= len(r.Dead) {
				document, err := liveDocument(r, c)
				if err != nil {
					return err
				}
				if document == 0 {
					continue
				}
			}
			visit(Month(binary.BigEndian.Uint32(month)))
		}
		if c.Err() != nil {
			return c.Err()
		}
	}
	return nil
}
