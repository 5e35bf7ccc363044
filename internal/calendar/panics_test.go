package calendar_test

import (
	"testing"
	"time"

	"grange/internal/lib/panics/panicstest"
)

func TestAnInvitationWhoseDeliveryPanickedIsSentLater(t *testing.T) {
	w := newWorld(t)
	far := w.Internet.Server("far.test")
	injection := panicstest.Inject(t, "calendar.(*Service).sendOrReport")
	w.put(w.Calendar("ada"), "a", at(1, 9, 10), byAda, withZoe)
	injection.Stop()
	w.is([]any{injection.Hits() > 0, len(w.mailed(far))}, "[true 0]")
	w.Pass(time.Hour)
	w.Must(w.Calendars.Resend(t.Context()))
	w.is(len(w.mailed(far)), "1")
}
