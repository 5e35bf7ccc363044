package books

import (
	"errors"
	"fmt"
	"testing"
)

func TestAForgottenCashBoxAndNewFundsDoNotKeepAYearOpen(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.assembly()
	box := paid("2023-01-01", 4000, Opening)
	box.Debit = "530"
	w.book(box)
	w.book(paid("2023-05-01", 1000, "102"))
	w.Must(errors.Join(w.books.Close(ctx, 2022), w.books.Close(ctx, 2023)))
	w.equal(w.report(2023).Opening, w.report(2022).Closing)
}

func TestTheOpeningOfAClosedYearCanBeCorrectedInThePresentOne(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.assembly()
	w.Must(w.books.Close(ctx, 2022))
	right := paid(w.report(0).First, 5312200, Opening)
	w.refused(failure(w.books.Book(ctx, right)), "earlier years have left")
	w.Must(w.books.Reverse(ctx, "2022-0001"))
	w.book(right)
	r := w.report(0)
	w.equal(fmt.Sprint(r.Opening, r.Closing, r.Warning == nil), "15230.91 15230.21 true")
}

func TestAnAccountIsOpenedOnceEvenIfInSeveralLines(t *testing.T) {
	w := newWorld(t)
	w.listRefused("2022-01-01,Start,10,opening\n2022-12-31,End,10,opening\n2022-12-31,End,5,opening", "line 2")
	w.equal(w.list("2022-01-01,Bank,10,opening\n2022-01-01,Tin,5,opening").Booked, 2)
	w.equal(w.list("2022-01-01,All,15,opening\n2023-01-01,Bank,10,opening\n2023-01-01,Tin,5,opening").Known, 3)
	w.listRefused("2022-01-01,Bank,11,opening", "has its opening balance")
	w.refused(failure(w.books.Book(t.Context(), paid("2022-02-01", 1500, Opening))), "has its opening balance")
}

func TestScriptsMaySayOpeningInManyWays(t *testing.T) {
	w := newWorld(t)
	for i, line := range []string{
		"01-01,a,1,balance", "01-01,a,1,report", "01-03,a,1,Opening balance 2022", "01-03,a,1,equity:opening balances",
		"01-03,Opening balance,1,bank", "01-03,Solde initial,1,solde", "01-03,Opening balance,1,", "01-03,a,1,110",
		"01-03,Opening balance,1,reserves", "01-03,a,1,à-nouveaux", "01-03,a,1,opening_balance", "01-03,a,1,890",
	} {
		w.Must(failure(w.books.ImportList(t.Context(), []byte("2022-"+line), Account(fmt.Sprint("512", 10+i, "1")))))
		if got := w.report(2022).Opening; got != Cents(100*(i+1)) {
			t.Fatalf("%s: the year opens with %v", line, got)
		}
	}
}

func TestALineThatCanMeanTwoThingsIsRefusedWithWhatToChange(t *testing.T) {
	w := newWorld(t)
	for line, why := range map[string]string{
		"Printing,-300,report": `the category "opening"`, "End,15230.91,balance": `the category "opening"`,
		"Opening balance,5,income": `the category "opening"`, "End,5,closing balance": "leave it out",
		"Total,5,": "leave it out", "Party,-5,2022": "write a word", "Ada,15.00,50": "write a word",
		"Fair,-5,500 flyers": "write a word", "Ada,15,50": "as 15.00", "Ada,15,74": "as 15.00",
		"Office,500,rent": "write a minus", "Train,50,travel": "write a minus",
	} {
		w.listRefused("2022-12-31,"+line, why)
	}
	w.listRefused("2022-01-01,Bank,5,opening funds", `the category "opening"`)
	w.listRefused("2022-01-01,Balance on 1 January,5,assets", `the category "opening"`)
	w.equal(w.accept(bankHeader+"2022-12-31,Solde,5\n2022-12-31,Solde au 31/12,5"),
		[]string{"5.00 758 vague", "5.00 758 sum"})
	w.list("2022-12-31,Refund,+5,rent\n2022-12-31,Town,9,74\n2022-12-31,Opening,1,party")
	w.list("date,text,amount,category,type\n2022-12-31,Disks,3,Servers,expense")
	w.equal(w.report(2022).Result, Cents(1200))
}

func TestAListThatBeginsLaterBeginsWithWhatTheBooksHave(t *testing.T) {
	w := newWorld(t)
	w.list("2022-01-01,Bank,0,opening\n2022-01-14,Town,1000,grant")
	w.equal(w.list("2022-12-31,Bank,1000,opening").Known, 1)
	w.listRefused("2022-12-31,Bank,1001,opening", "have 1000.00")
	w.list("2022-01-01,Bank,100,opening")
	w.Must(errors.Join(w.books.Close(t.Context(), 2022), w.books.Reverse(t.Context(), "2022-0002")))
	w.listRefused(string(w.report(0).First)+",Bank,1110,opening", "have 1000.00")
}

func TestNeitherAContributionNorAPizzaOpensTheYear(t *testing.T) {
	w := newWorld(t)
	w.list("2022-09-10,Pizza nouveaux membres,-45,Repas")
	w.list("2022-01-01,Bank,1000,opening\n2022-06-01,Apport,1000,102")
	w.book(paid("2022-07-01", 30000, "102"))
	w.Must(w.books.Reverse(t.Context(), "2022-0003"))
	r := w.report(2022)
	w.equal(fmt.Sprint(r.Opening, r.Result, r.Closing), "1000.00 -45.00 1255.00")
}

func TestALaterOpeningBalanceAmongTheFundsIsNoContribution(t *testing.T) {
	w := newWorld(t)
	w.list("2022-01-01,Opening balance,1000,102\n2022-03-01,Ada,100,dues")
	w.equal(w.list("2022-07-01,Opening balance,1100,102").Known, 1)
	w.listRefused("2022-07-01,Opening balance,1101,102", "have 1100.00")
	w.equal(len(w.list("2022-07-01,Bank,1100,102").Notes), 1)
}

func TestPaymentsBeforeTheOpeningBalanceKeepTheYearOpenUntilItIsMoved(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.book(paid("2022-07-01", 110000, Opening))
	w.equal(w.list("2022-03-01,Ada,100,dues").Warning != nil, true)
	w.refused(w.books.Close(ctx, 2022), "2022-0002 is older")
	w.Must(w.books.Reverse(ctx, "2022-0001"))
	w.book(paid("2022-01-01", 100000, Opening))
	w.Must(w.books.Close(ctx, 2022))
}
