package association_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/internal/association"
	"grange/internal/association/books"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/replica"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/store"
)

func (b *barn) setProfile(edit func(*association.Profile)) *association.Profile {
	settings, err := b.Affairs.Settings()
	b.Must(err)
	edit(&settings.Profile)
	b.Must(b.Affairs.SetProfile(b.t.Context(), b.secretary, settings.Profile))
	return &settings.Profile
}

func (b *barn) takeBack(party, payment string) {
	b.Must(b.Affairs.Change(b.t.Context(), association.Affairs, func(t *association.Step) error {
		return t.DropPayment(b.t.Context(), party, payment)
	}))
}

func (b *barn) apply(p *people.Person, c association.Contact) string {
	party, err := b.Affairs.Apply(b.t.Context(), p, c, member, 1500)
	b.Must(err)
	return party
}

func (b *barn) journal() (lines []string) {
	page, err := b.People.AuditLog().Read(b.t.Context(), "", "", 100)
	b.Must(err)
	for _, e := range page.Entries {
		if e.Action == audit.RegisterChanged {
			lines = append(lines, e.By.Name+": "+e.Detail)
		}
	}
	return lines
}

func (b *barn) has(d association.Document) bool {
	o, err := b.Affairs.OpenDocument(b.t.Context(), d.ID)
	if errors.Is(err, association.ErrNotFound) {
		return false
	}
	b.Must(err)
	o.Close()
	return true
}

// withoutMajority takes no command.
type withoutMajority struct{ raftgroup.Proposer }

func (withoutMajority) Propose(context.Context, id.Group, []byte) ([]byte, error) {
	return nil, store.ErrUnavailable
}

func TestJournalHearsOfAChangeThatWasMadeWhileItWasDown(t *testing.T) {
	const file = "reference,name\nADA23456,Ada\nBEA23456,Bea"
	b := newBarn(t)
	down := catalog.NewClient(withoutMajority{b.Groups}, b.DB, replica.Fence)
	b.Affairs.People = people.New(people.Options{Catalog: down, Store: b.Store, Now: b.Now})
	b.Must(b.load(file))
	b.is("[]", b.journal())
	b.Affairs.People = b.People
	b.Must(errors.Join(b.Affairs.Tidy(t.Context()), b.Affairs.Tidy(t.Context()), b.load(file)))
	b.is("[sam: ADA23456 BEA23456]", b.journal())
}

func TestPaymentAdmitsOnRecordAndBuysNoSecondVote(t *testing.T) {
	b := newBarn(t)
	eve, _ := b.Login("eve")
	_, treasurer := b.Login("tom", association.Treasurer)
	first, second := b.apply(eve, association.Contact{Name: "Eve"}),
		b.apply(eve, association.Contact{Name: "Jo", People: 1})
	for _, party := range []string{first, second} {
		_, err := books.For(b.Affairs, treasurer).Book(t.Context(), books.Draft{Movement: books.Movement{
			Day: "2040-03-10", Text: "Dues", Amount: 1500, Debit: "512", Credit: "756", Party: party,
		}})
		b.Must(err)
	}
	b.is("[tom: "+first+"] false", b.journal(), b.party(second).Is(member, "2040-03-10"))
	b.Must(b.Affairs.Answer(t.Context(), b.secretary, second, member, true))
	b.is("true 1", b.party(second).Is(member, "2040-03-10"), len(b.party(second).Payments))
}

