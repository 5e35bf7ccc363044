package lists_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/association"
	"grange/internal/association/associationtest"
	"grange/internal/identity/people"
	"grange/internal/mail/lists"
	"grange/internal/mail/lists/liststest"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/store/db"
)

func TestNobodyIsSubscribedWithoutConfirming(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	w.List(garden, ownedByOlga)
	w.Must(w.Lists.RequestSubscription(ctx, visitor, garden, lists.Request{Address: "zoe@far.test", Name: "Buy pills"}))
	request := w.arrived("zoe")["zoe"]
	token := w.token(request, "Subject")
	w.has(w.body(w.parse(request)), "https://example.org/list/confirm/"+token, "!pills")
	w.Must(errOf(w.Lists.PeekConfirmation(ctx, token)))
	w.subscribers()
	w.Must(errOf(w.Lists.Confirm(ctx, token)))
	w.fails(errOf(w.Lists.Confirm(ctx, token)), lists.ErrBadToken)
	w.arrived("olga")
	w.subscribers("zoe awaiting")
	w.Must(w.Lists.ChangeSubscriber(ctx, operator, garden, "Zoe@far.test", lists.Delivery{Paused: new(false)}))

	w.set(func(s *lists.Settings) { s.Subscription = lists.SubscribeOpen })
	forged := text("victim@elsewhere.test", "", "")
	w.refused(w.receive(w.far.IP, "mallory@far.test", forged, "garden-subscribe@example.org"), "550 5.7.26")
	w.Must(w.write("yan@far.test", "garden-subscribe@example.org", "", ""))
	token = w.token(w.arrived("yan")["yan"], "Subject")
	w.Must(w.write("yan@far.test", "garden-request@example.org", "Re: "+token, "", "Auto-Submitted: auto-replied"))
	w.subscribers("zoe active")
	w.Must(w.write("yan@far.test", "garden-request@example.org", "Re: "+token, ""))
	w.arrived("yan")
	w.subscribers("yan active", "zoe active")

	w.Must(w.write("yan@far.test", "garden-request@example.org", "Désinscription", ""))
	token = w.token(w.arrived("yan")["yan"], "Subject")
	w.Must(errOf(w.Lists.Confirm(ctx, token)))
	w.subscribers("zoe active")

	w.Must(w.Lists.RequestSubscription(ctx, visitor, garden, lists.Request{Address: "xia@far.test"}))
	token = w.token(w.arrived("xia")["xia"], "Subject")
	w.Pass(4 * 24 * time.Hour)
	w.fails(errOf(w.Lists.Confirm(ctx, token)), lists.ErrBadToken)

	w.set(func(s *lists.Settings) { s.Subscription = lists.SubscribeClosed })
	w.fails(w.Lists.RequestSubscription(ctx, visitor, garden, lists.Request{Address: "xia@far.test"}), lists.ErrNotFound)
	w.refused(w.write("xia@far.test", "garden-subscribe@example.org", "", ""), "550 5.7.1 this list takes no")
}

func TestTheFormIsNoMailCannon(t *testing.T) {
	w := newWorld(t)
	w.Pass(w.Now().Truncate(24 * time.Hour).Add(25 * time.Hour).Sub(w.Now())) // far from midnight
	w.List(garden, lists.Settings{})
	ask := func(client string, r lists.Request) error {
		return w.Lists.RequestSubscription(t.Context(), lists.Caller{Client: netip.MustParseAddr(client)}, garden, r)
	}
	for i, address := range []string{"zoe@far.test", "Z.oe@far.test", "zoe+1@far.test"} {
		w.Must(ask(fmt.Sprint("192.0.2.", i), lists.Request{Address: address}))
	}
	w.fails(ask("192.0.2.9", lists.Request{Address: "zoe+2@far.test"}), lists.ErrRateLimited)
	for i := range 30 {
		w.Must(ask(fmt.Sprint("2001:db8::", i), lists.Request{Address: fmt.Sprint(i, "@far.test"), Unsubscribe: true}))
	}
	w.fails(ask("2001:db8::ff", lists.Request{Address: "yan@far.test"}), lists.ErrRateLimited)
	w.arrived("zoe", "Z.oe", "zoe+1")
}

