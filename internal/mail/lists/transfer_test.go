package lists_test

import (
	"testing"

	"grange/internal/identity/userdata"
	"grange/internal/mail/lists"
	"grange/internal/mail/lists/liststest"
)

func TestAnOutsidersOptOutHoldsAfterTwoMoves(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.List(garden, ownedByOlga, "zoe@far.test")
	w.Must(w.Lists.RequestSubscription(ctx, visitor, garden, lists.Request{Address: "zoe@far.test", Unsubscribe: true}))
	w.Must(errOf(w.Lists.Confirm(ctx, w.token(w.arrived("zoe")["zoe"], "Subject"))))
	for range 2 {
		from := &userdata.Transfer{Owner: userdata.Owner{Catalog: w.Catalog.View()}}
		value, err := w.Lists.Kinds().SettingsOf(from.Owner)[0].Export(ctx, from)
		w.Must(err)
		w = around(t, liststest.New(t))
		w.List(garden, ownedByOlga)
		to := &userdata.Transfer{Owner: userdata.Owner{Catalog: w.Catalog.View()}}
		w.Must(errOf(w.Lists.Kinds().SettingsOf(to.Owner)[0].Import(ctx, to, value)))
		wanted := []lists.NewSubscriber{{Address: "Zoe@far.test"}, {Address: "yan@far.test"}}
		w.Must(errOf(w.Lists.AddSubscribers(ctx, operator, garden, wanted)))
		w.subscribers("yan active")
	}
}
