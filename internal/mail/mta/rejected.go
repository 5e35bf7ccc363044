package mta

import (
	"context"
	"io"
	"strings"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dsn"
)

// Strangers must not fill a mailbox with what we refuse.
const (
	rejectedPerDay = 20
	rejectedBytes  = 32 << 10
)

// keepRejected shows the recipients the beginning of a refused message, in case that it was a mistake.
func (m *MTA) keepRejected(ctx context.Context, t *transitMessage, all []recipient, why *dsn.Status) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	today := rejections.at(m.o.Now())
	beginning := message.Join(strings.NewReader("X-Rejected: "+why.Error()+"\r\n"),
		io.NewSectionReader(t.content, 0, min(t.content.Size(), rejectedBytes)))
	for _, to := range all {
		if !to.local() || to.OneOfMany && to.Mailbox.Group == "" || !m.strangers.Allow() {
			continue
		}
		room := false
		err := upsertRow(ctx, m, today, to.Mailbox.id(), func(kept *int) bool {
			*kept++
			room = *kept <= rejectedPerDay
			return room
		})
		if err == nil && room {
			// It is refused whether or not this works. Its key differs, since it may be accepted another time.
			_ = m.o.Mailboxes.Deliver(ctx, to.Mailbox.mailbox(), mailbox.Delivery{
				Role: mailbox.Rejected, NewMessage: mailbox.NewMessage{Content: beginning, Once: "rejected " + t.Once},
			})
		}
	}
}