func TestDuesHoldAlikeInWhateverOrderTheyAreBookedOrTakenBack(t *testing.T) {
	b := newBarn(t)
	const ada, bea = "ADA23456", "BEA23456"
	b.Must(b.load("reference,name,since,paid_until\nADA23456,Ada,2020-01-01\nBEA23456,Bea,2020-01-01,2039-11-15"))
	b.pay(b.Affairs, ada, "2040-01-10")
	b.pay(b.Affairs, ada, "2039-03-01")
	b.is("2041-02-28", b.party(ada).PaidUntil(member))
	b.takeBack(ada, "2039-03-01")
	b.is("2041-01-09", b.party(ada).PaidUntil(member))
	profile := b.setProfile(func(p *association.Profile) {
		p.ByYear, p.Suggested = true, map[association.Status]association.Cents{member: 1500}
	})
	b.is("false", profile.NeverPaid(b.party(ada), member, "2040-03-10"))
	b.takeBack(ada, "2040-01-10")
	b.is("true", profile.NeverPaid(b.party(ada), member, "2040-03-10"))
	b.pay(b.Affairs, bea, "2040-01-10")
	b.is("2040-12-31", b.party(bea).PaidUntil(member))
}

func TestImportGuessesNothingAboutNamesakes(t *testing.T) {
	b := newBarn(t)
	b.Login("bob")
	eve, _ := b.Login("eve")
	b.Must(b.load("name,address,people,login\nJean,Lille\nChoir,,25,bob\nBand,,4"))
	b.apply(eve, association.Contact{Name: "Band", People: 4})
	b.Must(b.load("name,email,login,status\nBob,b@example.org,bob,user\nAda,a@example.org\nAda,other@example.org"))
	before := b.csv()
	for file, why := range map[string]string{
		"name\nJo\nJo": "line 3: Jo is in",
		"name,status,address\nJo,user,Lille\nJo,member,Pau": "line 3: Jo is in",
		"name,email\nBob,old@example.org":                   "Bob is in",
		"name,people,login\nChoir,25,eve":                   "Choir is in",
		"name,people,login\nBand,4,eve":                     "Band is in",
		"name,address,login\nJean,Pau,eve":                  "Jean is in",
		"reference,name,email\nTYPE2345,Ada,a@example.org":  "Ada is in",
		"name,status,login\nJo,user\nJo,member,eve":         "line 3: Jo is in",
		"name\nAda": "Ada is in",
		"name,email,status\nBob,b@example.org,member": "Bob is in",
		"name,login\nThe choir,bob":                   "that of Bob",
	} {
		b.refused(b.load(file), why)
	}
	b.Must(b.load("name,login\nChoir,bob\nBob,bob"))
	other := newBarn(t)
	other.Login("bob")
	other.Login("eve")
	b.Must(other.load(before))
	b.is("true", other.csv() == before)
	b.is("true 2", b.csv() == before, strings.Count(before, ",Ada,"))
}

func TestReferenceOfARequestStaysGoodWhenItsLoginIsFoundInTheRegister(t *testing.T) {
	b := newBarn(t)
	ada, _ := b.Login("ada")
	b.Must(b.load("reference,name\nADA23456,Ada"))
	request := b.apply(ada, association.Contact{Name: "Ada"})
	for range 2 {
		b.Must(b.load("reference,name,login,status\nADA23456,Ada,ada,member\n" + request + ",Ada,ada,none"))
	}
	b.is("["+request+"] 15.00", b.party("ADA23456").FormerIDs, b.party("ADA23456").Pledged(member).Amount)
}

func TestMembersScriptDoesNotKeepAnOfficerFromReading(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	eve, _ := b.Login("eve")
	party, tries := b.Admit(eve).ID, 0
	var hers error
	b.Must(b.Affairs.View(ctx, association.Affairs, func(*association.Step) error {
		tries++
		hers = b.Affairs.SetAddresses(ctx, eve, party, "", fmt.Sprint(tries))
		return nil
	}))
	b.refused(hers, "wait a minute")
	b.Pass(time.Minute)
	b.Must(b.Affairs.SetAddresses(ctx, eve, party, "", "Lille"))
}

func TestSameContentIsLockedOnceForTheLongestTime(t *testing.T) {
	b := newBarn(t)
	var documents [4]association.Document
	var nodes sync.WaitGroup
	for i := range documents {
		nodes.Go(func() {
			var err error
			documents[i], err = association.New(b.Affairs.Options).PutDocument(t.Context(), "bill", strings.NewReader("80"),
				b.Now().AddDate(1+i, 0, 0))
			b.is("<nil>", err)
		})
	}
	nodes.Wait()
	b.goTo("2044-01-01")
	b.Must(b.Affairs.Tidy(t.Context()))
	for _, d := range documents {
		b.is("true true", d == documents[0], errors.Is(b.Affairs.DeleteDocument(t.Context(), d), store.ErrLocked))
	}
}

