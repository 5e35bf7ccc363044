package mailbox_test

import (
	"errors"
	"strings"
	"testing"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/mailboxtest"
)

func TestUploadsAndMailShareTheQuota(t *testing.T) {
	const piece = 100_000
	w := worldOf(t, mailboxtest.New(t), 5*piece+piece/2)
	text := "Subject: large\r\n\r\n" + strings.Repeat("x", piece)
	w.Deliver(w.m.Owner, text, text)
	taken := 0
	for range 10 {
		if _, err := w.m.Upload(t.Context(), strings.NewReader(text)); err == nil {
			taken++
		} else if !errors.Is(err, mailbox.ErrQuota) {
			t.Fatal(err)
		}
	}
	if taken != 3 {
		t.Errorf("%d uploads were taken beside two messages, want 3", taken)
	}
}
