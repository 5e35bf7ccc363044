package books

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/association"
	"grange/internal/association/associationtest"
	"grange/internal/cluster/index/engine"
	"grange/internal/identity/people"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/ops/backup"
	"grange/internal/ops/backup/repo"
	"grange/internal/ops/backup/target"
	"grange/internal/store"
	"grange/internal/store/db"
	"grange/internal/store/storetest"
)

// world is an association with its treasurer's view of the books.
type world struct {
	*associationtest.World
	books Books
	t     *testing.T
}

func newWorld(t *testing.T) *world {
	w := associationtest.New(t)
	_, tess := w.Login("tess", association.Treasurer)
	return &world{w, For(w.Affairs, tess), t}
}

// paid is money that comes into the bank account, or with a minus leaves it.
func paid(day Day, amount Cents, category Account) Draft {
	return Draft{Movement: Movement{Day: day, Text: "typed", Amount: amount, Debit: Bank, Credit: category}}
}

func (w *world) book(d Draft) *Entry {
	w.t.Helper()
	e, err := w.books.Book(w.t.Context(), d)
	w.Must(err)
	return e
}

func (w *world) report(year int) *Report {
	w.t.Helper()
	r, err := w.books.Report(w.t.Context(), year)
	w.Must(err)
	w.equal(r.Assets.Total(), r.Liabilities.Total()+r.Result)
	return r
}

func (w *world) list(file string) Outcome {
	w.t.Helper()
	o, err := w.books.ImportList(w.t.Context(), []byte(file), Bank)
	o.Table = nil // the tests compare what was booked
	w.Must(err)
	return o
}

// assembly books a year with the totals that a real assembly has published. How they split into kinds is made up.
func (w *world) assembly() Outcome {
	file, err := os.ReadFile("testdata/2022.csv")
	w.Must(err)
	return w.list(string(file))
}

func (w *world) member(name, email string) *association.Party {
	p := &association.Party{
		ID: association.NewID(), Contact: association.Contact{Name: name, Email: email},
		Periods: []association.Period{{Status: association.Member, Since: "2020-01-01"}},
	}
	w.Must(w.Affairs.Save(w.t.Context(), mailboxtest.Operator, p, ""))
	return p
}

func (w *world) payments(party string) []association.Payment {
	p, err := w.Affairs.Party(w.t.Context(), mailboxtest.Operator, party)
	w.Must(err)
	return p.Payments
}

func (w *world) equal(got, want any) {
	w.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		w.t.Errorf("-want +got:\n%s", diff)
	}
}

func (w *world) refused(err error, why string) {
	w.t.Helper()
	if _, ok := phrase.AsRefusal(err); !ok || !strings.Contains(err.Error(), why) {
		w.t.Errorf("got %v, want a refusal with %q", err, why)
	}
}

func failure[T any](_ T, err error) error { return err }

func TestARealAssemblysYearEndsWithItsPublishedFigures(t *testing.T) {
	w := newWorld(t)
	w.equal(w.assembly(), Outcome{Booked: 10, Year: 2022})
	w.equal(w.assembly(), Outcome{Known: 10, Year: 2022})
	r := w.report(2022)
	w.equal(fmt.Sprint(r.Opening, r.Result, r.Closing), "53122.70 -37891.79 15230.91")
	w.equal([]Cents{(r.Income.Total() + 50) / 100, (r.Expenses.Total() + 50) / 100}, []Cents{120_981, 158_872})
	w.equal([]int{len(r.Income), len(r.Expenses)}, []int{3, 6})

	// The next year opens by itself, also if its file says again with what.
	w.equal(w.list("2023-01-01,Bank,15230.91,opening\n2023-02-01,Disk,-30.91,SERVERS"),
		Outcome{Booked: 1, Known: 1, Year: 2023})
	w.equal(w.report(2023).Figures, Figures{
		Opening: 1523091, Closing: 1520000, Result: -3091, Income: Amounts{}, Expenses: Amounts{"658 Servers": 3091},
		Assets: Amounts{Bank: 1520000}, Liabilities: Amounts{Opening: 5312270, deficits: -3789179},
	})
}

