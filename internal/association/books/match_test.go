package books

import (
	"errors"
	"strings"
	"testing"

	"grange/internal/association"
	"grange/internal/lib/phrase"
	"grange/internal/mail/mailbox/mailboxtest"
)

const bankHeader = "date,text,amount\n"

func paidBy(p *association.Party, day Day, amount Cents, category Account) Draft {
	d := paid(day, amount, category)
	d.Party = p.ID
	return d
}

func (w *world) listRefused(file, why string) {
	w.t.Helper()
	w.refused(failure(w.books.ImportList(w.t.Context(), []byte(file), Bank)), why)
}

// notes imports a list, and tells what is said about its lines.
func (w *world) notes(file string) (all string) {
	w.t.Helper()
	for _, note := range w.list(file).Notes {
		all += phrase.English().SentenceOr(&note, "")
	}
	return all
}

func TestAnApplicantCannotClaimThePaymentsOfOthers(t *testing.T) {
	w := newWorld(t)
	w.member("Zoé Martin", "")
	eve, _ := w.Login("eve")
	var id string
	for _, name := range []string{"Vir Sepa", "Zoé Martin", "Eve Ltd"} {
		var err error
		id, err = w.Affairs.Apply(t.Context(), eve, association.Contact{Name: name, People: 1}, association.Member, 100)
		w.Must(err)
	}
	w.equal(w.accept(bankHeader+"2022-01-01,VIR SEPA AL ROY,1\n2022-01-02,VIR SEPA ZOE MARTIN,2\n"+
		"2022-01-03,"+id+" AL ROY,3\n2022-01-04,EVE LTD,4\n2022-01-05,EVE LTD "+id+",5"),
		[]string{
			"1.00 758", "2.00 756 Zoé Martin", "3.00 758 maybe-payer", "4.00 758 maybe-payer",
			"5.00 756 Eve Ltd admits",
		})
}

func TestAMemberCannotClaimPaymentsByAnAddressOrAShortName(t *testing.T) {
	w := newWorld(t)
	eve, _ := w.Login("eve")
	w.Must(w.Affairs.SetAddresses(t.Context(), eve, w.Admit(eve).ID, "lea@example.org", ""))
	w.equal(w.accept(helloAsso)[4], "1000.00 754 maybe-payer")
	w.equal(w.accept(bankHeader+"2022-01-01,VIR EVE DURAND,1\n2022-01-02,VIR SEPA EVE,2"),
		[]string{"1.00 758 maybe-payer", "2.00 756 eve"})
	w.book(paidBy(w.member("Ada", ""), "2022-05-01", 300, gifts))
	w.equal(w.accept(bankHeader+"2022-05-01,ADA ROY,3"), []string{"3.00 758 2022-0004 both"})
}

func TestAPaymentTypedForAnotherAccountIsMovedOnce(t *testing.T) {
	w := newWorld(t)
	zoe := w.member("Zoé Martin", "zoe@example.org")
	w.book(paidBy(zoe, "2022-03-01", 1500, membersDues))
	w.equal(w.accept(helloAsso)[0], "15.00 756 Zoé Martin 2022-0001")
	w.accept(helloAsso)
	w.equal(w.accept(bankHeader+"2022-03-02,ZOE MARTIN,15\n2022-03-02,ZOE MARTIN,-15\n2022-03-09,VIR HELLOASSO,1035"),
		[]string{"15.00 756 Zoé Martin", "-15.00 658 Zoé Martin", "1035.00 5115"})
	w.equal([]Amounts{w.report(2022).Assets, w.report(2022).Liabilities}, []Amounts{{Bank: 103500}, {}})
}

func TestAMovedEntryIsReversedWithItsTransfer(t *testing.T) {
	w := newWorld(t)
	d := paid("2022-03-01", -900, "625")
	d.Debit, d.Who = "530", "SNCF"
	w.book(d)
	w.accept(bankHeader + "2022-03-02,CB SNCF,-9")
	w.equal(w.report(2022).Liabilities, Amounts{Bank: 900})
	w.Must(w.books.Reverse(t.Context(), "2022-0001"))
	w.equal(w.report(2022).Liabilities, Amounts{})
}

func TestDuesAndAGiftThatWereTypedAsOneAreNotDoubled(t *testing.T) {
	w := newWorld(t)
	w.book(paidBy(w.member("Zoé Martin", "zoe@example.org"), "2022-03-01", 2000, membersDues))
	w.equal(w.accept(helloAsso)[:2], []string{"15.00 756 Zoé Martin maybe-part", "5.00 754 Zoé Martin maybe-part"})
}

