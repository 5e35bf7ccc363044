package jmap

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/mail/mailbox"
)

// A query without a total reads only the newest mail. One with a total sorts all of it.
func TestAPageIsTheSameWithAndWithoutTheTotal(t *testing.T) {
	w := newWorld(t)
	_, box := w.LogIn("ada")
	random := rand.New(rand.NewPCG(3, 4))
	const inbox, other, batches, batchSize = 1, 4, 6, 100
	for range batches {
		batch := make([]mailbox.NewMessage, batchSize)
		for i := range batch {
			word := []string{"apple", "pear", "plum"}[random.IntN(3)]
			batch[i] = mailbox.NewMessage{
				Content:  strings.NewReader(fmt.Sprintf("References: <%d@y>\r\n\r\n%s\r\n", random.IntN(200), word)),
				Received: w.Now().Add(-time.Duration(random.IntN(100)) * time.Hour), // out of order, and with ties
			}
		}
		_, err := box.Append(t.Context(), inbox, batch...)
		w.Must(err)
	}
	someUIDs := func() (uids []uint32) {
		for uid := range uint32(batches * batchSize) {
			if random.IntN(4) == 0 {
				uids = append(uids, uid+1)
			}
		}
		return uids
	}
	_, err := box.Copy(t.Context(), inbox, someUIDs(), other)
	w.Must(err)
	for _, flag := range []mailbox.Flags{mailbox.Deleted, mailbox.Seen} {
		_, err = box.SetFlags(t.Context(), inbox, someUIDs(), mailbox.FlagChange{Add: flag.Names()})
		w.Must(err)
	}

	for _, query := range []string{
		`"filter": null`, `"filter": {"inMailbox": "F4"}`, `"filter": {"text": "pear"}`,
		`"filter": {"text": "is:unread -plum"}`, `"filter": {"hasKeyword": "$seen"}`,
		`"filter": {"inMailbox": "F1"}, "collapseThreads": true`,
	} {
		for _, page := range []string{`"limit": 20`, `"position": 30, "limit": 300`} {
			call := "Email/query " + query + ", " + page
			got, want := w.query(call).IDs, w.query(call+`, "calculateTotal": true`).IDs
			if len(want) == 0 || !slices.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", call, got, want)
			}
		}
	}
}
