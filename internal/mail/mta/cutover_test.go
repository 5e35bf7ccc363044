package mta_test

import (
	"strings"
	"testing"

	"grange/internal/identity/people"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/mail/mta/outbound"
)

// beginCutover holds ada's mailbox at an old server that knows her and olga.
func (w *world) beginCutover() *mtatest.Server {
	old := w.Internet.Server("old.test", w.Internet.Certificate("mx.old.test"))
	old.Answer(func(line string) string {
		if strings.HasPrefix(line, "RCPT") && !strings.Contains(line, "<ada") && !strings.Contains(line, "<olga@") {
			return "550 5.1.1 User unknown in virtual mailbox table"
		}
		return ""
	})
	w.changeCutover(mta.CutoverChange{
		OldServer: &outbound.Relay{Host: "mx.old.test", Port: 25}, Hold: []mta.Owner{{Person: w.ada.ID}},
	})
	return old
}

func (w *world) changeCutover(change mta.CutoverChange) {
	w.t.Helper()
	change.Domains = []string{"example.org"}
	w.Must(w.MTA.ChangeCutover(w.t.Context(), operator, change))
}

func (w *world) replyToRecipient(to string) int {
	if err := w.MTA.CheckRecipient(w.t.Context(), nil, "zoe@far.test", to, 0); err != nil {
		return mta.StatusOf(err).Code
	}
	return 250
}

func (w *world) wantReplies(want map[string]int) {
	w.t.Helper()
	for to, code := range want {
		if got := w.replyToRecipient(to); got != code {
			w.t.Errorf("RCPT %s: got %d, want %d", to, got, code)
		}
	}
}

func TestCutoverAsksTheOldServerAndRelaysNothingElse(t *testing.T) {
	w := newWorld(t)
	w.Address("gone@example.org", mta.Owner{Person: w.ada.ID})
	w.Must(w.MTA.RemoveAddress(t.Context(), operator, "gone@example.org"))
	old := w.beginCutover()
	w.wantReplies(map[string]int{
		"ada@example.org": 250, "olga@example.org": 250, "nobody@example.org": 550, "olga@far.test": 550,
		"olga@old.test": 550, "gone@example.org": 550, "ada%far.test@example.org": 550, "ada!x@example.org": 550,
	})
	old.Refuse("RCPT", "421 4.3.2 shutting down")
	w.wantReplies(map[string]int{"ada@example.org": 250, "otto@example.org": 451})
	if mails := old.Mails(); len(mails) != 0 {
		t.Errorf("asking has sent mail: %v", mails)
	}
	w.changeCutover(mta.CutoverChange{End: true})
	w.wantReplies(map[string]int{"ada@example.org": 250, "olga@example.org": 550})
}

func TestHeldMailGoesToTheOldServerByEveryWay(t *testing.T) {
	w := newWorld(t)
	bob, bobsBox := w.Member("bob")
	w.Address("lovelace@example.org", mta.Owner{Person: w.ada.ID})
	w.Address("board@example.org", mta.Owner{Group: w.Group("board", w.ada, bob).ID})
	w.Address("info@example.org", mta.Owner{}, "ada@example.org")
	old := w.beginCutover()
	for _, to := range []string{"ada+plums", "ada+zoe%far.test", "lovelace", "board", "info", "olga"} {
		w.Must(w.fromFar(to + "@example.org"))
	}
	w.Must(w.submit(bob, "bob@example.org", letter("bob@example.org"), "ada@example.org"))
	if left := w.Settle(); len(left) != 0 {
		t.Fatalf("still queued: %v", left)
	}
	var commands string
	for _, m := range old.Mails() {
		commands += m.Commands
	}
	for command, want := range map[string]int{
		"RCPT TO:<ada+plums@example.org>": 1, "RCPT TO:<ada@example.org>": 5, "RCPT TO:<olga@example.org>": 1,
		"MAIL FROM:<zoe@far.test>": 6, "MAIL FROM:<bob@example.org>": 1,
	} {
		if got := strings.Count(commands, command); got != want {
			t.Errorf("%s: got it %d times, want %d", command, got, want)
		}
	}
	if ada, bob := len(w.Texts(w.box, "INBOX")), len(w.Texts(bobsBox, "INBOX")); ada != 0 || bob != 1 {
		t.Errorf("got %d messages for ada and %d for bob here, want 0 and 1", ada, bob)
	}
	w.changeCutover(mta.CutoverChange{Switch: []mta.Owner{{Person: w.ada.ID}}})
	w.Must(w.fromFar("ada@example.org"))
	if got := len(w.Texts(w.box, "INBOX")); got != 1 {
		t.Errorf("got %d messages after the switch, want 1", got)
	}
}