func TestDocumentOfANoteOutlastsItsAuthorsAngerAndOneWithoutANoteIsSwept(t *testing.T) {
	b, ctx := newBarn(t), t.Context()
	ada, _ := b.Login("ada")
	eve, _ := b.Login("eve")
	g, err := b.People.Group(ctx, b.Group("tech", ada, eve).ID)
	b.Must(err)
	eve, err = b.People.Person(ctx, eve.ID)
	b.Must(errors.Join(err, b.Affairs.SetCircle(ctx, ada, g, &association.Circle{})))
	var notes [2]association.Note
	for i := range notes {
		d, err := b.Affairs.PutNoteDocument(ctx, eve, "minutes.txt", strings.NewReader("We met."))
		b.Must(errors.Join(err, b.Affairs.Tidy(ctx)))
		notes[i] = association.Note{ID: association.NewID(), Day: "2041-01-01", Text: "Minutes", Document: &d}
	}
	b.Must(b.Affairs.AddNote(ctx, eve, g.ID, notes[0]))
	b.goTo("2040-03-18")
	b.refused(b.Affairs.WithdrawNote(ctx, eve, g, notes[0].ID), "takes an office")
	b.Must(b.Affairs.Tidy(ctx))
	b.is("true false", b.has(*notes[0].Document), b.has(*notes[1].Document))
	b.refused(b.Affairs.AddNote(ctx, eve, g.ID, notes[1]), "no such record")
}

func TestSpreadsheetPutsNobodyOnTheRollUnseen(t *testing.T) {
	b := newBarn(t)
	empty := b.csv()
	for file, why := range map[string]string{
		"name,Resigned on\nAda,\nBea,31/12/21":              `"Resigned on" has dates`,
		"name,since,\nAda,2020-01-01,2021-12-31":            `"3" has dates`,
		"name,E-mail,Courriel\nAda,ada@example.org,":        `"E-mail" and "Courriel" mean the same`,
		"status,name\nmember,Lovelace, Ada":                 "line 2: it has more cells",
		"Nom;Prénom\nRoy;Al\nLes Lilas;\nRoux;Jo":           `line 3: "Les Lilas" may be a heading`,
		"name\nAl Roy\nMembres d'honneur\nJo Roux":          `line 4: it stands under "Membres d'honneur"`,
		"Prénom;Statut\nZoé;Adhérent\nAl;Usager":            "--column COLUMN=name",
		"name,status\nAl,membre bienfaiteur":                `line 2: "membre bienfaiteur" is not known`,
		"name\nAl Roy\nMembres et anciens membres\nJo Roux": "line 4: it stands under",
		"Our members\n\nname,since\nAda,next Tuesday":       `line 4: "next Tuesday" is no date`,
	} {
		b.refused(b.load(file), why)
	}
	b.is("true", b.csv() == empty)

	const file = "sep=;\rMembres 2040\r" +
		"Nom;Prénom;Adresse e-mail;Date d’entrée;Date de sortie;Date de naissance;Tél;Note\r" +
		"Martin;Zoé;zoe@example.org;01/02/2020;30/06/2021;03/04/1990;06.12.34.56.78;\r"
	done, err := b.Affairs.ImportRegister(t.Context(), b.secretary, association.RegisterFile{Content: []byte(file)})
	b.Must(err)
	b.is("1 these columns are left out: Date de naissance, Tél", len(done.Lines), done.Table.UnusedColumns())
	b.is("true", strings.HasSuffix(b.csv(), ",Zoé Martin,zoe@example.org,,0,,yes,member,2020-02-01,2021-06-30,\n"))
}
