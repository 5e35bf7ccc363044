package books

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"grange/internal/lib/table"

	"grange/internal/association"
)

const (
	bankCSV = "Relev\xe9 de compte\r\nSolde;12,00\r\n\r\nDate;Libell\xe9;D\xe9bit euros;Cr\xe9dit euros;\r\n" +
		"09/03/2022;VIR HELLOASSO;;1 035,00;\r\n05/03/2022;\"CB\nCAF\xc9\";2,50;;\r\n05/03/2022;CB CAF\xc9;-2,50;;\r\n" +
		"03/03/2022;VIR MME MARTIN ZOE;;15,00;\r\n"
	bankOFX = "OFXHEADER:100\n<OFX><BANKTRANLIST>\n" +
		"<STMTTRN><DTPOSTED>20220304120000[+1:CET]\n<TRNAMT>+000000000015.000\n<FITID>1\n<NAME>Z MARTIN\n</STMTTRN>\n" +
		"<STMTTRN><DTPOSTED>20220320</DTPOSTED><TRNAMT>-2,5</TRNAMT><FITID>2</FITID><NAME>B&amp;B</NAME></STMTTRN>\n" +
		"</BANKTRANLIST></OFX>"
	helloAsso = "\ufeffRéférence commande;Référence paiement;Montant total;Date du paiement;Statut du paiement;Nom payeur;" +
		"Prénom payeur;Email payeur;Raison sociale;Campagne;Type de campagne;Don supplémentaire\n" +
		"1;11;20,00;01/03/2022 10:12:00;Payé;Dupont;Z;ZOE@example.org;;Année 2022;Adhésion;5,00\n" +
		"2;12;30,00;02/03/2022 10:12:00;Remboursé;Roy;Al;al@example.org;;Année 2022;Adhésion;\n" +
		"3;13;1015,00;02/03/2022 11:00:00;Payé;Neuf;Léa;lea@example.org;;Année 2022;Adhésion;1000\n"
)

// accept imports what is proposed without a doubt, and tells the new lines as "amount category party match doubt".
func (w *world) accept(file string) (told []string) {
	w.t.Helper()
	all, err := w.books.Preview(w.t.Context(), []byte(file), Bank)
	w.Must(err)
	choices := map[int]Choice{}
	for i, p := range all {
		party, match := cmp.Or(p.Party, &association.Party{}), cmp.Or(p.Match, &Entry{}).Number
		choices[i] = Choice{
			Match: match, Same: match != "", Category: p.Category, Who: p.Who, Party: party.ID, Register: p.Email != "",
		}
		var doubt string
		if p.Doubt != nil {
			choices[i], doubt = Choice{}, strings.TrimPrefix(p.Doubt.Key, "books.")
		}
		if p.Imported == nil {
			told = append(told, oneLine(fmt.Sprintln(p.Amount, p.Category, party.Name, match, p.Unpaid, doubt)))
		}
	}
	w.Must(failure(w.books.Import(w.t.Context(), []byte(file), Bank, choices)))
	return told
}

func TestFilesOfABankDoubleNothing(t *testing.T) {
	w := newWorld(t)
	zoe := w.member("Zoé Martin", "")
	coffee := paid("2022-03-01", -250, "625")
	coffee.Text = "Café with the mayor"
	w.book(coffee)
	w.equal(w.accept(bankCSV), []string{"15.00 756 Zoé Martin", "-2.50 658 2022-0001", "-2.50 658", "1035.00 5115"})
	w.equal(w.accept(bankCSV+"06/03/2022;CB CAF\xc9;2,50;;"), []string{"-2.50 658"})
	w.equal(w.accept(bankOFX), []string{"15.00 758 2022-0002 maybe-same", "-2.50 658"})
	w.equal(len(w.accept(bankOFX)), 1)
	w.equal(w.accept(strings.Replace(bankOFX, "20220304", "20220303", 1)), []string{"15.00 758 2022-0002"})
	w.equal([]int{len(w.payments(zoe.ID)), int(w.report(2022).Assets[Bank])}, []int{1, 104000})
}

