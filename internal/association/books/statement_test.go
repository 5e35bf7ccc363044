package books

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"grange/internal/association"
	"grange/internal/mail/mailbox/mailboxtest"
)

const bankCAMT = `<?xml version="1.0" encoding="ISO-8859-1"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.02"><BkToCstmrStmt><Stmt>
<Acct><Id><IBAN>FR761</IBAN></Id></Acct><Bal><Amt Ccy="EUR">9.00</Amt></Bal>
<Ntry><Amt Ccy="EUR">1015.000</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2022-03-04</Dt></BookgDt>
<NtryDtls><TxDtls><RltdPties><Dbtr><Nm>ZOÉ MARTIN</Nm></Dbtr></RltdPties></TxDtls></NtryDtls></Ntry>
<Ntry><Amt Ccy="EUR">2.5</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts> <Cd>BOOK</Cd> </Sts>
<BookgDt><DtTm>2022-03-05T10:00:00</DtTm></BookgDt></Ntry>
<Ntry><Amt Ccy="EUR">7</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts>PDNG</Sts></Ntry></Stmt></BkToCstmrStmt></Document>`

// The headers, and the lines above them, are as other free programs describe them. The payments are made up.
var filesOfBanks = map[string]string{
	"Société Générale": `="0001234";01/03/2022;31/03/2022;2;31/03/2022;1234,37 EUR

Date de l'opération;Libellé;Détail de l'écriture;Montant de l'opération;Devise
05/03/2022;CARTE X1 ;CARTE X1 BAR ;-2,50;EUR
04/03/2022;VIR RECU 12;VIR RECU 1234 DE: ZOÉ MARTIN;1015,00;EUR`,
	"Crédit Agricole": `Téléchargement du 01/04/2022;
Solde au 31/03/2022 1 234,56 €;

Date;Libellé;Débit euros;Crédit euros;
05/03/2022;BAR;2,50;
04/03/2022;"VIREMENT EN VOTRE FAVEUR
ZOÉ MARTIN
";;1 015,00;`,
	"Crédit Mutuel": `Date;Date de valeur;Débit;Crédit;Libellé;Solde
04/03/2022;01/03/2022;;1015,00;VIR ZOÉ MARTIN;2000,00
05/03/2022;01/03/2022;-2,50;;BAR;1997,50`,
	"La Banque Postale": `Numéro Compte ;0123456A
Date ;31/03/2022
Solde (EUROS) ;845,10

Date;Libellé;Montant(EUROS)
04/03/2022;"VIREMENT DE ZOÉ MARTIN";1015,00
05/03/2022;"BAR";-2,50`,
	"Caisse d'Épargne": "Date de comptabilisation;Libelle simplifie;Libelle operation;Reference;" +
		"Informations complementaires;Type operation;Categorie;Sous categorie;Debit;Credit;Date operation;" +
		`Date de valeur;Pointage operation
04/03/2022;MARTIN;VIR SEPA ZOÉ MARTIN;R1;;Virement;Revenus;;;+1015,00;04/03/2022;04/03/2022;0
06/03/2022;BAR;CB BAR;R2;;Carte;Loisirs;;-2,50;;05/03/2022;06/03/2022;0`,
	"BNP Paribas": `Compte de chèques;****1234;31/03/2022;1 234,56
Date operation;Libelle court;Type operation;Libelle operation;Montant operation en euro
04/03/2022;VIREMENT;VIR RECU;VIR ZOÉ MARTIN;1 015,00
05/03/2022;CB;FACTURE CARTE;BAR;-2,50`,
	"BoursoBank": `dateOp;dateVal;label;category;categoryParent;supplierFound;amount;comment;accountNum;accountLabel
2022-03-04;2022-03-04;"VIR ZOÉ MARTIN";"Virements";;;"1 015,00";;001;CC
2022-03-05;2022-03-05;"BAR";"Loisirs";;bar;-2,50;;001;CC`,
	"Qonto": "Statut;Date de l'opération (UTC);Date de l'opération (local);Montant total (TTC);Débit;Crédit;" +
		`IBAN du compte;Nom de la contrepartie;Identifiant de transaction;Référence
Exécuté;03-03-2022 23:30:00;04-03-2022 00:30:00;1015,00;;1015,00;FR761;ZOÉ MARTIN;t1;
Exécuté;05-03-2022 10:00:00;05-03-2022 11:00:00;-2,50;2,50;;FR761;BAR;t2;
En cours;06-03-2022 10:00:00;06-03-2022 11:00:00;-7,00;7,00;;FR761;BAR;t3;`,
	"OFX in one line": "OFXHEADER:100DATA:OFXSGML<OFX><BANKTRANLIST><DTSTART>20220301000000<STMTTRN><TRNTYPE>CREDIT" +
		"<DTPOSTED>20220304<DTUSER>20220301<TRNAMT>+1015.00<FITID>A<NAME>VIR ZOÉ MARTIN</STMTTRN>" +
		"<STMTTRN><DTPOSTED>20220305<TRNAMT>-2.50<FITID>B<NAME>BAR</STMTTRN></BANKTRANLIST></OFX>",
	"CAMT.053": bankCAMT,
}

