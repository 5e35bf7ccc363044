package association_test

import (
	"fmt"
	"strings"
	"testing"

	"grange/internal/association"
	"grange/internal/lib/table"
)

// entries returns the register as "name/email/status/since/until", without references.
func (b *barn) entries() string {
	all, err := b.Affairs.Register(b.t.Context(), b.secretary)
	b.Must(err)
	var lines []string
	for _, p := range all {
		line := strings.TrimSuffix(p.Name+"/"+p.Email, "/")
		for _, one := range p.Periods {
			line += strings.TrimSuffix(fmt.Sprintf("/%s/%s/%s", one.Status, one.Since, one.Until), "/")
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

func TestListsAsAssociationsKeepThem(t *testing.T) {
	for name, c := range map[string]struct{ file, want string }{
		"notes and former members": {
			"Nom;Prénom;Mail\nMartin;Zoé;z@example.net\n;;\nAnciens membres;;\nDurand;Léa;l@example.net\n;;\n" +
				"Total : 2;;\nMis à jour le 3 mars;;\n",
			"Léa Durand/l@example.net; Zoé Martin/z@example.net/member/2040-03-10",
		},
		"a name with a digit": {"name\nada2\n", "ada2/member/2040-03-10"},
		"a total":             {"name,people\nThe choir,25\nTotal,25", "The choir/member/2040-03-10"},
		"a title about former members": {
			"Anciens adhérents\nNom;Depuis;Fin\nAl;2020-01-01;2021-01-01\nJo;2020-01-01;", "Al/member/2020-01-01/2021-01-01; Jo",
		},
		"HelloAsso": {
			"Référence commande;Date de la commande;Statut de la commande;Nom adhérent;Prénom adhérent;Nom payeur;" +
				"Prénom payeur;Email payeur;Tarif;Montant tarif;Date de naissance\n" +
				"1;05/03/2026 18:23;Validé;Martin;Zoé;Martin;Paul;p@example.net;Jeune;10,00;01/02/2012\n" +
				"2;06/03/2026 10:00;Remboursé;Roy;Al;Roy;Al;a@example.net;Adulte;20,00;\n",
			"Zoé Martin/p@example.net/member/2026-03-05",
		},
		"Paheko": {
			"Numéro de membre,Catégorie,Nom & prénom,Adresse E-Mail,Code postal,Ville,Date d'inscription\n" +
				"1,Membres actifs,Léa Durand,l@example.net,59000,Lille,05/03/2020\n2,Anciens membres,Al Roy,,,,06/03/2020\n" +
				"3,Administrateurs,Jo Roux,,,,07/03/2020",
			"Al Roy; Jo Roux/member/2020-03-07; Léa Durand/l@example.net/member/2020-03-05",
		},
		"by hand": {"Nom;Prénom;Statut;Date d'adhésion\nWeber;Bob;Adhérent;05/03/20\n", "Bob Weber/member/2020-03-05"},
	} {
		b := newBarn(t)
		for range 2 {
			if err := b.load(c.file); err != nil || b.entries() != c.want {
				t.Errorf("%s: got %q, %v, want %q", name, b.entries(), err, c.want)
			}
		}
	}
}

func TestRenewalAtHelloAssoBeginsNoSecondPeriod(t *testing.T) {
	b := newBarn(t)
	b.Must(b.load("name,since\nZoé Martin,2020-01-01"))
	b.Must(b.load("Date de la commande;Nom adhérent;Prénom adhérent\n25/03/2026;Martin;Zoé"))
	b.is("Zoé Martin/member/2020-01-01", b.entries())
}

func TestPreviewWritesNothingAndAnImportRemembersItsChoices(t *testing.T) {
	b := newBarn(t)
	b.Must(b.load("name\nAl Roy\nJo Roux"))
	const header = "Qui;Arrivée;Vu le;Ville\n"
	file := association.RegisterFile{Content: []byte(header + "Al Roy;;;Lille\nLéa Petit;01/02/2020;03/04/2021\n" +
		"Anciens membres\nJo Roux;;2021-01-01\nSympathisants\nBob Weber;;2021-01-01")}
	file.Choices.Layout = table.Layout{
		Columns: map[string]string{"Qui": "name", "Arrivée": "since", "3": table.Ignore}, DateOrder: table.MonthFirst,
		Values: map[string]string{"sympathisants": "user"},
	}
	before := b.csv()
	p, err := b.Affairs.PreviewRegister(t.Context(), b.secretary, file)
	b.Must(err)
	b.is("<nil> 2 1 1 1 true", p.Problem, p.Added, p.Changed, p.Unchanged, p.NewVoters, b.csv() == before)
	b.is("[listed as former, but still members until you enter a last day: Jo Roux]", p.Notes)

	const next = header + "Sympathisants\nEve Blanc;05/06/2022;2021-01-01"
	b.refused(b.load(next), "--column COLUMN=name")
	_, err = b.Affairs.ImportRegister(t.Context(), b.secretary, file)
	b.Must(err)
	b.Must(b.load(next))
	b.is("true", strings.Contains(b.entries(), "Eve Blanc/user/2022-05-06"))
}
