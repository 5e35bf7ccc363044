package association_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/lib/table"

	"grange/internal/association"
	"grange/internal/association/associationtest"
	"grange/internal/identity/people"
	"grange/internal/lib/pdf/pdftest"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox/mailboxtest"
)

const member, user = association.Member, association.User

type barn struct {
	*associationtest.World
	t         *testing.T
	secretary people.Actor
}

func newBarn(t *testing.T) *barn {
	b := &barn{World: associationtest.New(t), t: t}
	_, b.secretary = b.Login("sam", association.Secretary)
	b.goTo("2040-03-10")
	return b
}

func (b *barn) goTo(d association.Day) { b.Pass(d.Time().Add(12 * time.Hour).Sub(b.Now())) }

func (b *barn) is(want string, got ...any) {
	b.t.Helper()
	if text := strings.TrimSpace(fmt.Sprintln(got...)); text != want {
		b.t.Errorf("got %s, want %s", text, want)
	}
}

func (b *barn) refused(err error, why string) {
	b.t.Helper()
	if err == nil || !strings.Contains(err.Error(), why) {
		b.t.Errorf("got %v, want %q", err, why)
	}
}

func (b *barn) party(id string) *association.Party {
	b.t.Helper()
	p, err := b.Affairs.Party(b.t.Context(), b.secretary, id)
	b.Must(err)
	return p
}

func (b *barn) pay(at *association.Service, id string, d association.Day) {
	b.t.Helper()
	b.Must(at.Change(b.t.Context(), association.Affairs, func(t *association.Step) error {
		return t.RecordPayment(b.t.Context(), id, association.Payment{ID: string(d), Status: member, Day: d, Amount: 123450})
	}))
}

func (b *barn) csv() string {
	var text strings.Builder
	b.Must(b.Affairs.ExportCSV(b.t.Context(), b.secretary, &text, table.Plain))
	return text.String()
}

func (b *barn) load(text string) error {
	_, err := b.Affairs.ImportRegister(b.t.Context(), b.secretary, association.RegisterFile{Content: []byte(text)})
	return err
}