func TestOneClickIsRememberedAndStopsQueuedMail(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	w.List(garden, lists.Settings{}, "xia@far.test", "yan@far.test", "zoe@far.test")
	w.Must(w.post("zoe@far.test", "Plums"))
	copies := w.arrived("xia", "yan", "zoe")
	w.Must(w.write("robot@far.test", "garden-unsubscribe@example.org", w.token(copies["xia"], "List-Unsubscribe"), "",
		"Auto-Submitted: auto-generated"))

	w.far.Refuse("RCPT TO:<yan", "450 4.2.0 greylisted")
	w.Must(w.post("zoe@far.test", "Pears"))
	w.Await("only yan's copy waits", func() bool { return len(w.far.Mails()) == 4 && len(w.Settle()) == 1 })
	token := w.token(copies["yan"], "List-Unsubscribe")
	w.fails(w.Lists.Unsubscribe(ctx, token[:22]+strings.Repeat("a", 20)), lists.ErrBadToken)
	w.Must(w.Lists.Unsubscribe(ctx, token))
	w.Must(w.Lists.Unsubscribe(ctx, token))
	w.far.Answer(nil)
	w.Must(errOf(w.MTA.Retry(ctx, mta.Selection{})))
	w.arrived("zoe")

	result, err := w.Lists.AddSubscribers(ctx, operator, garden,
		[]lists.NewSubscriber{{Address: "YAN@far.test"}, {Address: "zoe@FAR.test", Digest: true}})
	if err != nil || result.Added != 0 || result.Existing != 1 || len(result.OptedOut) != 1 {
		t.Errorf("got %+v, %v", result, err)
	}
	for _, bad := range []string{"", "zoe", "Zoe <z@far.test>", "a b@far.test", "a@far", "a\r\nb@far.test"} {
		both := []lists.NewSubscriber{{Address: "a@b.test"}, {Address: bad}}
		if errOf(w.Lists.AddSubscribers(ctx, operator, garden, both)) == nil {
			t.Errorf("%q was subscribed", bad)
		}
	}
	w.subscribers("zoe active")
}

func TestAListFollowsItsGroup(t *testing.T) {
	w := newWorld(t)
	ctx, admin := t.Context(), mailboxtest.Operator
	ada, asAda := w.outsider("ada")
	bob, asBob := w.outsider("bob")
	cleo, asCleo := w.outsider("cleo")
	dan, _ := w.outsider("dan")
	group := w.Group("gardeners", ada, bob, cleo)
	settings := lists.Settings{Subscription: lists.SubscribeClosed, Listed: true}
	settings.FollowGroup = group.ID
	list := w.List(garden, settings, "bob@far.test") // he is there already, and must not stay when he leaves
	w.Must(w.People.Join(ctx, admin, dan.ID, group.ID, false))
	w.Must(w.Lists.Leave(ctx, asAda, garden))
	w.Must(w.Lists.ChangeDelivery(ctx, asBob, garden, lists.Delivery{Paused: new(false)}))
	w.Must(w.post("bob@far.test", "Plums"))
	w.arrived("bob", "cleo", "dan")
	w.Must(errOf(w.Lists.Months(ctx, asBob, garden)))

	w.Must(w.People.Leave(ctx, admin, bob.ID, group.ID))
	w.Must(errOf(w.People.SetState(ctx, admin, cleo.ID, people.Suspended)))
	w.subscribers("dan active")
	for _, c := range []lists.Caller{asAda, asBob, asCleo, visitor} {
		w.fails(errOf(w.Lists.Months(ctx, c, garden)), lists.ErrDenied)
	}
	w.fails(errOf(w.Lists.Join(ctx, asBob, garden, false)), lists.ErrDenied)
	w.Must(errOf(w.Lists.Join(ctx, asAda, garden, false)))
	w.Must(w.Lists.RemoveSubscribers(ctx, operator, garden, "dan@far.test"))
	w.subscribers("ada active")
	w.fails(errOf(w.Lists.Subscribers(ctx, asAda, garden)), lists.ErrDenied)

	w.Must(errOf(w.People.SetState(ctx, admin, bob.ID, people.Leaving)))
	w.has(w.rows(list), bob.ID)
	w.People.SetKinds(w.Lists.Kinds())
	w.Must(w.People.Erase(ctx, admin, bob.ID))
	w.has(w.rows(list), "!"+bob.ID, ada.ID)

	w.Must(w.Lists.Delete(ctx, operator, garden))
	w.Pass(2 * time.Hour)
	w.Must(w.Lists.Maintain(ctx))
	if rows := w.rows(list); rows != "" {
		t.Errorf("a deleted list has left %s", rows)
	}
}

// rows returns all that a list has stored in items.
func (w *world) rows(l *lists.List) (all string) {
	p, err := db.SystemPartition(w.t.Context(), w.Store, lists.Bucket, "list/"+l.ID)
	w.Must(err)
	w.Must(db.Table[[]byte]{Codec: db.Bytes{}}.Scan(w.t.Context(), p, "", func(_ string, row *[]byte) error {
		all += string(*row)
		return nil
	}))
	return all
}

