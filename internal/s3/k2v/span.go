package k2v

import (
	"strings"

	"grange/internal/cluster/index/item"
)

// filter are the parameters that choose keys. Answers repeat them.
type filter struct {
	Prefix  *string `json:"prefix"`
	Start   *string `json:"start"`
	End     *string `json:"end"`
	Limit   *uint64 `json:"limit"`
	Reverse bool    `json:"reverse"`
}

// limitUsual is how many entries an answer has at most where the client asks for no number.
const limitUsual = 1000

func (f *filter) limit() int {
	if f.Limit == nil {
		return limitUsual
	}
	return int(min(*f.Limit, item.PageMax))
}

// span are the keys that the filter lets through. The start is among them and the end is not, in either order.
func (f *filter) span() (item.Span, error) {
	var s item.Span
	if f.Prefix != nil {
		s = item.WithPrefix(*f.Prefix)
		if f.Start != nil && !strings.HasPrefix(*f.Start, *f.Prefix) {
			return s, refuse(InvalidRequest, "The start %q does not begin with the prefix %q.", *f.Start, *f.Prefix)
		}
	}
	start, end := f.Start, f.End
	if f.Reverse {
		start, end = after(f.End), after(f.Start)
	}
	if start != nil {
		s = s.And(item.Span{From: *start})
	}
	if end != nil {
		s = s.And(item.Span{To: *end, Bounded: true})
	}
	return s, nil
}

// after is the next text in the order of keys.
func after(text *string) *string {
	if text == nil {
		return nil
	}
	next := *text + "\x00"
	return &next
}

// behind is what is left of a span when a page ended before the key next.
func behind(s item.Span, reverse bool, next string) item.Span {
	if reverse {
		s.To, s.Bounded = next+"\x00", true
	} else {
		s.From = next
	}
	return s
}
