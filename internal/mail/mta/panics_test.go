package mta_test

import (
	"testing"
	"time"

	"grange/internal/lib/panics/panicstest"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

func TestPanicInDeliveryToTwoRecipientsLosesNothing(t *testing.T) {
	w := populate(t, mtatest.New(t))
	_, his := w.Member("bob")
	injection := panicstest.Inject(t, "mta.(*MTA).deliverAll")
	err := w.fromFar("ada@example.org", "bob@example.org")
	if injection.Hits() != 2 {
		t.Fatalf("%d panics were injected, want one for each recipient", injection.Hits())
	}
	if err == nil || mta.StatusOf(err).Permanent() {
		t.Fatalf("got %v, want the sender to try again", err)
	}
	injection.Stop()
	w.Must(w.fromFar("ada@example.org", "bob@example.org"))
	w.inbox(1)
	last(w, w.Texts(his, "INBOX"), 1)
}

func TestQueueSetsAPoisonEntryAside(t *testing.T) {
	w := populate(t, mtatest.New(t))
	injection := panicstest.Inject(t, "mta.(*MTA).attempt")
	w.Must(w.adaWrites("zoe@far.test"))
	if entry := last(w, w.Settle(), 1); !entry.SetAside || injection.Hits() != 1 {
		t.Fatalf("after %d panics the entry is %+v", injection.Hits(), entry)
	}
	injection.Stop()

	// Neither a restart nor the time after which mail is returned touches it, and other mail goes out.
	w.Stop()
	w.Pass(10 * 24 * time.Hour)
	w = w.beside("restarted")
	w.Must(w.adaWrites("yan@far.test"))
	if entry := last(w, w.Settle(), 1); !entry.SetAside || w.MTA.CountSetAside() != 1 {
		t.Fatalf("%d entries are set aside, and the queue has %+v", w.MTA.CountSetAside(), entry)
	}
	last(w, w.far.Mails(), 1)

	last(w, w.retry(), 0)
	last(w, w.far.Mails(), 2)
}

func TestQueueSetsAsideWhatPanicsInLocalDelivery(t *testing.T) {
	w := populate(t, mtatest.New(t))
	bob, his := w.fullMember("bob", 0)
	w.Address("choir@example.org", mta.Owner{Group: w.Group("choir", w.ada, bob).ID})
	w.Must(w.fromFar("choir@example.org"))
	last(w, w.Settle(), 1)
	w.makeRoom(his)
	injection := panicstest.Inject(t, "mta.(*MTA).deliverAll")
	if entry := last(w, w.retry(), 1); !entry.SetAside {
		t.Fatalf("after %d panics the entry is %+v", injection.Hits(), entry)
	}
	injection.Stop()
	last(w, w.retry(), 0)
	last(w, w.Texts(his, "INBOX"), 1)
	w.inbox(1)
}