func TestWhatTheOldServerDoesNotTakeForAHeldMailboxIsStoredHere(t *testing.T) {
	w := newWorld(t)
	old := w.beginCutover()
	old.Refuse(".", "554 5.7.1 looks like spam")
	w.Must(w.fromFar("ada@example.org"))
	w.Settle()
	old.Refuse("RCPT", "451 4.3.0 later")
	w.Must(w.fromFar("ada@example.org"))
	if left := w.Settle(); len(left) != 1 {
		t.Fatalf("got %v in the queue, want one entry", left)
	}
	w.changeCutover(mta.CutoverChange{Switch: []mta.Owner{{Person: w.ada.ID}}})
	w.retry()
	if got := len(w.Texts(w.box, "INBOX")); got != 2 || len(w.far.Mails()) != 0 {
		t.Errorf("got %d messages here and the notices %v, want 2 and none", got, w.far.Mails())
	}
}

func TestMailThatTheOldServerSendsBackDoesNotGoRound(t *testing.T) {
	w := newWorld(t)
	old := w.beginCutover()
	for _, to := range []string{"olga@example.org", "ada@example.org"} {
		text, rounds := letter("zoe@far.test"), 0
		for before := len(old.Mails()); w.receive(w.far.IP, "zoe@far.test", text, to) == nil; before++ {
			w.Settle()
			if len(old.Mails()) == before {
				break
			}
			text = old.Mails()[before].Wire
			rounds++
			if rounds > 2 {
				t.Fatalf("%s: the message goes round", to)
			}
		}
	}
	if got := len(w.Texts(w.box, "INBOX")); got != 1 {
		t.Errorf("got %d messages for ada, want the one that went round", got)
	}
}

func TestOnlyAdministratorsCutOver(t *testing.T) {
	w := newWorld(t)
	err := w.MTA.ChangeCutover(t.Context(), people.Actor{Person: w.ada.ID}, mta.CutoverChange{
		Domains: []string{"example.org"}, OldServer: &outbound.Relay{Host: "mx.far.test", Port: 25},
	})
	if all, _ := w.MTA.Cutovers(t.Context()); err == nil || len(all) != 0 {
		t.Errorf("got %v and the cut-overs %v, want a refusal", err, all)
	}
}

func TestCatchAllGetsWhatNoOtherAddressDoes(t *testing.T) {
	w := newWorld(t)
	_, bobsBox := w.Member("bob")
	_, err := w.MTA.AddAddress(t.Context(), operator, "*@example.org", mta.Owner{Person: w.ada.ID}, mta.AddressSettings{})
	if err == nil {
		t.Error("a catch-all address got an owner, who could write from it")
	}
	w.Address("*@example.org", mta.Owner{}, "ada@example.org", "typo@example.org")
	w.Address("gone@example.org", mta.Owner{Person: w.ada.ID})
	w.Must(w.MTA.RemoveAddress(t.Context(), operator, "gone@example.org"))
	w.wantReplies(map[string]int{"anybody@example.org": 250, "gone@example.org": 550, "anybody@far.test": 550})
	w.Must(w.fromFar("anybody@example.org", "else@example.org"))
	w.Must(w.fromFar("bob@example.org"))
	if ada, bob := len(w.Texts(w.box, "INBOX")), len(w.Texts(bobsBox, "INBOX")); ada != 1 || bob != 1 {
		t.Errorf("got %d messages for ada and %d for bob, want 1 each", ada, bob)
	}
}