func TestAListDoesNotTakeOnePersonsLineForAnothersEntry(t *testing.T) {
	w := newWorld(t)
	d := paid("2022-03-14", 1500, membersDues)
	d.Text = "Ada"
	w.book(d)
	w.equal(strings.HasPrefix(w.notes("2022-03-14,Bob,15,dues"), "Line 1: booked as 2022-0002, but entry 2022-0001"), true)
	w.listRefused("2022-03-14,Ada,15,gifts", "2022-0001 has this line with another category")
	w.equal(w.notes("2022-03-14,Cy,15,dues\n2022-03-14,Ada,15,dues"), "Line 2: left out, since it is entry 2022-0001.")
	w.equal(w.report(2022).Result, Cents(4500))
}

func TestTheAmountAloneNeverMakesTwoPaymentsTheSame(t *testing.T) {
	w := newWorld(t)
	w.book(paidBy(w.member("Jean Petit", ""), "2022-03-01", 1500, membersDues))
	const stranger = bankHeader + "2022-03-01,VIR JEAN ROY,15\n"
	w.equal(w.accept(stranger), []string{"15.00 758 2022-0001 maybe-same"})
	w.equal(w.accept(stranger+"2022-03-20,PETIT JEAN,15"), []string{"15.00 758", "15.00 756 Jean Petit 2022-0001"})
}

func TestTheSameLineWithAnotherCategoryIsNotDropped(t *testing.T) {
	const dues, gift = "2022-03-14,Ada,15,dues\n", "2022-03-14,Ada,15,gifts\n"
	w := newWorld(t)
	w.list(dues)
	w.listRefused(gift, "2022-0001 has this line with another category")
	w.Must(w.books.Reverse(t.Context(), "2022-0001"))
	w.equal([]int{w.list(dues).Reversed, w.list(gift).Booked, w.list(gift).Known}, []int{1, 1, 1})
	w.list("2022-03-14,Ada,15,sales\n" + gift)
	w.equal(w.report(2022).Income, Amounts{gifts: 1500, "707": 1500})
}

func TestAnAccountIsTheSameHoweverItIsWritten(t *testing.T) {
	w, file := newWorld(t), []byte("2022-03-14,a,-1,6135\n2022-03-14,b,-1,613500")
	for _, a := range []Account{"512000", "512", "5120", "bank", "Bank account"} {
		w.Must(failure(w.books.ImportList(t.Context(), file, a)))
	}
	w.equal(w.report(2022).Expenses, Amounts{"6135": 200})
	w.refused(failure(w.books.ImportList(t.Context(), file, "756")), "holds money")
}

func TestDuesThatAreNotDueAreStillNoGift(t *testing.T) {
	w := newWorld(t)
	w.Must(failure(w.Affairs.ImportRegister(t.Context(), mailboxtest.Operator, association.RegisterFile{
		Content: []byte("name,since,paid_until\nAda Byron,2020-01-01,2022-12-31"),
	})))
	w.equal(w.accept(bankHeader+"2022-01-05,COTISATION ADA BYRON,5\n2022-01-06,ADA BYRON,7"),
		[]string{"5.00 756 Ada Byron", "7.00 Ada Byron dues-or-gift"})
	w.equal(w.accept(bankHeader+"2022-02-05,ADA BYRON,5\n2022-02-06,DON ADA BYRON,5\n2022-02-07,ADA BYRON,80"),
		[]string{"5.00 756 Ada Byron", "5.00 754 Ada Byron", "80.00 754 Ada Byron"})
}

func TestABanksOwnCategoriesDoNotTurnTheMatchingOff(t *testing.T) {
	for _, file := range []string{
		"Date;Libellé;Catégorie;Débit;Crédit\n08/03/2022;CB TYPED;;9;\n09/03/2022;HELLOASSO;Revenus;;20",
		"Date;Libellé;Catégorie;Montant\n08/03/2022;CB TYPED;;-9\n09/03/2022;HELLOASSO;Revenus;20",
	} {
		w := newWorld(t)
		w.book(paid("2022-03-01", -900, "625"))
		w.equal(w.accept(file), []string{"-9.00 658 2022-0001", "20.00 5115"})
	}
}

func TestAListCannotMakeHelloAssosPayoutIncomeAgain(t *testing.T) {
	w := newWorld(t)
	w.equal(w.list("2022-01-09,HelloAsso,10,gifts").Booked, 1)
	w.accept(helloAsso)
	w.listRefused("2022-01-09,HelloAsso,10,gifts\n2022-03-09,HelloAsso,1035,gifts", "line 2: HelloAsso's")
}