func TestABillCountsInItsYearAndItsPaymentInTheNext(t *testing.T) {
	w := newWorld(t)
	w.book(Draft{Movement: Movement{Day: "2022-12-31", Text: "Power", Amount: 500, Debit: "6061", Credit: Payable}})
	w.book(paid("2023-01-10", -500, Payable))
	w.equal([]Cents{w.report(2022).Result, w.report(2022).Closing, w.report(2023).Result}, []Cents{-500, 0, 0})
	w.equal(w.report(2023).Liabilities, Amounts{Bank: 500, deficits: -500})
}

func TestNodesThatBookAtOnceLeaveNoGapAndBookEachFormOnce(t *testing.T) {
	w := newWorld(t)
	var nodes sync.WaitGroup
	for node := range 4 {
		b := For(association.New(w.Affairs.Options), w.books.by)
		nodes.Go(func() {
			for i := range 20 { // two nodes get each form
				d := paid("2022-05-01", 100, gifts)
				d.Form = fmt.Sprint(node/2, i)
				if _, err := b.Book(t.Context(), d); err != nil {
					t.Error(err)
				}
			}
		})
	}
	nodes.Wait()
	r := w.report(2022)
	w.equal([]int{len(r.Entries), int(r.Result)}, []int{40, 4000})
	for i, e := range r.Entries {
		w.equal(e.Number, fmt.Sprintf("2022-%04d", i+1))
	}
}

func TestDuesAndGiftsReachTheRegisterAndLeaveItWhenReversed(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	ada := w.member("Ada", "")
	for _, category := range []Account{membersDues, usersDues, gifts, "706"} {
		d := paid("2022-03-01", 1200, category)
		d.Party = ada.ID
		w.equal(w.book(d).Who, "Ada")
	}
	w.equal(w.payments(ada.ID)[0].Status, association.Member)
	w.Must(errors.Join(w.books.Reverse(ctx, "2022-0001"), w.books.Reverse(ctx, "2022-0001")))
	w.refused(w.books.Reverse(ctx, "2022-0005"), "cannot be reversed")
	w.equal(w.payments(ada.ID), []association.Payment{
		{ID: "2022-0002", Status: association.User, Day: "2022-03-01", Amount: 1200, Until: "2023-02-28"},
		{ID: "2022-0003", Day: "2022-03-01", Amount: 1200},
	})
	w.equal([]int{w.report(2022).Count, int(w.report(2022).Result)}, []int{5, 3600})
}

func TestAClosedYearNeverChanges(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.refused(w.books.Close(ctx, 2022), "nothing is booked")
	w.assembly()
	w.refused(w.books.Close(ctx, 2023), "2022 first")
	w.refused(w.books.Close(ctx, 0), "can be closed after")
	w.Must(errors.Join(w.books.Close(ctx, 2022), w.books.Close(ctx, 2022)))
	before := w.export(2022, FEC)
	for _, day := range []Day{"2022-12-31", "2019-01-01"} {
		w.refused(failure(w.books.Book(ctx, paid(day, 1, gifts))), "closed for good")
	}
	w.refused(failure(w.books.ImportList(ctx, []byte("2022-05-05,Late,1,gifts"), Bank)), "closed for good")
	w.Must(w.books.Reverse(ctx, "2022-0002"))
	w.Must(w.books.Attach(ctx, "2022-0003", Upload{"late.pdf", strings.NewReader("bill")}))
	w.equal(w.export(2022, FEC), before)
	w.equal(w.locked(w.Affairs, w.report(2022).Closed.Documents[1]), before)
	w.equal(w.report(0).Result, Cents(-1845000))
}

func TestAnOpeningBalanceOnTopOfEarlierYearsIsToldAndCannotBeClosed(t *testing.T) {
	w := newWorld(t)
	w.assembly()
	w.equal(w.list("2021-06-01,All,53122.70,gifts").Warning != nil, true)
	w.Must(w.books.Close(t.Context(), 2021))
	w.equal(w.report(2022).Warning != nil, true)
	w.refused(w.books.Close(t.Context(), 2022), "2022-0001 is an opening balance")
	w.Must(errors.Join(w.books.Reverse(t.Context(), "2022-0001"), w.books.Close(t.Context(), 2022)))
	w.equal(w.report(2022).Opening, Cents(5312270))
}

