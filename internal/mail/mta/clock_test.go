package mta_test

import (
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/store/storetest"
)

func TestQueuedMailSurvivesALeapAndLeavesOnceTheClockIsRight(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	var leapt atomic.Bool
	boxes := mailboxtest.On(t, storetest.New(t, storetest.WithClockLeap(&leapt)))
	w := populate(t, mtatest.On(t, boxes, mtatest.NewInternet(t)))
	w.far.Answer(func(line string) string {
		if leapt.Load() && line == "RCPT TO:<zoe@far.test>" {
			return "452 4.2.2 full"
		}
		return ""
	})
	leapt.Store(true)
	w.Must(w.adaWrites("zoe@far.test"))
	w.Pass(year)
	last(w, w.Settle(), 1)
	w.inbox(0)

	leapt.Store(false)
	w.Pass(-year)
	w.Await("the message has left", func() bool { return len(w.far.Mails()) == 1 })
}