func TestDuesThatWereOwedAreIncomeOnceAndReachTheRegisterWhenPaid(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	ada := w.member("Ada Byron", "")
	owed := paidBy(ada, "2022-12-31", 1500, membersDues)
	owed.Debit = Receivable
	w.book(owed)
	w.refused(failure(w.books.Book(ctx, paidBy(ada, "2023-06-01", 1500, membersDues))), "category 411")
	w.refused(failure(w.books.Book(ctx, paid("2023-06-01", 1500, Receivable))), "Ada Byron owes")
	w.refused(failure(w.books.Book(ctx, paidBy(ada, "2023-06-01", 1600, Receivable))), "more than is owed")
	w.book(paidBy(ada, "2023-01-05", 500, Receivable))
	w.equal(w.accept(bankHeader+"2023-06-01,ADA BYRON,10"), []string{"10.00 411 Ada Byron"})
	w.equal([]any{w.report(2023).Assets, w.payments(ada.ID)[1].Status}, []any{Amounts{Bank: 1500}, association.Member})
	w.Must(errors.Join(w.books.Reverse(ctx, "2023-0001"), w.books.Reverse(ctx, "2023-0002")))
	w.equal(len(w.payments(ada.ID)), 0)
}

func TestABillThatWasOwedIsProposedUntilItIsPaid(t *testing.T) {
	w := newWorld(t)
	for who, amount := range map[string]Cents{"Enercoop": 500, "Gandi": 700} {
		w.book(Draft{Movement: Movement{Day: "2022-12-31", Text: who, Amount: amount, Debit: "606", Credit: Payable}})
	}
	w.equal(w.accept(bankHeader+"2023-04-01,PRLV ENERCOOP,-5\n2023-04-02,CHQ 12,-7"),
		[]string{"-5.00 401", "-7.00 658 maybe-owed"})
	w.equal(w.accept(bankHeader+"2023-05-01,PRLV ENERCOOP,-5"), []string{"-5.00 658"})
	w.equal(strings.Contains(w.notes("2023-06-01,Gandi,-7,domains"), "its category is 401"), true)
}

