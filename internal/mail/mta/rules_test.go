package mta_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

func memberWithScript(t *testing.T, w *mtatest.World, name, script string) *mailbox.Mailbox {
	_, box := w.Member(name)
	w.Must(filter.Change(t.Context(), box, func(s *filter.Settings) error {
		s.Active, s.Scripts["s"] = "s", `require ["reject", "vacation"];`+script
		return nil
	}))
	return box
}

func writeToAda(t *testing.T, w *mtatest.World) error {
	_, err := w.MTA.Receive(t.Context(), mta.Envelope{
		Client: netip.MustParseAddr("127.0.0.1"), Trusted: true, From: "bob@example.org", To: []string{"ada@example.org"},
	}, strings.NewReader("From: bob@example.org\r\nTo: ada@example.org\r\n\r\nhi\r\n"))
	return err
}

func TestScriptsThatRedirectOrAnswerToEachOtherComeToAnEnd(t *testing.T) {
	for script, want := range map[string]int{`redirect "OTHER@example.org";`: 1, `vacation "OTHER, I am away";`: 2} {
		w := mtatest.New(t)
		ada := memberWithScript(t, w, "ada", strings.ReplaceAll(script, "OTHER", "bob"))
		bob := memberWithScript(t, w, "bob", strings.ReplaceAll(script, "OTHER", "ada"))
		w.Must(writeToAda(t, w))
		if left, n := w.Settle(), len(w.Texts(ada, "INBOX"))+len(w.Texts(bob, "INBOX")); len(left) > 0 || n != want {
			t.Errorf("%s: %d messages, and in the queue %v", script, n, left)
		}
	}
}

func TestWhatAScriptRejectsIsRefusedInTheDialogue(t *testing.T) {
	w := mtatest.New(t)
	ada := memberWithScript(t, w, "ada", "reject \"no\r\n250 thanks\";")
	got := mta.StatusOf(writeToAda(t, w)).Error()
	if got != "550 5.7.1 refused by the recipient: no  250 thanks" || len(w.Texts(ada, "Rejected")) != 1 {
		t.Error(got)
	}
}

func TestTheJunkFilterJudgesStrangersOnly(t *testing.T) {
	w := mtatest.New(t, func(o *mta.Options) { o.IsJunk = func(context.Context, message.Content) bool { return true } })
	ada, box := w.Member("ada")
	w.Must(writeToAda(t, w))
	_, err := w.MTA.Submit(t.Context(), ada, "ada@example.org", []string{"ada@example.org"},
		strings.NewReader("From: ada@example.org\r\n\r\n"))
	if err != nil || len(w.Texts(box, "Junk")) != 1 || len(w.Texts(box, "INBOX")) != 1 {
		t.Errorf("junk: %q, %v", w.Texts(box, "Junk"), err)
	}
}