func TestTheFilesOfFrenchBanksGiveDaysAmountsAndPayers(t *testing.T) {
	w := newWorld(t)
	w.member("Zoé Martin", "")
	for bank, text := range filesOfBanks {
		windows, _ := charmap.Windows1252.NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
		wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		for _, file := range []string{text, windows, wide} {
			all, err := w.books.Preview(t.Context(), []byte(file), Bank)
			var got strings.Builder
			for _, p := range all {
				if p.Unpaid == "" {
					fmt.Fprintln(&got, p.Day, p.Amount, p.Party != nil)
				}
			}
			if got.String() != "2022-03-04 1015.00 true\n2022-03-05 -2.50 false\n" {
				t.Errorf("%s: %q, %v", bank, &got, err)
			}
		}
	}
}

func TestTicketsOfHelloAssoAreSalesAndWhatWasPaidOfflineIsLeftOut(t *testing.T) {
	w := newWorld(t)
	w.equal(w.accept("Référence commande;Référence paiement;Montant total;Date du paiement;Statut du paiement;Versé;"+
		"Date du versement;Nom payeur;Prénom payeur;Email payeur;Campagne;Type de campagne;Montant du tarif;"+
		`Montant des options;Don supplémentaire;Montant du code promo;Moyen de paiement
1;11;32,00;04/03/2022 18:23:13;Payé;Non;;Roy;Al;al@example.org;Fête;Billetterie;30,00;;2,00;;Carte bancaire
2;12;12,00;05/03/2022;Hors Ligne;Hors Ligne;;Neuf;Léa;lea@example.org;2022;Adhésion;12,00;;;;Virement bancaire`),
		[]string{"30.00 706", "2.00 754", "12.00 756 Hors Ligne"})
	w.equal(w.report(2022).Assets, Amounts{Online: 3200})
}

func TestFilesOfSeveralAccountsOrOfAnotherKindAreRefused(t *testing.T) {
	w := newWorld(t)
	w.listRefused(strings.Replace(filesOfBanks["BoursoBank"], ";001;", ";002;", 1), "one at a time")
	w.listRefused(bankCAMT+strings.Replace(bankCAMT, "FR761", "FR762", 1), "one at a time")
	w.listRefused(bankOFX+bankOFX, "one at a time")
	w.listRefused(bankCAMT[:len(bankCAMT)-20], "not understood")
	w.listRefused("Référence commande;Date de la commande;Statut de la commande;Tarif;Montant tarif", "export of payments")
	w.listRefused(strings.Repeat(",", FileMax), "more than")
}

func TestFrancsAreNotBookedAsEuros(t *testing.T) {
	w := newWorld(t)
	preview := func(file string) error { return failure(w.books.Preview(t.Context(), []byte(file), Bank)) }
	ofx := strings.Replace(bankOFX, "<OFX>", "<OFX><CURDEF>EUR\n", 1)
	for _, euros := range []string{bankCAMT, ofx, filesOfBanks["Société Générale"]} {
		francs := strings.ReplaceAll(euros, "EUR", "CHF")
		for books, want := range map[string][2]bool{"€": {true, false}, "CHF": {false, true}, "Fr.": {false, true}} {
			w.Must(w.Affairs.SetProfile(t.Context(), mailboxtest.Operator,
				association.Profile{Name: "Barn", Currency: books, Zone: "UTC", FirstMonth: 1}))
			for i, file := range []string{euros, francs} {
				if want[i] {
					w.Must(preview(file))
				} else {
					w.refused(preview(file), "the books are in "+books)
				}
			}
		}
	}
	w.refused(preview(strings.Replace(bankCAMT, `"EUR">2.5`, `"USD">2.5`, 1)), "in EUR and in USD")
	w.listRefused("date,text,amount,category,currency\n2022-01-02,a,1,756,EUR\n2022-01-02,b,1,756,usd", "line 3")
}