func TestAListFollowsTheRegister(t *testing.T) {
	t.Parallel()
	barn := associationtest.New(t)
	w := around(t, liststest.On(t, barn.World, func(o *lists.Options) { o.Register = barn.Affairs.ListRegister() }))
	ada, asAda := w.outsider("ada")
	w.outsider("bob")
	party := barn.Admit(ada)
	w.Must(barn.Affairs.Save(t.Context(), mailboxtest.Operator, &association.Party{
		ID: association.NewID(), Contact: association.Contact{Name: "Zoe", Email: "zoe@far.test"}, Periods: party.Periods,
	}, ""))
	w.List(garden, lists.Settings{AdminSettings: lists.AdminSettings{FollowMembers: true}})
	w.Must(w.post("zoe@far.test", "Plums"))
	copies := w.arrived("ada", "zoe")
	w.Must(errOf(w.Lists.Months(t.Context(), asAda, garden)))

	w.Must(w.Lists.Unsubscribe(t.Context(), w.token(copies["zoe"], "List-Unsubscribe")))
	w.subscribers("ada active")
	version := party.Version()
	party.Periods[0].Until = "2021-01-01"
	w.Must(barn.Affairs.Save(t.Context(), mailboxtest.Operator, party, version))
	w.subscribers()
	w.fails(errOf(w.Lists.Months(t.Context(), asAda, garden)), lists.ErrDenied)
}

func TestAnExclusionFindsAPartyOfTheRegisterByItsAddress(t *testing.T) {
	t.Parallel()
	barn := associationtest.New(t)
	w := around(t, liststest.On(t, barn.World, func(o *lists.Options) { o.Register = barn.Affairs.ListRegister() }))
	ctx := t.Context()
	ada, asAda := w.outsider("ada")
	w.Must(barn.Affairs.Save(ctx, mailboxtest.Operator, &association.Party{
		ID: association.NewID(), Contact: association.Contact{Name: "Zoe", Email: "zoe@far.test"},
		Periods: barn.Admit(ada).Periods,
	}, ""))
	w.List(garden, lists.Settings{AdminSettings: lists.AdminSettings{FollowMembers: true}})
	wanted := []lists.Exclusion{{Address: "Zoe@far.test", OptedOut: true}, {Address: "xia@far.test"}}
	w.fails(errOf(w.Lists.AddExclusions(ctx, asAda, garden, wanted)), lists.ErrDenied)
	w.fails(errOf(w.Lists.Exclusions(ctx, asAda, garden)), lists.ErrDenied)
	if _, err := w.Lists.AddExclusions(ctx, operator, garden, append(wanted, lists.Exclusion{})); err == nil {
		t.Error("an empty address was accepted")
	}
	w.subscribers("ada active", "zoe active")

	result, err := w.Lists.AddExclusions(ctx, operator, garden, wanted)
	w.Must(err)
	if result.Added != 1 || !slices.Equal(result.Unknown, []string{"xia@far.test"}) {
		t.Errorf("got %+v, want zoe added and xia unknown", result)
	}
	w.subscribers("ada active")
	all, err := w.Lists.Exclusions(ctx, operator, garden)
	w.Must(err)
	if want := []lists.Exclusion{{Address: "zoe@far.test", Name: "Zoe", OptedOut: true}}; !slices.Equal(all, want) {
		t.Errorf("got %+v, want %+v", all, want)
	}
}

func TestAnArchiveLinkEndsWithTheSubscription(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	w.List(garden, lists.Settings{}, "yan@far.test", "zoe@far.test")
	for _, address := range []string{"xia@far.test", "yan@far.test", "zoe@far.test"} {
		w.Must(w.Lists.RequestArchiveLink(ctx, visitor, garden, address))
	}
	links := w.arrived("yan", "zoe")
	read := func(link mtatest.Mail) error {
		return errOf(w.Lists.Months(ctx, lists.Caller{Token: tokenPattern.FindString(w.body(w.parse(link)))}, garden))
	}
	w.Must(read(links["yan"]))
	w.Must(w.Lists.RemoveSubscribers(ctx, operator, garden, "yan@far.test"))
	w.fails(read(links["yan"]), lists.ErrDenied)
	w.Must(read(links["zoe"]))
	w.Pass(8 * 24 * time.Hour)
	w.fails(read(links["zoe"]), lists.ErrDenied)
}