func TestAnotherFirstMonthMakesTheNextYearLonger(t *testing.T) {
	w := newWorld(t)
	w.assembly()
	profile := w.report(2022).profile
	profile.FirstMonth = time.September
	w.Must(w.Affairs.SetProfile(t.Context(), mailboxtest.Operator, profile))
	for day, year := range map[Day]string{
		"2022-01-01": "2022", "2022-12-31": "2022", "2023-01-01": "2023", "2024-08-31": "2023", "2024-09-01": "2024",
	} {
		w.equal(w.book(paid(day, 1, gifts)).Number[:4], year)
	}
}

func TestOnlyTreasurersWriteAndOnlySomeOfficersRead(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.assembly()
	g, err := w.People.CreateGroup(ctx, mailboxtest.Operator, people.NewGroup{Name: "tech"})
	w.Must(err)
	file := []byte("2022-01-01,a,1,gifts")
	for _, office := range []association.Office{association.Chair, association.Auditor, association.Secretary} {
		_, by := w.Login("our-"+string(office), office)
		b := For(w.Affairs, by)
		for _, err := range []error{
			failure(b.Book(ctx, paid("2022-01-01", 1, gifts))), failure(b.ImportList(ctx, file, Bank)),
			failure(b.Preview(ctx, file, Bank)), failure(b.Import(ctx, file, Bank, nil)), b.Reverse(ctx, "2022-0001"),
			failure(b.Reconcile(ctx, file, Bank)),
			b.Attach(ctx, "2022-0001", Upload{}), b.Close(ctx, 2022), b.SetLimit(ctx, 2022, g.ID, nil),
		} {
			w.equal(errors.Is(err, association.ErrDenied), true)
		}
		for _, err := range []error{
			failure(b.Entry(ctx, "2022-0001")), failure(b.Export(ctx, 2022, FEC, "")), failure(b.Accounts(ctx)),
		} {
			w.equal(err != nil, office == association.Secretary)
		}
	}
}

func TestACirclePassesItsLimitOnlyOnPurpose(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	g, err := w.People.CreateGroup(ctx, mailboxtest.Operator, people.NewGroup{Name: "tech"})
	w.Must(errors.Join(err, w.books.SetLimit(ctx, 2022, g.ID, new(Cents(1000)))))
	d := paid("2022-02-02", -1000, "6063")
	d.Circle = g.ID
	w.book(d)
	d.Amount = -1
	w.refused(failure(w.books.Book(ctx, d)), "limit by 0.01")
	d.OverLimit = true
	w.book(d)
	w.Must(w.books.Reverse(ctx, "2022-0001"))
	w.equal(w.report(2022).Budgets[g.ID].Left(), Cents(999))
	_, stranger := w.Login("bob")
	_, budgets, err := For(w.Affairs, stranger).Budgets(ctx, 2022)
	w.Must(err)
	w.equal(len(budgets), 0)
}

// locked sees that a document of 2022 cannot be deleted for ten years, and reads it.
func (w *world) locked(s *association.Service, d association.Document) string {
	w.t.Helper()
	w.equal(errors.Is(s.DeleteDocument(w.t.Context(), d), store.ErrLocked), true)
	o, err := s.OpenDocument(w.t.Context(), d.ID)
	w.Must(err)
	defer o.Close()
	w.equal(o.Lock.Mode == engine.Compliance && o.Lock.Until.Year() > 2032, true)
	body, err := o.Open(w.t.Context(), 0, o.Size)
	w.Must(err)
	defer body.Close()
	content, err := io.ReadAll(body)
	w.Must(err)
	return string(content)
}

