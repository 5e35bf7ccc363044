package books

import (
	"fmt"
	"strings"
	"testing"

	"grange/internal/lib/table"
)

// linesOf returns the payments of a file as "amount who", with a "?" if the file leaves a doubt, or else the refusal.
func linesOf(file string) string {
	s, err := readStatement([]byte(file), table.Choices{})
	if err != nil {
		return err.Error()
	}
	var lines []string
	for _, l := range s.lines {
		lines = append(lines, oneLine(fmt.Sprintln(l.Amount, l.Who, l.Unpaid, map[bool]string{true: "?"}[l.unsure != nil])))
	}
	return strings.Join(lines, "; ")
}

func TestDirectionsPayersAndFootersOfBanks(t *testing.T) {
	for file, want := range map[string]string{
		"Date;Libellé;Débit/Crédit;Montant\n02/03/2026;FIBRE;D;29,99\n03/03/2026;DON;C;5\n04/03/2026;X;;7": "" +
			"-29.99; 5.00; 7.00 ?",
		"Buchungstag;Verwendungszweck;Betrag;Soll/Haben\n02.03.2026;Leitung;29,99;S": "-29.99",
		"Datum,Naam / Omschrijving,Code,Af Bij,Bedrag (EUR),Mededelingen\n20260302,Net BV,GT,Af,\"1.210,00\",x": "" +
			"-1210.00 Net BV",
		"Buchungstag;Empfänger/Zahlungspflichtiger;Vorgang/Verwendungszweck;Umsatz; \n02.03.2026;Netz;x;29,99;S\n" +
			"01.03.2026;;Anfangssaldo;100,00;H": "-29.99 Netz",
		"date,text,amount,type\n2026-03-02,a,1,Debit\n2026-03-02,b,2,Transfer": `line 3: "Transfer" is not known in the ` +
			`column type: choose what it means (--value "Transfer=in|out")`,
		"date,text,amount,size\n2026-03-02,a,1,S\n2026-03-02,b,-2,S": "1.00; -2.00",
		"Auftragskonto;Buchungstag;Buchungstext;Verwendungszweck;Beguenstigter/Zahlungspflichtiger;Betrag;Waehrung;Info\n" +
			"DE1;02.03.26;GUTSCHRIFT;Beitrag;Zoe Martin;15,00;EUR;Umsatz gebucht\n" +
			"DE1;03.03.26;LASTSCHRIFT;;Netz;-1,00;EUR;Umsatz vorgemerkt": "15.00 Zoe Martin; -1.00 Netz Umsatz vorgemerkt",
		"Buchungsdatum;Zahlungspflichtige*r;Zahlungsempfänger*in;Verwendungszweck;Betrag (€)\n" +
			"02.03.26;Zoe;Verein;Beitrag;15\n03.03.26;Verein;Netz;Leitung;-1.200,5": "15.00 Zoe; -1200.50 Netz",
		"Buchungstag;Begünstigter / Auftraggeber;Verwendungszweck;Betrag;Soll;Haben;Währung\n" +
			"02.03.2026;Netz;x;;-29,99;;EUR\nKontostand;31.03.2026;;;1.000,00;EUR": "-29.99 Netz",
		"Téléchargement du 31/03/2026;\n\nDate;Libellé;Débit euros;Crédit euros;\n02/03/2026;FIBRE;29,99;;\n\n" +
			"Les Voisins\nCarte no 0000;\n\n;Pas d'opération pour cette carte;\nDate;Libellé;Débit euros;Crédit euros;\n" +
			"03/03/2026;BAR;2,50;;": "-29.99; -2.50 ?",
		"Solde en fin de période;;;;970,01;\nDate;Numéro d'opération;Libellé;Débit;Crédit;Détail;\n" +
			"02/03/26;1;FIBRE;-29,99;;;\nSolde en début de période;;;;1000,00;": "-29.99",
		"Date;Libellé;Montant\n02/03/2026;a;1\n;b;2": `line 3: "" is no date: write one such as 2025-12-31`,
	} {
		if got := linesOf(file); got != want {
			t.Errorf("%s\n got %s\nwant %s", file, got, want)
		}
	}
}

// Earlier releases read neither the payer nor the booking text of these files.
func TestNewlyReadColumnsStayOutOfFingerprints(t *testing.T) {
	for file, want := range map[string]string{
		"Buchungstag;Buchungstext;Verwendungszweck;Beguenstigter/Zahlungspflichtiger;Betrag\n02.03.26;GS;Beitrag;Zoe;1": "beitrag",
		"Date;Libellé;Informations complémentaires;Tiers;Montant\n02/03/26;VIR;Don;Zoé;1":                               "vir don zoe",
	} {
		s, err := readStatement([]byte(file), table.Choices{})
		if err != nil || s.lines[0].reference != want {
			t.Errorf("%s: got %+v, %v, want the reference %q", file, s, err, want)
		}
	}
}

func TestChosenColumnsAreTriedWithoutWritingAndThenRemembered(t *testing.T) {
	const header = "Jour;Quoi;Combien;Rubrique\n"
	w := newWorld(t)
	chosen := w.books.WithChoices(table.Choices{Layout: table.Layout{
		Columns: map[string]string{"Jour": "date", "Quoi": "text", "Combien": "amount", "Rubrique": "category"},
	}})
	tried, err := chosen.TryList(t.Context(), []byte(header+"2022-01-02;Don;5;754"), Bank)
	w.Must(err)
	w.equal([]int{tried.Booked, len(tried.Lines), w.report(2022).Count}, []int{1, 1, 0})
	w.listRefused(header+"2022-01-03;Don;6;754", "not understood")
	w.Must(failure(chosen.ImportList(t.Context(), []byte(header+"2022-01-02;Don;5;754"), Bank)))
	w.list(header + "2022-01-03;Don;6;754")
	w.equal(w.report(2022).Result, Cents(1100))
}
