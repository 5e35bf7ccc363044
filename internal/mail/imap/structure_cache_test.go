package imap

import (
	"slices"
	"strings"
	"testing"

	"grange/internal/mail/mailbox/mailboxtest"
)

const fetchStructures = "FETCH 1:* (ENVELOPE BODYSTRUCTURE)"

func TestCachedStructuresAreThoseOfTheMessagesAndGoWithTheLastConnection(t *testing.T) {
	w := newWorld(t)
	c := w.connect("ada")
	huge := "«To: " + strings.Repeat("somebody@example.org, ", 900) + "x@y||text»"
	w.do(c, "%s", w.expand("APPEND INBOX «@nested.eml» «@simple.eml» "+huge))
	w.do(c, "SELECT INBOX")
	w.do(c, "FETCH 1 BODY") // an entry without the items that are asked for next
	first := w.do(c, fetchStructures)
	if got := w.server.structures.Len(); got != 2 {
		t.Errorf("%d messages are cached, want the 2 small ones", got)
	}
	if again := w.do(c, fetchStructures); !slices.Equal(again, first) {
		t.Errorf("from the cache: got %q, want %q", again, first)
	}
	w.do(c, "LOGOUT")
	w.Must(w.server.Shutdown(t.Context()))
	if got := w.server.structures.Len(); got != 0 {
		t.Errorf("%d messages are cached after the logout", got)
	}
}

// Whoever resets a password gets no old mail, also while a connection of the old login keeps the cache alive.
func TestCachedStructuresAreNotForALoginWithOtherKeys(t *testing.T) {
	w := newWorld(t)
	old := w.connect("ada")
	w.do(old, "%s", w.expand("APPEND INBOX «Subject: a secret||text»"))
	w.do(old, "SELECT INBOX")
	w.do(old, fetchStructures)

	_, link, err := w.People.RecoveryLink(t.Context(), mailboxtest.Operator, w.ada.ID, nil)
	w.Must(err)
	reset := mailboxtest.Attempt("ada", "difference engine")
	_, _, err = w.People.AcceptRecovery(t.Context(), link, "", reset.Password, reset.Client, "test")
	w.Must(err)
	c := w.connect("stranger")
	w.do(c, "LOGIN ada %q", reset.Password)
	w.do(c, "SELECT INBOX")
	if got := w.do(c, fetchStructures)[0]; strings.Contains(got, "a secret") {
		t.Errorf("got %q, want a locked message", got)
	}
}