func TestAmountsAreReadExactlyOrNotAtAll(t *testing.T) {
	for text, want := range map[string]string{
		"0": "0.00", "12.5": "12.50", "-0,07": "-0.07", "−37 891,79 €": "-37891.79", "53,122.70": "53122.70",
		"1.234.567,89": "1234567.89", "120\u202f981": "120981.00", "+19.99": "19.99",
		"1,234": "", "1.005": "", "1,234,56": "", "1e3": "", "": "", "12 34": "", "--1": "", "99999999999999999999": "",
	} {
		if got, err := association.ParseCents(text); (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func TestAHumanAdmitsAndZeroIsAPrice(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	ada, _ := b.Login("ada")
	id := b.apply(ada, association.Contact{Name: "Ada"})
	b.is(id, b.apply(ada, association.Contact{Name: "Ada"}))
	_, err := b.Affairs.Apply(ctx, ada, association.Contact{Name: "A."}, member, 0)
	b.refused(err, "already")
	b.Must(b.Affairs.Pledge(ctx, ada, id, member, 0))
	b.is("false", b.party(id).Is(member, "2040-03-10"))
	b.Must(b.Affairs.Answer(ctx, b.secretary, id, member, true))
	b.goTo("2041-03-01")
	for range 3 {
		b.Must(b.Affairs.Pledge(ctx, ada, id, member, 0))
	}
	b.is("2042-03-09", b.party(id).PaidUntil(member))
	b.Must(b.Affairs.Resign(ctx, ada, id, member))
	b.pay(b.Affairs, id, "2041-04-01") // a standing order that she has forgotten
	for day, want := range map[association.Day]string{
		"2040-03-09": "0", "2040-03-10": "1", "2041-03-01": "1", "2041-03-02": "0", "2041-05-01": "0",
	} {
		roll, err := b.Affairs.Roll(ctx, day)
		b.is(want+" <nil>", len(roll), err)
	}
	b.Must(b.Affairs.Forget(ctx, b.secretary, id))
	b.is("false true", strings.Contains(strings.ToLower(b.csv()), ",ada"), b.party(id).Is(member, "2040-06-01"))
}

func TestALapseRemindsThreeTimesAndCutsNothingOff(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	ada, box := b.Member("ada")
	id := b.Admit(ada).ID
	b.pay(b.Affairs, id, "2039-05-01")
	b.Must(b.load("name,since,paid_until\nWithout Address,2020-01-01,2040-04-30"))
	var sent []association.Day
	for d := association.Day("2040-03-25"); d < "2040-07-10"; d = d.Add(0, 0, 1) {
		b.goTo(d)
		b.Must(b.Affairs.Remind(ctx))
		for b.Settle(); len(sent) < len(b.Texts(box, "INBOX")); {
			sent = append(sent, d)
		}
	}
	b.is("[2040-03-31 2040-04-30 2040-05-30]", sent)
	b.is("true true", b.party(id).Is(member, "2050-01-01"), b.party(id).Lapsed(member, "2040-05-01"))
	b.pay(b.Affairs, id, "2040-07-10")
	b.is("2041-04-30", b.party(id).PaidUntil(member))

	var receipt bytes.Buffer
	settings, err := b.Affairs.Settings()
	b.Must(errors.Join(err, settings.WriteReceipt(&receipt, phrase.English(), b.party(id), "2040-07-10")))
	text := pdftest.Text(t, receipt.Bytes())
	for _, want := range []string{"The Barn", "ada", "1,234.50", "€", "2041"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestWhoRunsTheMachinesHasNoOfficeByThat(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	root, asRoot := b.Login("rose")
	b.Must(b.People.MakeAdministrator(ctx, mailboxtest.Operator, root.ID))
	ada, auditor := b.Login("ada", association.Auditor)
	p := b.Admit(ada)
	_, err := b.Affairs.Register(ctx, asRoot)
	b.refused(err, "takes an office")
	_, err = b.Affairs.Party(ctx, asRoot, p.ID)
	b.refused(err, "no such record")
	b.refused(b.Affairs.Resign(ctx, root, p.ID, member), "no such record")
	b.refused(b.Affairs.Save(ctx, auditor, p, p.Version()), "takes an office")
	b.refused(b.Affairs.Appoint(ctx, b.secretary, ada, association.Treasurer, true), "takes an office")
	_, err = b.Affairs.Register(ctx, auditor)
	b.Must(errors.Join(err, b.Affairs.Appoint(ctx, asRoot, ada, association.Auditor, false)))
	_, err = b.Affairs.Register(ctx, auditor)
	b.refused(err, "takes an office")
}

func TestNodesThatChangeOnePartyLoseNothing(t *testing.T) {
	b := newBarn(t)
	ada, _ := b.Login("ada")
	p := b.Admit(ada)
	var nodes sync.WaitGroup
	for i := range 12 {
		nodes.Go(func() { b.pay(association.New(b.Affairs.Options), p.ID, association.Day("2040-01-01").Add(0, 0, i)) })
	}
	nodes.Wait()
	seen := p.Version()
	p.NoVote = true
	b.Must(b.Affairs.Save(t.Context(), b.secretary, p, seen))
	p.Name = "Augusta"
	b.refused(b.Affairs.Save(t.Context(), b.secretary, p, seen), "meanwhile")
	b.is("12 true", len(b.party(p.ID).Payments), b.party(p.ID).PaidUntil(member) < "2041-02-01")
}

func TestASpreadsheetIsImportedOnceAndWhollyOrNotAtAll(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	ada, _ := b.Login("ada")
	eve, _ := b.Login("eve")
	b.apply(ada, association.Contact{Name: "ada"})
	b.apply(eve, association.Contact{Name: "Zoé N7"})
	var file strings.Builder
	file.WriteString("Pr\xe9nom;Nom;Statut;Depuis;Identifiant;Personnes\r\nAda;King;membre;01/02/2020;ada\r\n")
	file.WriteString("Ada;King;usager;01/02/2019;ada\r\n;=cmd|x;usager;2021-01-01;ada;12\r\n")
	for i := range 600 {
		fmt.Fprintf(&file, "Zo\xe9;N%d\r\n", i)
	}
	before := b.csv()
	b.refused(b.load(file.String()+"A;B;;31/02/2020"), `line 605: "31/02/2020" is no date`)
	b.is("true", b.csv() == before)
	b.Must(b.load(file.String()))
	after := b.csv()
	b.Must(errors.Join(b.load(file.String()), b.load(after)))
	b.is("true true true", b.csv() == after, strings.Contains(after, ",'=cmd"), strings.Contains(after, "eve,yes,none"))
	figures, err := b.Affairs.Figures(ctx)
	b.is("{601 0 601 <nil>} {1 1 13 <nil>} <nil>", figures[member], figures[user], err)
}

func TestACircleKeepsWhatItsMembersNote(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	ada, _ := b.Login("ada")
	eve, _ := b.Login("eve")
	g, err := b.People.Group(ctx, b.Group("tech", ada).ID)
	b.Must(err)
	ada, err = b.People.Person(ctx, ada.ID)
	b.Must(err)
	b.refused(b.Affairs.SetCircle(ctx, eve, g, &association.Circle{}), "takes an office")
	b.Must(b.Affairs.SetCircle(ctx, ada, g, &association.Circle{Contact: ada.ID}))
	n := association.Note{ID: association.NewID(), Day: "2040-03-01", Text: "We buy a disk."}
	b.refused(b.Affairs.AddNote(ctx, eve, g.ID, n), "takes an office")
	var documents [2]association.Document
	for i := range documents { // the form is sent twice
		documents[i], err = b.Affairs.PutNoteDocument(ctx, ada, "offer.txt", strings.NewReader("80"))
		n.Document = &documents[i]
		b.Must(errors.Join(err, b.Affairs.AddNote(ctx, ada, g.ID, n)))
		b.Affairs.Discard(ctx, documents[i])
	}
	kept, err := b.Affairs.OpenDocument(ctx, documents[0].ID)
	b.Must(err)
	kept.Close()
	b.refused(b.Affairs.WithdrawNote(ctx, eve, g, n.ID), "takes an office")
	b.Must(b.Affairs.WithdrawNote(ctx, ada, g, n.ID))
	notes, err := b.Affairs.Notes(ctx, g.ID)
	b.is("1 We buy a disk. <nil>", len(notes), notes[0].Text, err)
	for _, d := range documents {
		_, err := b.Affairs.OpenDocument(ctx, d.ID)
		b.refused(err, "no such record")
	}
}

func TestNewAddressesFromASpreadsheetGiveNobodyAVote(t *testing.T) {
	b := newBarn(t)
	b.Must(b.load("reference,name,status\nADA23456,Ada,user"))
	b.Must(b.load("reference,name,address\nADA23456,Ada,Lille"))
	b.refused(b.load("reference,name,since\nADA23456,Ada,2020-01-01"), "status")
	b.is("Lille false", b.party("ADA23456").Address, b.party("ADA23456").Is(member, "2040-03-10"))
}

func TestWhoHasLeftComesBackOnlyByHerWishAndAnOfficersAnswer(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	ada, _ := b.Login("ada")
	id := b.Admit(ada).ID
	b.Must(b.Affairs.Resign(ctx, ada, id, member))
	b.refused(b.Affairs.Answer(ctx, b.secretary, id, member, true), "meanwhile") // from an old page
	b.Must(b.Affairs.Pledge(ctx, ada, id, member, 100))
	b.pay(b.Affairs, id, "2040-03-10")
	b.is("false", b.party(id).Is(member, "2040-04-01"))
	b.Must(b.Affairs.Answer(ctx, b.secretary, id, member, true))
	b.is("true <nil>", b.party(id).Is(member, "2040-04-01"), b.party(id).Pledged(member))
	b.Must(b.Affairs.Resign(ctx, ada, id, member))
	b.is("false", b.party(id).Is(member, "2040-04-01"))
}
