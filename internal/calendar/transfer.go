package calendar

import (
	"bytes"
	"cmp"
	"context"
	"io"

	"grange/internal/calendar/ical"
)

// Extension is that of its files, with the dot.
func (k Kind) Extension() string {
	if k == AddressBook {
		return ".vcf"
	}
	return ".ics"
}

// Export writes collections of one kind as one file, as much as who opened them may see. Where there is only one, the
// title may be empty.
func Export(ctx context.Context, w io.Writer, title string, collections ...*Collection) error {
	cards, joiner := collections[0].Kind == AddressBook, ical.Joiner{}
	var pending []byte
	if !cards {
		pending = ical.Head(cmp.Or(title, collections[0].Title()))
	}
	for _, c := range collections {
		err := c.Each(ctx, Range{}, func(o *Object) (err error) {
			if cards {
				card, err := c.Complete(ctx, o)
				if err != nil {
					return err
				}
				pending = append(append(pending, bytes.TrimSpace(card)...), "\r\n"...)
			} else {
				pending = joiner.Append(pending, o.Data)
			}
			if len(pending) > 32<<10 {
				_, err = w.Write(pending)
				pending = pending[:0]
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	if !cards {
		pending = append(pending, ical.Tail...)
	}
	_, err := w.Write(pending)
	return err
}
