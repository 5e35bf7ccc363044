package mta_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"grange/internal/identity/people"
	"grange/internal/mail/mta"
)

func as(p *people.Person) people.Actor { return people.Actor{Person: p.ID, Name: p.Name} }
func of(p *people.Person) mta.Owner    { return mta.Owner{Person: p.ID} }

func (w *world) add(by people.Actor, address string, o mta.Owner, forward ...string) error {
	return errOf(w.MTA.AddAddress(w.t.Context(), by, address, o, mta.AddressSettings{Forward: forward}))
}

func TestAnAddressThatWasSomebodysIsNeverAnothers(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob := w.Person("bob")
	w.denied(w.add(operator, "ADA@example.org", of(bob)), people.MailAddressTaken)
	w.denied(w.add(operator, "ada+x@example.org", of(bob)), people.EmailInvalid)
	w.denied(w.MTA.RemoveDomain(ctx, operator, "example.org"), people.MailDomainInUse)
	w.Must(w.MTA.RemoveAddress(ctx, operator, "ada@example.org"))
	w.refused(w.fromFar("ada@example.org"), "550 5.1.1")
	w.refused(w.adaWrites("zoe@far.test"), "550 5.7.1")

	w.Must(w.MTA.RemoveDomain(ctx, operator, "example.org"))
	w.Must(errOf(w.MTA.AddDomain(ctx, operator, "Example.org", mta.Owner{})))
	w.denied(w.add(operator, "ada@example.org", of(bob)), people.MailAddressTaken)
	w.denied(w.add(operator, "ada@example.org", mta.Owner{}, "zoe@far.test"), people.MailAddressTaken)
	w.Must(w.add(operator, "ada@example.org", of(w.ada), "zoe@far.test"))
	journal, err := w.People.AuditLog().Read(ctx, "", w.ada.ID, 10)
	w.Must(err)
	w.has(fmt.Sprint(journal), "mail address removed", "ada, zoe@far.test")
}

func TestAMemberProvesHerDomainAndRulesOnlyThere(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob, _ := w.Member("bob")
	claim := func(by, owner *people.Person) error {
		return errOf(w.MTA.AddDomain(ctx, as(by), "ada.test", of(owner)))
	}
	w.denied(claim(w.ada, w.ada), people.MailDomainUnproven)
	w.dns.Set(mta.Proof("ada.test", of(w.ada)).String())
	w.denied(claim(bob, bob), people.MailDomainUnproven)
	w.denied(claim(bob, w.ada), people.MailNotAllowed)
	w.Must(claim(w.ada, w.ada))
	w.Must(w.add(as(w.ada), "me@ada.test", of(w.ada)))
	for _, err := range []error{
		w.add(as(w.ada), "president@example.org", of(w.ada)), w.add(as(w.ada), "fool@ada.test", of(bob)),
		w.add(as(bob), "bob@ada.test", of(bob)), w.MTA.RemoveAddress(ctx, as(w.ada), "ada@example.org"),
		w.MTA.SetExit(ctx, as(w.ada), "ada.test", mta.Exit{}),
		w.MTA.ChangeLimits(ctx, as(w.ada), w.ada.ID, mta.LimitsChange{PerDay: new(9999)}),
	} {
		w.denied(err, people.MailNotAllowed)
	}
	for _, err := range []error{
		w.MTA.RemoveAddress(ctx, as(bob), "me@ada.test"), w.MTA.RotateKey(ctx, as(bob), "ada.test"),
		w.MTA.ChangeAddress(ctx, as(bob), "ada@example.org", func(*mta.AddressSettings) {}),
	} {
		if !errors.Is(err, mta.ErrNotFound) {
			t.Errorf("bob changes what is ada's: %v", err)
		}
	}
	w.Must(w.fromFar("me@ada.test", "abuse@ada.test", "ada@example.org"))
	w.inbox(1)
}

func TestAThrowawayAddressWorksUntilItIsThrownAway(t *testing.T) {
	w := newWorld(t)
	a, err := w.MTA.AddThrowaway(t.Context(), as(w.ada), "a shop")
	w.Must(err)
	w.Must(w.fromFar(a.Address))
	w.Must(w.submit(w.ada, a.Address, letter(a.Address), "zoe@far.test"))
	w.has(w.sent(1).Wire, "!ada@")
	if name, _ := w.MTA.NameOf(t.Context(), a.Address); name != "" {
		t.Error("the shop can try passwords by it")
	}
	w.Must(w.MTA.RemoveAddress(t.Context(), as(w.ada), a.Address))
	w.refused(w.fromFar(a.Address), "550 5.1.1")
}

func TestPostmasterReachesTheAdministrators(t *testing.T) {
	w := newWorld(t)
	w.Must(w.People.MakeAdministrator(t.Context(), operator, w.ada.ID))
	w.Must(w.fromFar("Postmaster"))
	w.Must(w.fromFar("abuse@example.org"))
	w.has(w.inbox(2), "!List-Id")
	w.sent(0)
}

