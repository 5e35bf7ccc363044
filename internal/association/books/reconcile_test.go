package books

import (
	"fmt"
	"strings"
	"testing"
)

// reconcile tells "day bank books", or nothing.
func (w *world) reconcile(file string) string {
	w.t.Helper()
	r, err := w.books.Reconcile(w.t.Context(), []byte(file), Bank)
	if w.Must(err); r == nil {
		return ""
	}
	return fmt.Sprintf("%s %s %s", r.Day, r.Bank, r.Books)
}

func TestTheBalanceOfAFileIsFoundAndNeverMadeUp(t *testing.T) {
	const running = "date,text,amount,balance\n"
	camt := func(code, day string) string {
		return "<Bal><Tp><CdOrPrtry><Cd>" + code + "</Cd></CdOrPrtry></Tp><Amt>9.5</Amt><CdtDbtInd>DBIT</CdtDbtInd>" +
			"<Dt><Dt>" + day + "</Dt></Dt></Bal>"
	}
	balances := camt("CLBD", "2022-03-31") + camt("CLBD", "2022-02-28") + camt("FWAV", "2022-04-02")
	w := newWorld(t)
	for _, c := range []struct{ file, want string }{
		{bankOFX + "<LEDGERBAL><BALAMT>-12,5<DTASOF>20220331120000[+1:CET]</LEDGERBAL>", "2022-03-31 -12.50 0.00"},
		{bankOFX + "<LEDGERBAL><BALAMT><DTASOF>20220331</LEDGERBAL>", ""},
		{bankOFX + "<LEDGERBAL></LEDGERBAL><AVAILBAL><BALAMT>1<DTASOF>20220331</AVAILBAL>", ""},
		{strings.Replace(bankCAMT, "<Bal>", balances+"<Bal>", 1), "2022-03-31 -9.50 0.00"},
		{filesOfBanks["Crédit Agricole"], "2022-03-31 1234.56 0.00"},
		{filesOfBanks["Crédit Mutuel"], "2022-03-05 1997.50 0.00"},
		{running + "2022-03-01,a,1,11\n2022-03-02,b,2,13\n2022-03-02,c,-4,9", "2022-03-02 9.00 0.00"},
		{running + "2022-03-02,c,-4,9\n2022-03-02,b,2,13\n2022-03-01,a,1,11", "2022-03-02 9.00 0.00"},
		{running + "2022-03-02,in,4,14\n2022-03-02,out,-4,10", ""},
		{running + "2022-03-01,a,1,11\n2022-03-02,b,2,", ""},
		{bankOFX, ""},
		{bankCAMT, ""},
		{bankCSV, ""},
		{helloAsso, ""},
	} {
		if got := w.reconcile(c.file); got != c.want {
			t.Errorf("got %q, want %q of\n%s", got, c.want, c.file)
		}
	}
}

func TestTheBanksBalanceShowsAPaymentThatNoGuessHasFound(t *testing.T) {
	const file = "date,text,amount,balance\n2022-12-31,OVH,-20,80"
	w := newWorld(t)
	w.book(paid("2021-01-01", 10000, Opening))
	w.book(paidTo("OVH", "2022-12-30", 2001)) // mistyped
	w.book(paidTo("Gandi", "2023-01-01", 700))
	w.accept(file)
	w.equal(w.reconcile(file), "2022-12-31 80.00 59.99")
	w.Must(w.books.Reverse(t.Context(), "2022-0001"))
	w.equal(w.reconcile(file), "2022-12-31 80.00 80.00")
}