func TestHelloAssosPaymentsAreIncomeAndItsPayoutIsNot(t *testing.T) {
	w := newWorld(t)
	w.member("Zoé Martin", "zoe@example.org")
	w.equal(w.accept(helloAsso),
		[]string{"15.00 756 Zoé Martin", "5.00 754 Zoé Martin", "30.00 756 Remboursé", "15.00 756", "1000.00 754"})
	w.equal(w.accept(helloAsso), []string{"30.00 756 Remboursé"})
	w.accept("date,text,amount\n2022-03-09,VIR HELLOASSO,1035")
	r := w.report(2022)
	w.equal([]Amounts{r.Income, r.Assets}, []Amounts{{membersDues: 3000, gifts: 100500}, {Bank: 103500}})
	w.equal(len(w.payments(r.Entries[2].Party)), 2)
}

func TestNamesakesAreToldApartByTheirReferencesOnly(t *testing.T) {
	w := newWorld(t)
	w.member("Jean Petit", "")
	second := w.member("Jean PETIT", "")
	w.equal(w.accept("date,text,amount\n2022-01-01,PETIT JEAN,5\n2022-01-02,PETIT JEAN /"+second.ID+",6"),
		[]string{"5.00 758", "6.00 756 Jean PETIT"})
}

func TestWhatWasTypedSinceThePreviewIsNotDoubled(t *testing.T) {
	w := newWorld(t)
	w.book(paid("2022-03-01", 1500, gifts))
	w.refused(failure(w.books.Import(t.Context(), []byte(bankCSV), Bank, map[int]Choice{0: {Category: gifts}})),
		"meanwhile")
}

func TestAListWithOneWrongLineBooksNothing(t *testing.T) {
	w := newWorld(t)
	for _, line := range []string{
		"2022-02-30,a,1,dues", "2022-01-02,a,1.005,dues", "2022-01-02,a,12,50,dues", "2022-01-02,a,1,999",
		`2022-01-02,"a,1,dues`, "2022-01-02,a,,dues", "2022-01-02,a", "2122-01-02,a,1,dues", "date,text,amount,category",
	} {
		w.refused(failure(w.books.ImportList(t.Context(), []byte("2022-01-01,a,1,dues\n\n"+line), Bank)), "line 3")
	}
	w.refused(failure(w.books.ImportList(t.Context(), []byte(bankCSV), Bank)), "no categories")
	w.equal(w.report(2022).Count, 0)
}

func TestCategoriesAreNumbersNamesOrKindsOfTheirOwn(t *testing.T) {
	w := newWorld(t)
	for line, want := range map[string]Account{
		"1,services": "706", "-1,services": "604", "-1,Members' dues": "756", "1,Party": "758 Party", "-1,": "658",
		"-1,2022 party": "658 2022 party", "-1,6135": "6135", "-1,6135 Racks": "6135 Racks", "1,530000": "530",
		"1,Solde d’ouverture": Opening, "1,opening-balance": Opening, "1,0": "", "1,70": "70",
	} {
		all, err := w.books.Preview(t.Context(), []byte("date,text,amount,category\n2022-01-01,a,"+line), Bank)
		w.Must(err)
		w.equal(all[0].Category, want)
	}
}

func TestAFullYearIsImportedInOneStep(t *testing.T) {
	w := newWorld(t)
	w.equal(w.list(strings.Repeat("2022-01-01,A small gift,0.10,754\n", entriesMax)).Booked, entriesMax)
	w.refused(failure(w.books.Book(t.Context(), paid("2022-01-01", 1, gifts))), "more than")
	w.equal(w.report(2022).Result, Cents(10*entriesMax))
}

func FuzzAnyFileIsReadOrRefused(f *testing.F) {
	for _, file := range []string{bankCSV, bankOFX, bankCAMT, helloAsso, "2022-01-01,a,1,dues"} {
		f.Add([]byte(file))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		s, _ := readStatement(file, table.Choices{})
		for _, l := range cmp.Or(s, &statement{}).lines {
			if l.Day.Time().IsZero() || l.Amount == 0 || association.CheckName("-"+l.Text) != nil {
				t.Errorf("%+v", l)
			}
		}
	})
}