func TestEverybodyInAGroupGetsItsMailAndMayWriteAsIt(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	bob, his := w.Member("bob")
	g := w.Group("choir", w.ada, bob)
	w.Must(func() error { // who has never logged in holds nobody up
		_, _, err := w.People.Create(ctx, operator, people.NewPerson{Name: "new", Groups: []string{g.ID}})
		return err
	}())
	const choir = "choir@example.org"
	w.Address(choir, mta.Owner{Group: g.ID})
	w.Must(w.fromFar(choir, "bob@example.org"))
	w.has(w.inbox(1), "List-Id: <choir.example.org>", "Reply-To: <choir@example.org>, <zoe@far.test>\r\n")
	last(w, w.Texts(his, "INBOX"), 1)
	login, _ := w.LogIn("ada@example.org")
	shared, err := login.Shared(ctx)
	w.Must(err)
	last(w, w.Texts(last(w, shared, 1), "INBOX"), 1)

	w.Must(w.MTA.ChangeAddress(ctx, as(w.ada), choir, func(s *mta.AddressSettings) { s.MembersOnly = true }))
	w.refused(w.receive(w.far.IP, "bob@example.org", letter("bob@example.org"), choir), "550 5.7.2")
	w.Must(w.submit(bob, choir, letter(choir), "zoe@far.test", choir))
	w.has(w.inbox(2), "Reply-To: <choir@example.org>\r\n")
	w.sent(1)
	senders, err := w.MTA.Senders(ctx, bob)
	w.Must(err)
	w.has(strings.Join(senders, " "), "bob@example.org "+choir)

	w.Must(w.People.Leave(ctx, operator, bob.ID, g.ID))
	w.refused(w.submit(bob, choir, letter(choir), "zoe@far.test"), "550 5.7.1")
}

func TestNobodyWritesInAnothersName(t *testing.T) {
	w := newWorld(t)
	w.Member("bob")
	const ada = "ada@example.org"
	w.refused(w.submit(w.ada, "bob@example.org", letter(ada), "zoe@far.test"), "550 5.7.1")
	for _, text := range []string{
		letter("bob@example.org"), letter("ada@far.test"), letter(ada, "Sender: bob@example.org"),
		letter(ada, "From : bob@example.org"), letter(ada + ">, <bob@example.org"), "Subject: no author\r\n\r\n",
		letter(ada, "X: y\rFrom: bob@example.org"), letter(ada, "X: y\nFrom: bob@example.org"),
		letter("bob@example.org> <" + ada), letter(ada + "> <bob@example.org"),
		"From: " + ada + "\r\nX: " + strings.Repeat("x", 600<<10) + "\r\n" + letter("bob@example.org"),
	} {
		if err := w.submit(w.ada, ada, text, "zoe@far.test"); err == nil || !mta.StatusOf(err).Permanent() {
			t.Errorf("%.80q: %v", text, err)
		}
	}
	for _, name := range []string{ada, `"ada@home"`, "Ada L."} {
		w.Must(w.submit(w.ada, ada, "From: "+name+" <ada@example.org>", "zoe@far.test"))
	}
	w.sent(3)
}

func TestTheAddressesOfSomebodyWhoLeftForwardNothing(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.Address("a@example.org", of(w.ada), "zoe@far.test")
	w.Must(errOf(w.People.SetState(ctx, operator, w.ada.ID, people.Leaving)))
	w.refused(w.fromFar("a@example.org"), "550 5.1.1")
	w.refused(w.adaWrites("zoe@far.test"), "550 5.7.1")
	w.People.SetKinds(w.MTA.Kinds(w.Mailboxes))
	w.Must(w.People.Erase(ctx, operator, w.ada.ID))
	all, err := w.MTA.AllAddresses(ctx, "")
	w.Must(err)
	last(w, all, 0)
}

func TestAForwardToAClosedAccountWaitsForItsHandOver(t *testing.T) {
	w := newWorld(t)
	w.Address("treasurer@example.org", mta.Owner{}, "ada@example.org")
	w.Must(errOf(w.People.SetState(t.Context(), operator, w.ada.ID, people.Leaving)))
	w.refused(w.fromFar("treasurer@example.org"), "450 4.2.1")
}

func TestTheQueueServesTheMailboxesBeyondAHundred(t *testing.T) {
	w := newWorld(t)
	var all []string
	for i := range 104 { // groups are cheaper than people, who need a password
		name := fmt.Sprint("g", i)
		w.Address(name+"@example.org", mta.Owner{Group: w.Group(name).ID})
		all = append(all, name+"@example.org")
	}
	w.Must(w.fromFar(append(all, "ada@example.org")...))
	w.sent(0)
	w.inbox(1)
	events, err := w.MTA.Recent(t.Context(), 1000)
	w.Must(err)
	if told := fmt.Sprint(events); strings.Count(told, "delivered") != 105 || strings.Count(told, "queued") != 5 {
		t.Error(told)
	}
}