func TestARefusedFormLeavesNeitherAnEntryNorALockedFile(t *testing.T) {
	w := newWorld(t)
	for why, d := range map[string]Draft{
		"amount": paid("2022-01-01", 0, gifts), "no account": paid("2022-01-01", 1, "86"), "no date": paid("", 1, gifts),
		"different": paid("2022-01-01", 1, Bank), "ahead": paid("2122-01-01", 1, gifts),
		"larger": paid("2022-01-01", 1, gifts),
	} {
		if d.Document = (&Upload{"a.jpg", strings.NewReader("picture")}); why == "larger" {
			d.Document.Body = strings.NewReader(strings.Repeat("x", association.DocumentMax+1))
		}
		w.refused(failure(w.books.Book(t.Context(), d)), why)
	}
	b, err := w.Store.SystemBucket(t.Context(), "_association")
	w.Must(err)
	stats, err := w.Store.Stats(t.Context(), b)
	w.Must(err)
	w.equal([]int{int(stats.Objects), w.report(2022).Count}, []int{0, 0})
}

func TestBooksAndLocksComeBackFromABackup(t *testing.T) {
	const passphrase = "correct horse battery staple"
	w, ctx := newWorld(t), t.Context()
	w.assembly()
	photograph := strings.Repeat("pixel", 100_000)
	w.Must(w.books.Attach(ctx, "2022-0003", Upload{"bill.jpg", strings.NewReader(photograph)}))
	w.Must(w.books.Close(ctx, 2022))
	before := w.report(2022)

	at, err := target.Open(target.Options{URL: t.TempDir()})
	w.Must(errors.Join(err, repo.Create(ctx, at, passphrase)))
	job := func(s *association.Service) *backup.Job {
		j, err := backup.Open(ctx, backup.Options{
			Store: s.Store, Catalog: s.Catalog, Target: at, Passphrase: passphrase, Program: "test",
			Holder: repo.Holder{ID: []byte("test")}, Cache: func(string) (kv.Store, error) { return mem.New(), nil },
		})
		w.Must(err)
		return j
	}
	w.Must(failure(job(w.Affairs).Backup(ctx)))
	fresh := storetest.New(t)
	w.Must(errors.Join(fresh.Catalog.DeleteKey(ctx, "tester"), fresh.Catalog.DeleteAccount(ctx, fresh.Key.Account)))
	w.books.s = association.New(association.Options{Store: fresh.Store, Catalog: fresh.Catalog, Now: w.Now})
	w.Must(failure(job(w.books.s).Restore(ctx, backup.RestoreOptions{})))

	after := w.report(2022)
	w.equal([]any{after.Entries, after.Figures}, []any{before.Entries, before.Figures})
	w.equal(w.locked(w.books.s, after.Entries[2].Documents[0].Document) == photograph, true)
	w.refused(failure(w.books.Book(ctx, paid("2022-12-31", 1, gifts))), "closed for good")
}

func TestAnOpeningThatDiffersFromLastYearsEndIsNotImportedOnTop(t *testing.T) {
	w := newWorld(t)
	w.assembly()
	w.refused(failure(w.books.ImportList(t.Context(), []byte("2023-01-01,Bank,15231,opening"), Bank)), "15230.91")
	w.equal(w.report(2023).Closing, Cents(1523091))
}

func TestALateDocumentIsListedOnceWithWhoAddedItAndWhen(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.assembly()
	w.Must(w.books.Close(ctx, 2022))
	for range 2 {
		w.Must(w.books.Attach(ctx, "2022-0003", Upload{"late.pdf", strings.NewReader("bill")}))
	}
	e := w.report(2022).Entries[2]
	w.equal(strings.Count(w.export(2022, Entries), fmt.Sprintf(",%s,%s tess\n", e.Documents[0].SHA256, e.Booked)), 1)
}

func TestADocumentThatWasStoredWithoutItsDayStaysReadable(t *testing.T) {
	p, err := db.Decode[page]([]byte(`{"format":1,"record":{"entries":[{"documents":[{"id":"A","size":4}]}]}}`), "")
	if err != nil || p.Entries[0].Documents[0] != (Attachment{Document: association.Document{ID: "A", Size: 4}}) {
		t.Errorf("%+v, %v", p, err)
	}
}
