package junk

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/mailboxtest"
)

// text has mostly words that all mail has, some of its topic, and one that was never seen.
func text(r *rand.Rand, topic string) *strings.Reader {
	s := fmt.Sprintf("Subject: %d\r\n\r\n", r.Int())
	for range 20 {
		s += fmt.Sprintf("common%d common%d %s%d ", r.IntN(200), r.IntN(200), topic, r.IntN(30))
	}
	return strings.NewReader(s)
}

func TestWhatOnePersonTeachesOneNodeAllNodesKnow(t *testing.T) {
	var c *Classifier
	w := mailboxtest.New(t, func(o *mailbox.Options) {
		c = New(o.Store, o.Now)
		o.Judged = c.Judged
	})
	ctx, r, other := t.Context(), rand.New(rand.NewPCG(1, 2)), New(w.Store, w.Now)
	w.Person("ada")
	_, m := w.LogIn("ada")
	inbox, junk := w.View(m).ByRole(mailbox.Inbox).ID, w.View(m).ByRole(mailbox.Junk).ID
	for n := range 60 {
		added, err := m.Append(ctx, inbox, mailbox.NewMessage{Content: text(r, "pills")},
			mailbox.NewMessage{Content: text(r, "garden"), Flags: []string{`\Seen`}})
		w.Must(err)
		_, err = m.Move(ctx, inbox, []uint32{added[0].UID}, junk)
		w.Must(err)
		if n == examplesMin-2 {
			if w.Must(c.Learn(ctx)); other.IsJunk(ctx, text(r, "pills")) {
				t.Error("a few examples decide")
			}
		}
	}
	w.Must(c.Learn(ctx))
	w.Pass(2 * modelLasts)
	found := make(map[string]int)
	for range 100 {
		for _, topic := range []string{"pills", "garden", "unheard"} {
			if other.IsJunk(ctx, text(r, topic)) {
				found[topic]++
			}
		}
	}
	if found["pills"] < 90 || found["garden"]+found["unheard"] > 0 {
		t.Errorf("junk among 100 of each: %v", found)
	}
}

func TestLearningCannotFillTheMemory(t *testing.T) {
	var words strings.Builder
	for i := range 1_000_000 {
		fmt.Fprint(&words, i, " ")
	}
	f, err := featuresOf(strings.NewReader("\r\n" + words.String()))
	if err != nil || len(f) == 0 || len(f) > featuresMax {
		t.Errorf("%d features, %v", len(f), err)
	}
	c := New(nil, func() time.Time { return time.Time{} })
	for i := range 10_000 {
		c.Judged(&mailbox.Mailbox{Owner: mailbox.Owner{Person: fmt.Sprint(i / 10)}}, make([]mailbox.Entry, 90), true)
	}
	if first := c.learnt[mailbox.Owner{Person: "0"}]; len(c.lessons) > lessonsMax || first != dailyMax {
		t.Errorf("%d lessons wait, %d messages of one person", len(c.lessons), first)
	}
}
