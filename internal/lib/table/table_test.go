package table_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"grange/internal/lib/table"
)

var statuses = &table.Vocabulary{Meanings: []string{"in", "out"}, Guess: func(text string) string {
	return map[string]string{"actif": "in", "anciens membres": "out"}[text]
}}

var schema = &table.Schema{
	Fields: []table.Field{
		{Name: "name", Headings: "nom", Unique: true},
		{Name: "email", Headings: "mail,courriel", Fallbacks: "email payeur", Unique: true},
		{Name: "since", Headings: "depuis", Kind: table.DateField},
		{Name: "amount", Headings: "montant", Kind: table.AmountField},
		{Name: "code"},
		{Name: "status", Headings: "statut", Vocabulary: statuses},
	},
	Required: [][]string{{"name"}},
	Sections: statuses,
}

// read returns the records as "line:values", or the error or the problem.
func read(file string, choices table.Choices, remembered ...table.Layout) string {
	t, err := table.Parse([]byte(file), schema, choices, remembered...)
	if err == nil {
		err = t.Problem()
	}
	if err != nil {
		return err.Error()
	}
	var records []string
	for _, r := range t.Records {
		cells := []string{
			r.Get("name"), r.Get("email"), r.Date("since"), r.Amount("amount").Number, r.Get("code"), r.Meaning("status"),
			r.SectionMeaning(),
		}
		cells = slices.DeleteFunc(cells, func(cell string) bool { return cell == "" })
		records = append(records, fmt.Sprintf("%d:%s", r.Line, strings.Join(cells, "/")))
	}
	return strings.Join(records, " ")
}