func TestAFormerReferenceStillNamesItsParty(t *testing.T) {
	ada := &association.Party{ID: "AAAAAAA2", FormerIDs: []string{"AAAAAAA3"}}
	for _, text := range []string{"VIR AAAAAAA3", "VIR AAAAAAA2 AAAAAAA3"} {
		if got, _ := newPayers([]*association.Party{ada}).find(&Line{Text: text}); got != ada {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestAnExpenseIsNotTakenForThatOfAnotherPersonOrMonth(t *testing.T) {
	w := newWorld(t)
	d := paid("2022-03-01", -5000, "625")
	d.Text, d.Who = "Remboursement train", "Alice Roy"
	w.book(d)
	w.equal(w.accept(bankHeader+"2022-03-01,PRLV OVH,-20\n2022-03-20,VIR REMBOURSEMENT BOB PETIT,-50"),
		[]string{"-20.00 658", "-50.00 658 2022-0001 maybe-same"})
	w.Must(w.books.Reverse(t.Context(), "2022-0002"))
	d = paid("2022-03-01", -2000, "626")
	d.Who = "OVH"
	w.book(d)
	w.equal(w.accept(bankHeader+"2022-04-01,PRLV OVH,-20"), []string{"-20.00 658"})
}

func TestACorrectedListNamesTheEntriesThatItDoubles(t *testing.T) {
	w := newWorld(t)
	w.list("2022-03-14,Ada,15,dues\n2022-04-02,Two disks,-189.90,6063\n2022-05-01,Train,-30,travel")
	notes := w.notes("2022-03-14,Ada Lovelace,15,dues\n2022-03-14,Bob,15,dues\n2022-04-03,Two disks,-189.90,6063\n" +
		"2022-05-01,Train,-31,travel")
	w.equal(strings.Count(notes, "a corrected form"), 3)
}

func TestATransferInTheListsOfBothAccountsIsBookedOnce(t *testing.T) {
	w := newWorld(t)
	w.list("2022-01-01,Bank,600,opening\n2022-03-01,To savings,-500,savings")
	w.refused(failure(w.books.ImportList(t.Context(), []byte("2022-03-02,In,500,bank"), "5122")), "write 512")
	w.Must(failure(w.books.ImportList(t.Context(), []byte("2022-03-02,In,500,512"), "5122")))
	w.equal(w.report(2022).Assets, Amounts{Bank: 10000, "5122": 50000})
}

func TestAnInstalmentPaysTheDebtOfItsNameAndIsNotCountedAgain(t *testing.T) {
	w := newWorld(t)
	for _, m := range []Movement{
		{Who: "Gandi", Amount: 7000, Debit: "606", Credit: Payable},
		{Who: "Enercoop", Amount: 50000, Debit: "606", Credit: Payable},
		{Who: "Enercoop", Amount: 25000, Debit: Payable, Credit: "530"},
		{Party: w.member("Ada Byron", "").ID, Amount: 3000, Debit: Receivable, Credit: membersDues},
	} {
		m.Day, m.Text = "2022-12-31", "Bill"
		w.book(Draft{Movement: m})
	}
	w.equal(w.accept(bankHeader+"2023-03-01,PRLV GANDI,-70\n2023-03-05,PRLV ENERCOOP,-100\n2023-03-10,ADA BYRON,15"),
		[]string{"-70.00 401", "-100.00 658 maybe-owed", "15.00 756 Ada Byron maybe-owed"})
}

func paidTo(who string, day Day, amount Cents) Draft {
	d := paid(day, -amount, "625")
	d.Who = who
	return d
}

func (w *world) owe(who string, amount Cents) {
	w.t.Helper()
	w.book(Draft{Movement: Movement{
		Day: "2022-05-01", Text: "Bill", Who: who, Amount: amount, Debit: "606", Credit: Payable,
	}})
}

func TestOneSharedWordIsAReasonToAskAndNoMore(t *testing.T) {
	w := newWorld(t)
	w.book(paidTo("Alice Roy", "2022-03-01", 5000))
	w.owe("Gandi SAS", 7000)
	w.owe("Enercoop SA", 50000)
	w.equal(w.accept(bankHeader+"2022-03-20,VIR ALICE PETIT,-50\n2022-11-20,PRLV OVH SAS,-70\n"+
		"2022-11-21,PRLV ENERCOOP ECHEANCE,-250"),
		[]string{"-50.00 658 2022-0001 maybe-same", "-70.00 658 maybe-owed", "-250.00 658 maybe-owed"})
	w.equal(w.accept(bankHeader+"2022-11-22,PRLV GANDI,-70"), []string{"-70.00 401"})
}

func TestRentThatIsAlwaysPaidLateIsNotBookedOnceMore(t *testing.T) {
	w := newWorld(t)
	w.book(paidTo("Dupont", "2022-03-01", 40000))
	w.book(paidTo("Dupont", "2022-04-01", 40000))
	w.equal(w.accept(bankHeader+"2022-03-25,VIR DUPONT,-400\n2022-04-25,VIR DUPONT,-400"),
		[]string{"-400.00 658 2022-0002", "-400.00 658 2022-0001 maybe-same"})
}

func TestACorrectionOfAnotherDayDoesNotSwallowTheNextMonth(t *testing.T) {
	w := newWorld(t)
	w.accept(bankHeader + "2022-03-01,PRLV OVH,-20")
	w.Must(w.books.Reverse(t.Context(), "2022-0001"))
	w.book(paidTo("OVH", "2022-03-02", 2000))
	w.equal(w.accept(bankHeader+"2022-04-01,PRLV OVH,-20"), []string{"-20.00 658 2022-0003 maybe-same"})
}

func TestTheAddressOfAHouseholdDoesNotOutweighAWholeName(t *testing.T) {
	w := newWorld(t)
	w.member("Zoé Martin", "zoe@example.org")
	w.member("Paul Dupont", "")
	w.equal(w.accept(strings.Replace(helloAsso, "Dupont;Z;", "Dupont;Paul;", 1))[0], "15.00 756 Paul Dupont maybe-payer")
}

func TestAPaymentIsKnownAgainWithoutItsDeclinedAttempt(t *testing.T) {
	const header, declined, done = "date,text,amount,status\n", "2022-03-01,OVH,-20,declined\n", "2022-03-01,OVH,-20,done"
	w := newWorld(t)
	w.accept(header + declined + done)
	w.equal(len(w.accept(header+done)), 0)
}

func TestALineMonthsAwayDoesNotTakeTheEntryOfANearOne(t *testing.T) {
	w := newWorld(t)
	w.book(paidTo("Dupont", "2022-03-01", 7000))
	w.equal(w.accept(bankHeader+"2022-03-03,CHEQUE 123,-70\n2022-11-25,VIR DUPONT,-70"),
		[]string{"-70.00 658 2022-0001 maybe-same", "-70.00 658"})
}
