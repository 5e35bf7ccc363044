package mta_test

import (
	"fmt"
	"net/mail"
	"testing"

	"grange/internal/mail/message"
	"grange/internal/mail/mta"
)

func TestNoReplyOrCheckShowsTheKeyOfABlockList(t *testing.T) {
	const key = "k7q2m9x4c1v8b5n3z6w0p2r4ty"
	w := newWorld(t, func(o *mta.Options) { o.BlockLists = []string{key + ".list.test"} })
	w.dns.Set("1.2.0.192." + key + ".list.test. A 127.0.0.2")
	w.has(fmt.Sprint(w.fromFar("ada@example.org")), "554", "list.test", "!"+key)
	w.Publish()
	checks, err := w.MTA.Check(t.Context(), "")
	w.Must(err)
	w.has(fmt.Sprint(checks), "list.test", "!"+key)
}

func TestNoticesThatAMemberCausesCountAsHerMail(t *testing.T) {
	w := newWorld(t)
	notify := func(to string) error {
		draft := message.Draft{To: []*mail.Address{{Address: to}}, Subject: "Shared", Text: "Look."}
		return w.MTA.NotifyFor(t.Context(), mta.Cause{Person: w.ada.ID}, "Club", draft, "")
	}
	w.Must(w.MTA.ChangeLimits(t.Context(), operator, w.ada.ID, mta.LimitsChange{PerHour: new(1)}))
	w.Must(notify("zoe@far.test"))
	w.refused(notify("yan@far.test"), "451 4.7.1")
	w.refused(w.adaWrites("yan@far.test"), "451 4.7.1")
	w.Must(w.MTA.ChangeLimits(t.Context(), operator, w.ada.ID, mta.LimitsChange{Stopped: new(true)}))
	w.refused(notify("yan@far.test"), "550 5.7.1")
	w.Must(notify("ada@example.org"))
	w.sent(1)
}