func parse(t *testing.T, file string, choices table.Choices) *table.Table {
	t.Helper()
	parsed, err := table.Parse([]byte(file), schema, choices)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func checkRead(t *testing.T, cases map[string]string) {
	t.Helper()
	for file, want := range cases {
		if got := read(file, table.Choices{}); got != want {
			t.Errorf("%.200q:\n got %s\nwant %s", file, got, want)
		}
	}
}

func checkRefused(t *testing.T, cases map[string]string) {
	t.Helper()
	for file, want := range cases {
		if got := read(file, table.Choices{}); !strings.Contains(got, want) {
			t.Errorf("%.200q: got %q, want a refusal with %q", file, got, want)
		}
	}
}

func TestEverySeparatorAndEncodingReadsTheSame(t *testing.T) {
	const want = "3:Zoé Müller/2020-03-25/1234.5 4:Léa, Hélène/-2"
	for name, e := range map[string]encoding.Encoding{
		"UTF-8": unicode.UTF8, "BOM": unicode.UTF8BOM, "UTF-16": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"Windows": charmap.Windows1252, "Mac": charmap.Macintosh, "DOS": charmap.CodePage850,
	} {
		for _, separator := range []string{",", ";", "\t", "|"} {
			for _, ending := range []string{"\n", "\r\n", "\r"} {
				file, err := e.NewEncoder().String(strings.NewReplacer("~", separator, "\n", ending).Replace(
					"Membres, saison 2026; à jour\n NOM ~Depuis~Montant (EUR)\nZoé Müller~25/03/2020~\"1 234,50\"\n" +
						"\"Léa, Hélène\"~~-2\n~~\n"))
				if got := read(file, table.Choices{}); err != nil || got != want {
					t.Errorf("%s, %q, %q: got %s, %v", name, separator, ending, got, err)
				}
			}
		}
	}
}

func TestCSVAsProgramsReallyWriteIt(t *testing.T) {
	checkRead(t, map[string]string{
		"sep=:\nnom:code\nA;B:1":                        "3:A;B/1",
		"nom;code\nJo \"le Grand\" Roy;=\"0012\"":       `2:Jo "le Grand" Roy/0012`,
		"nom;code\n\"Bar \"Le Nord\" SA\" ; \"1\" ":     `2:Bar "Le Nord" SA/1`,
		"nom,code\n\"Jo\nRoy\",1\nAl,2":                 "2:Jo\nRoy/1 4:Al/2",
		"nom\nMartin, Zoé\nDurand, Léa":                 "2:Martin, Zoé 3:Durand, Léa",
		"nom;code\nZo\xe9;1\nLéa;2":                     "2:Zoé/1 3:Léa/2",
		"nom;code\nZoe\u0301\u00a0;1\n\x1a":             "2:Zoé/1",
		"Nom;Les Voisins\n\nNom;Mail\nJo;j@example.org": "4:Jo/j@example.org",
		"Nom;Email payeur;Mail\nJo;p@x;j@x":             "2:Jo/j@x",
	})
	checkRefused(t, map[string]string{
		"nom,code\n\"Jo,1\n\"Al\",2":       "line 2: its quotation marks",
		"code,nom\n1,Roy, Jo":              "line 2: it has more cells",
		"nom,mail,courriel\nJo,a@x,b@x":    `"mail" and "courriel" mean the same`,
		"Liste\nQui;Mail\nJo;j@x":          `Qui, Mail (--column COLUMN=name)`,
		" \n;;\n":                          "empty",
		"%PDF-1.7":                         "is PDF",
		"<html><table>":                    "is HTML",
		"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1": ".xls",
		"\x89PNG\x00\x00\x00a":             "not a table",
		strings.Repeat(",", 2000):          "too large",
		strings.Repeat("a\n", 30_000):      "too large",
		strings.Repeat("a", 5<<20):         "larger than 4",
	})
}

func TestNotesAndTotalsAreNoRecords(t *testing.T) {
	const top = "Nom;Mail\nZoé Martin;z@x\n"
	for _, line := range []string{
		"Total : 2", "TOTAL;2", ";Total 2", "Nombre de membres;12", "Mis à jour le 3 mars", "Mis à jour le;03/03/2026",
		"* à relancer", "12", "2 adhérents;", "Nom;Mail", "# exported by; somebody", "-----", "Sympathisants",
	} {
		parsed := parse(t, top+line, table.Choices{})
		if len(parsed.Records) != 1 || len(parsed.Skipped) != 1 || !strings.HasPrefix(parsed.Notes()[0].String(), "line 3") {
			t.Errorf("%q: got %d records, and the notes %v", line, len(parsed.Records), parsed.Notes())
		}
	}
	checkRead(t, map[string]string{
		top + "Léa Durand":                       "2:Zoé Martin/z@x 3:Léa Durand",
		top + "Total Energies;t@x":               "2:Zoé Martin/z@x 3:Total Energies/t@x",
		top + ";\nAnciens membres;\nLéa Roy;l@x": "2:Zoé Martin/z@x 5:Léa Roy/l@x/out",
	})
	checkRefused(t, map[string]string{
		top + "Lyon\nLéa Roy;l@x":            `line 3: "Lyon" may be a heading`,
		top + "\nLes Lilas\nLéa Roy;l@x":     `line 4: "Les Lilas" may be a heading`,
		top + "Marie Bureau":                 `line 3: "Marie Bureau" may be a heading`,
		top + "Sympathisants\nLéa Roy;l@x":   `line 4: it stands under "Sympathisants"`,
		"Nom;Statut\nJo;actif\nAl;honoraire": `line 3: "honoraire" is not known in the column Statut`,
	})
	choices := table.Choices{Lines: map[int]bool{2: false, 3: true, 4: false}}
	choices.Values = map[string]string{"LYON": "in"}
	if got := read(top+"Marie Bureau\nLyon\nLéa Roy;l@x", choices); got != "3:Marie Bureau 5:Léa Roy/l@x/in" {
		t.Errorf("with choices: got %s", got)
	}
}

func TestDatesInTheirUsualSpellings(t *testing.T) {
	for _, text := range []string{
		"2026-03-05", "2026/3/5", "20260305", "5/3/26", "05.03.2026", "5. 3. 2026", "05-03-2026 18:23",
		"2026-03-05T10:00:00Z", "5 mars 2026", "jeudi 5 mars 2026",
		"05-Mar-26", "March 5th, 2026", "Thu, Mar 5, 2026", "5. März 2026",
	} {
		if got, _ := table.ParseDate(text, table.DayFirst); got != "2026-03-05" {
			t.Errorf("%q: got %q", text, got)
		}
	}
	for _, text := range []string{"31/02/2026", "06.12.34.56.78", "2026", "mars 2026", "46086", "5/3/202"} {
		if got, ok := table.ParseDate(text, table.DayFirst); ok {
			t.Errorf("%q is read as %s", text, got)
		}
	}
}

func TestAmbiguousDatesAndAmountsAreProvenToldOrAsked(t *testing.T) {
	checkRead(t, map[string]string{
		"nom,depuis\nA,01/02/2020\nB,25/02/2020": "2:A/2020-02-01 3:B/2020-02-25",
		"nom,depuis\nA,01/02/2020\nB,02/25/2020": "2:A/2020-01-02 3:B/2020-02-25",
		"nom;montant\nA;1.234\nB;2,50":           "2:A/1234 3:B/2.5",
		"nom;montant\nA;1.234\nB;2.50":           "2:A/1.234 3:B/2.5",
		"nom;montant\nA;29,99-\nB;(5.00)\nC;1'200.5 CHF\nD;3,00 S\nE;€1,234,567.10\nF;1,2,3\nG;−,5": "" +
			"2:A/-29.99 3:B/-5 4:C/1200.5 5:D/-3 6:E/1234567.1 7:F/1,2,3 8:G/-0.5",
	})
	checkRefused(t, map[string]string{
		"nom;depuis\nA;01/02/2020\nB;02/25/2020": `line 2: "01/02/2020" can be read in two ways`,
		"nom;montant\nA;1,234":                   `line 2: "1,234" can be read in two ways`,
	})
	notes := parse(t, "nom,depuis\nA,01/02/2020", table.Choices{}).Notes()
	if got := fmt.Sprint(notes); !strings.Contains(got, `"01/02/2020" is 2020-02-01`) {
		t.Errorf("the guess is not told: %s", got)
	}
}

func TestChoicesAreRememberedForTheSameHeaderOnly(t *testing.T) {
	const file = "Qui;Quand;Nom;Statut;Montant\nJo;01/02/2020;x;honoraire;1,234"
	first := parse(t, file, table.Choices{Layout: table.Layout{
		Columns: map[string]string{"qui": "name", "2": "since"}, Values: map[string]string{"Honoraire": "in"},
		DateOrder: table.MonthFirst, DecimalMark: table.DecimalPoint,
	}})
	if got := first.UnusedColumns().String(); first.Problem() != nil || !strings.HasSuffix(got, ": Nom") {
		t.Errorf("got %q, %v", got, first.Problem())
	}
	layouts := table.Remember([]table.Layout{{Header: "other"}, {Header: "oldest"}}, first.Layout(), 2)
	if got := read("Titre\n"+file, table.Choices{}, layouts...); got != "3:Jo/2020-01-02/1234/in" || len(layouts) != 2 {
		t.Errorf("the next file: got %s", got)
	}
	const other = "Qui;Quand;Nom\nJo;01/02/2020;x"
	if got := read(other, table.Choices{Layout: first.Layout()}, layouts...); got != "2:x" {
		t.Errorf("another header: got %s", got)
	}
	mistyped := table.Choices{Layout: table.Layout{Values: map[string]string{"actif": "aus"}}}
	if got := read("Nom;Statut\nJo;actif", mistyped); got != `"aus" is not one of: in, out` {
		t.Errorf("an unknown meaning: got %s", got)
	}
	for columns, want := range map[[2]string]string{{"Wer", "name"}: "Qui, Quand", {"Qui", "who"}: "name, email"} {
		choices := table.Choices{Layout: table.Layout{Columns: map[string]string{columns[0]: columns[1]}}}
		if got := read(other, choices); !strings.Contains(got, "is not one of: "+want) {
			t.Errorf("%v: got %s", columns, got)
		}
	}
}

func TestExportsOpenInAFrenchAndAnEnglishSpreadsheet(t *testing.T) {
	rows := [][]string{{"nom", "montant", "code"}, {"=Zoé", "-12.50", "1.5"}}
	for dialect, want := range map[table.Dialect]string{
		table.Plain:   "nom,montant,code\n'=Zoé,-12.50,1.5\n",
		table.English: "\ufeffnom,montant,code\r\n'=Zoé,-12.50,1.5\r\n",
		table.French:  "\ufeffnom;montant;code\r\n'=Zoé;-12,50;1.5\r\n",
	} {
		var file strings.Builder
		if err := table.Write(&file, dialect, rows, 1); err != nil || file.String() != want {
			t.Errorf("%q: got %q, %v", dialect, &file, err)
		}
		checkRead(t, map[string]string{want: "2:=Zoé/-12.5/1.5"})
	}
}

// allRows takes every row for a record.
var allRows = &table.Schema{
	Fields:   []table.Field{{Name: "a"}, {Name: "b"}},
	Classify: func(table.Record, table.RowKind) table.RowKind { return table.RecordRow },
}

func TestNoSeparatorMakesAFormulaOfAText(t *testing.T) {
	formula := regexp.MustCompile(`(^|[,;|\t\r\n])[" \x{a0}]*[-=+@＝]`)
	pieces := []string{",", ";", "|", "\t", "\n", `"`, "'", " ", "\u00a0", "=", "+", "-", "@", "＝", "cmd"}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 5000 {
		var text, file strings.Builder
		for range 1 + random.IntN(6) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		written := [][]string{{"a", "b", "c"}, {text.String(), "x", text.String()}}
		if err := table.Write(&file, table.Dialects[i%3], written); err != nil {
			t.Fatal(err)
		}
		if formula.MatchString(file.String()) {
			t.Fatalf("%q is written as %q", text.String(), file.String())
		}
		parsed, err := table.Parse([]byte(file.String()), allRows, table.Choices{})
		want := strings.TrimSpace(text.String())
		if err != nil || !slices.Equal(parsed.Records[0].Cells, []string{want, "x", want}) {
			t.Fatalf("%q is written as %q, and read as %+v, %v", text.String(), file.String(), parsed, err)
		}
	}
}

func FuzzTablesComeBackAsWritten(f *testing.F) {
	workbook, err := os.ReadFile("testdata/members.xlsx")
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range []string{"a;\"b\n\";=1+1\n\xe9;-3", "nom;depuis;montant\nTotal;1/2/03;1,5-", string(workbook)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, file string) {
		read(file, table.Choices{})
		first, err := table.Parse([]byte(file), allRows, table.Choices{HeaderLine: table.NoHeader})
		if err != nil {
			return
		}
		rows := [][]string{{"a", "b"}}
		for _, r := range first.Records {
			rows = append(rows, append(r.Cells, "end"))
		}
		var written strings.Builder
		if err := table.Write(&written, table.French, rows); err != nil {
			t.Fatal(err)
		}
		again, err := table.Parse([]byte(written.String()), allRows, table.Choices{HeaderLine: 1})
		if len(first.Columns) < 1000 && (err != nil || len(again.Records) != len(first.Records)) {
			t.Errorf("%d rows were written as %q: %v", len(first.Records), &written, err)
		}
	})
}
