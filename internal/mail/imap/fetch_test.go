package imap

import (
	"fmt"
	"strings"
	"testing"

	"grange/internal/mail/imap/imaptest"
)

// The sizes make batches that end by their count and by their bytes, and messages that are too large for any.
func TestMessagesThatAreReadAheadComeInTheirOrder(t *testing.T) {
	w := newWorld(t)
	c := w.connect("ada")
	var want []string
	for i := range 110 {
		padding := map[int]int{40: 100_000, 41: 100_000, 42: 200_000, 43: 200_000, 108: 200_000}[i]
		want = append(want, fmt.Sprintf("Subject: %d\r\n\r\n%s", i, strings.Repeat("x", padding)))
		w.do(c, "APPEND INBOX %s", imaptest.Literal(want[i]))
	}
	w.do(c, "SELECT INBOX")
	got := w.do(c, "FETCH 1:* BODY.PEEK[]")
	for i := range want {
		if imaptest.Content(got[i]) != want[i] {
			t.Fatalf("message %d: got %.60q", i, got[i])
		}
	}
	// This fails at its first message, while later ones are open. The store's cleanup notices if they stay so.
	w.do(c, "APPEND Drafts %s", imaptest.Literal("Content-Transfer-Encoding: unknown\r\n\r\ntext"))
	w.do(c, "COPY 1:* Drafts")
	w.do(c, "SELECT Drafts")
	w.expect(c, "FETCH 1:* BINARY.PEEK[1]", "NO [UNKNOWN-CTE]")
}

func TestAMessageAppendedToTheSelectedFolderIsRecentForThatSessionOnly(t *testing.T) {
	w := newWorld(t)
	first, second := w.connect("ada"), w.connect("ada")
	message := imaptest.Literal("Subject: new\r\n\r\n")
	w.do(first, "SELECT INBOX")
	w.do(second, "APPEND INBOX %s", message)
	if got := strings.Join(w.do(first, "APPEND INBOX %s", message), "\n"); !strings.Contains(got, "* 2 RECENT") {
		t.Errorf("got %q, want both messages recent", got)
	}
	w.expect(second, "SELECT INBOX", "* 0 RECENT")

	w.do(second, "EXAMINE INBOX")
	w.do(second, "APPEND INBOX %s", message)
	w.expect(first, "NOOP", "* 3 RECENT")
}
