package search

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// Order is one thing to sort by (RFC 5256, 3).
type Order struct {
	Descending bool

	key        func(*mailbox.Entry, message.Header) sortKey
	needHeader bool
}

type sortKey struct {
	number int64
	text   string
}

// OrdersMax is how many orders one Sort follows.
const OrdersMax = 8

// keyBytes is how much of a text is compared.
const keyBytes = 200

// ByNumber sorts by something of the entry.
func ByNumber(of func(*mailbox.Entry) int64) Order {
	return Order{key: func(e *mailbox.Entry, _ message.Header) sortKey { return sortKey{number: of(e)} }}
}

// ByArrival sorts by the internal date.
func ByArrival() Order { return ByNumber(func(e *mailbox.Entry) int64 { return e.Received().Unix() }) }

// BySize sorts by size.
func BySize() Order { return ByNumber(func(e *mailbox.Entry) int64 { return int64(e.Size) }) }

// ByDate sorts by when messages were written.
func ByDate() Order {
	return Order{needHeader: true, key: func(e *mailbox.Entry, h message.Header) sortKey {
		return sortKey{number: sentDate(e, h).Unix()}
	}}
}

func byText(of func(message.Header) string) Order {
	return Order{needHeader: true, key: func(_ *mailbox.Entry, h message.Header) sortKey {
		return sortKey{text: shortened(Fold(of(h)))}
	}}
}

func shortened(s string) string { return strings.Clone(s[:min(len(s), keyBytes)]) }

// BySubject sorts by the subject without "Re:" and the like.
func BySubject() Order {
	return byText(func(h message.Header) string {
		subject, _ := baseSubject(h.Text("Subject"))
		return subject
	})
}

// ByAddress sorts by the local part of the first address in a field.
func ByAddress(field string) Order {
	return byText(func(h message.Header) string { return firstAddress(h, field).Local })
}

// ByName sorts by the first name in a field, or else its address (RFC 5957).
func ByName(field string) Order {
	return byText(func(h message.Header) string {
		a := firstAddress(h, field)
		return cmp.Or(a.Name, a.Email())
	})
}

// firstAddress is as in an envelope of IMAP, where the name of a group counts as one.
func firstAddress(h message.Header, field string) message.Address {
	switch groups := message.ParseAddresses(h.Get(field)); {
	case len(groups) == 0:
		return message.Address{}
	case groups[0].Named:
		return message.Address{Local: groups[0].RawName, Name: message.DecodeWords(groups[0].RawName)}
	default:
		return groups[0].Members[0]
	}
}

// Sort sorts entries in place. Those that are equal keep their order.
func Sort(ctx context.Context, m *mailbox.Mailbox, entries []*mailbox.Entry, orders ...Order) error {
	orders = orders[:min(len(orders), OrdersMax)]
	keys := make([]sortKey, 0, len(entries)*len(orders))
	add := func(e *mailbox.Entry, s message.Summary) error {
		for _, o := range orders {
			keys = append(keys, o.key(e, s.Header))
		}
		return nil
	}
	if !slices.ContainsFunc(orders, func(o Order) bool { return o.needHeader }) {
		for _, e := range entries {
			_ = add(e, message.Summary{})
		}
	} else if err := m.Summaries(ctx, entries, add); err != nil {
		return err
	}
	places := make([]int, len(entries))
	for i := range places {
		places[i] = i
	}
	slices.SortFunc(places, func(i, j int) int {
		for n, o := range orders {
			a, b := &keys[i*len(orders)+n], &keys[j*len(orders)+n]
			if o.Descending {
				a, b = b, a
			}
			if c := cmp.Or(cmp.Compare(a.number, b.number), strings.Compare(a.text, b.text)); c != 0 {
				return c
			}
		}
		return i - j
	})
	before := slices.Clone(entries)
	for i, place := range places {
		entries[i] = before[place]
	}
	return nil
}
