package books

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"grange/internal/lib/table"
)

func digits(d Day) string { return strings.ReplaceAll(string(d), "-", "") }

// siren finds the nine digits of a SIREN or a SIRET, but not those of an RNA number, which follow a W.
func siren(registration string) string {
	return strings.ReplaceAll(regexp.MustCompile(`\b\d{3} ?\d{3} ?\d{3}`).FindString(registration), " ", "")
}

// writeFEC writes the "fichier des écritures comptables" (Livre des procédures fiscales, A47 A-1, VI to XII): 18 fields
// between tabs. The opening balances come first (VII 3°), then the entries in the order of their validation (VII 1°).
// So the file counts them anew, and has our numbers as PieceRef.
func (r *Report) writeFEC(w *bytes.Buffer) {
	line := func(fields ...string) { w.WriteString(strings.Join(fields, "\t") + "\r\n") }
	line(strings.Fields("JournalCode JournalLib EcritureNum EcritureDate CompteNum CompteLib CompAuxNum CompAuxLib " +
		"PieceRef PieceDate EcritureLib Debit Credit EcritureLet DateLet ValidDate Montantdevise Idevise")...)
	var (
		count    int
		journals = map[string]string{"AN": "À nouveau", "TR": "Trésorerie", "OD": "Opérations diverses"}
		plain    = strings.NewReplacer("|", "/", `"`, "'", ";", ",", "=", " ") // it is opened in spreadsheets, too
	)
	amount := func(c Cents) string { return strings.Replace(max(c, 0).String(), ".", ",", 1) }
	validated := func(e *Entry) Day { return max(e.Booked, e.Day) }
	post := func(journal string, e *Entry, sums Amounts) {
		if maps.DeleteFunc(sums, func(_ Account, sum Cents) bool { return sum == 0 }); len(sums) > 0 {
			count++
		}
		day, valid := e.Day, validated(e)
		if journal == "AN" {
			day, valid = r.First, r.First
		}
		text := cmp.Or(table.Guard(strings.TrimLeft(oneLine(plain.Replace(e.Text+" "+e.Who)), "+-@ ")), e.Number)
		if e.Reverses != "" {
			text = "Contre-passation de " + e.Reverses + " : " + text
		}
		for _, a := range slices.Sorted(maps.Keys(sums)) {
			number, name := a.official()
			line(journal, journals[journal], strconv.Itoa(count), digits(day), number, name, "", "", e.Number, digits(e.Day),
				text, amount(sums[a]), amount(-sums[a]), "", "", digits(valid), "", "")
		}
	}

	// The result of the year before arrives in 120 or 129. A second entry takes it to where our balance sheet has it.
	arrived, allocated := Amounts(maps.Clone(r.carried)), Amounts{}
	result := r.before.Result
	earlier := arrived[surpluses] + arrived[deficits] + result
	arrived[surpluses], arrived[deficits] = min(earlier, 0), max(earlier, 0)
	arrived["120"] -= max(result, 0)
	arrived["129"] -= min(result, 0)
	for a, sum := range arrived {
		allocated[a] = r.carried[a] - sum
	}
	start := &Entry{Number: fmt.Sprint(r.Name, "-0000"), Movement: Movement{Day: r.First, Text: "À nouveau"}}
	post("AN", start, arrived)
	start.Text = "Affectation du résultat"
	post("OD", start, allocated)

	var rest []*Entry
	for _, e := range r.Entries {
		if e.opens() && len(r.carried) == 0 {
			post("AN", e, Amounts{e.Debit: e.Amount, e.Credit: -e.Amount})
		} else {
			rest = append(rest, e)
		}
	}
	slices.SortStableFunc(rest, func(a, b *Entry) int { return cmp.Compare(validated(a), validated(b)) })
	for _, e := range rest {
		journal := "OD"
		if e.Debit.In("5") || e.Credit.In("5") {
			journal = "TR"
		}
		post(journal, e, Amounts{e.Debit: e.Amount, e.Credit: -e.Amount})
	}
}

// official is its number and its name for the FEC. Three digits and the name must follow the chart (VII 1°, fields 5
// and 6). A number that is not in officialNames takes the name of its group.
func (a Account) official() (number, name string) {
	switch number = a.Number(); number {
	case "63":
		number += "5"
	case "61", "62", "64", "65", "66", "67", "70", "75", "76", "77":
		number += "8" // "other"
	}
	number += strings.Repeat("0", max(0, 6-len(number)))
	for group := number; name == "" && group != ""; group = group[:len(group)-1] {
		_, name, _ = strings.Cut(officialNames, "\n"+group+" ")
	}
	name, _, _ = strings.Cut(name, "\n")
	return number, name
}

// officialNames are those of ANC 2018-06 and of the general chart, as of 2025.
const officialNames = `
1 Comptes de capitaux
102 Fonds propres sans droit de reprise
1021 Première situation nette établie
1024 Autres fonds propres sans droit de reprise
106 Réserves
110 Report à nouveau (solde créditeur)
119 Report à nouveau (solde débiteur)
120 Résultat de l'exercice (excédent)
129 Résultat de l'exercice (déficit)
16 Emprunts et dettes assimilées
164 Emprunts auprès des établissements de crédit
19 Fonds dédiés ou reportés
2 Comptes d'immobilisations
2183 Matériel de bureau et matériel informatique
275 Dépôts et cautionnements versés
28 Amortissements des immobilisations
3 Comptes de stocks
4 Comptes de tiers
401 Fournisseurs
411 Usagers
4681 Frais des bénévoles
486 Charges constatées d'avance
487 Produits constatés d'avance
5 Comptes financiers
5115 Paiements par carte à encaisser
512 Banques
53 Caisse
6 Comptes de charges
60 Achats
604 Achats d'études et prestations de services
606 Achats non stockés de matières et fournitures
6061 Fournitures non stockables (eau, énergie)
6063 Fournitures d'entretien et de petit équipement
607 Achats de marchandises
61 Services extérieurs
613 Locations
615 Entretien et réparation
616 Primes d'assurance
62 Autres services extérieurs
622 Rémunérations d'intermédiaires et honoraires
623 Publicité, publications, relations publiques
625 Déplacements, missions et réceptions
626 Frais postaux et de télécommunications
627 Services bancaires et assimilés
6281 Cotisations
63 Impôts, taxes et versements assimilés
64 Charges de personnel
641 Rémunérations du personnel
645 Charges de sécurité sociale et de prévoyance
65 Autres charges de gestion courante
651 Redevances pour concessions, brevets, licences, marques, procédés, solutions informatiques
657 Aides financières
658 Pénalités et autres charges
66 Charges financières
67 Charges exceptionnelles
68 Dotations aux amortissements, aux dépréciations et aux provisions
689 Reports en fonds dédiés
7 Comptes de produits
70 Ventes de produits finis, marchandises, prestations
706 Prestations de services
707 Ventes de marchandises
73 Concours publics
74 Subventions d'exploitation
75 Autres produits de gestion courante
754 Ressources liées à la générosité du public
7542 Mécénat
755 Contributions financières
756 Cotisations
7562 Cotisations avec contrepartie
758 Indemnités et autres produits
76 Produits financiers
77 Produits exceptionnels
789 Utilisations de fonds reportés et de fonds dédiés
`
