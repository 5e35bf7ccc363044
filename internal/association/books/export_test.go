package books

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"grange/internal/association"
	"grange/internal/lib/pdf/pdftest"
	"grange/internal/lib/systemtest"
)

func (w *world) export(year int, format Format) string {
	w.t.Helper()
	f, err := w.books.Export(w.t.Context(), year, format, "")
	w.Must(err)
	return f.String()
}

func (w *world) cents(text string) Cents {
	w.t.Helper()
	c, err := association.ParseCents(text)
	w.Must(err)
	return c
}

// busyYears has three years of random entries with awkward texts, some of them reversed.
func (w *world) busyYears() {
	w.assembly()
	r := rand.New(rand.NewPCG(16, 0))
	categories := strings.Fields("756 754 706 613 626 2183 281 401 411 164 530 5122 Fête:été =cmd")
	texts := []string{"=1+1", "a;=2 | b", "(été)  @ 5", "-x", "@SUM(A1)"}
	var file strings.Builder
	for range 600 {
		fmt.Fprintf(&file, "%s,%s,%s,%s\n", Day("2022-01-01").Add(0, 0, r.IntN(1095)), texts[r.IntN(len(texts))],
			Cents(r.IntN(2e6)-1e6), categories[r.IntN(len(categories))])
	}
	w.list(file.String())
	for i := range 9 {
		w.Must(w.books.Reverse(w.t.Context(), fmt.Sprint(2022+i%3, "-", 20+i)))
	}
}

// hledger runs a report, and gives its amounts by the first cell of their rows.
func (w *world) hledger(journal string, args ...string) map[string]string {
	w.t.Helper()
	cmd := exec.CommandContext(w.t.Context(), "hledger", append(args, "-f-", "-O", "csv")...)
	cmd.Stdin, cmd.Stderr, cmd.Env = strings.NewReader(journal), w.t.Output(), append(os.Environ(), "LC_ALL=C.UTF-8")
	out, err := cmd.Output()
	w.Must(err)
	reader := csv.NewReader(bytes.NewReader(out))
	reader.FieldsPerRecord = -1
	rows, err := reader.ReadAll()
	w.Must(err)
	amounts := map[string]string{}
	for _, row := range rows {
		amounts[row[0]] = row[len(row)-1]
	}
	return amounts
}

func TestHledgerComesToTheSameFigures(t *testing.T) {
	systemtest.RequireProgram(t, "hledger")
	w := newWorld(t)
	w.busyYears()
	opening := "53122.70"
	for year := 2022; year <= 2024; year++ {
		r, journal := w.report(year), w.export(year, Hledger)
		w.equal(w.hledger(journal, "incomestatement")["Net:"], r.Result.String())
		tops := w.hledger(journal, "balance", "--depth=1")
		w.equal([]string{tops["assets"], tops["expenses"]}, []string{r.Assets.Total().String(), r.Expenses.Total().String()})
		w.equal(r.Opening.String(), opening)
		opening = w.hledger(journal, "balance", "acct::5")["total"]
		w.equal(r.Closing.String(), opening)
	}
}

func TestTheFECHasEighteenFieldsAndEveryEntryBalances(t *testing.T) {
	w := newWorld(t)
	w.busyYears()
	r := csv.NewReader(strings.NewReader(w.export(2023, FEC)))
	r.Comma, r.FieldsPerRecord = '\t', 18
	rows, err := r.ReadAll()
	w.Must(err)
	entries, classes := map[string]Cents{}, map[byte]Cents{}
	for _, row := range rows[1:] {
		sum := w.cents(row[11]) - w.cents(row[12])
		entries[row[2]] += sum
		classes[row[4][0]] += sum
		w.equal(row[2], fmt.Sprint(len(entries)))
		w.equal(len(row[3]) == 8 && row[15] >= row[3] && strings.Contains(row[11], ",") && row[5] != "", true)
	}
	for _, sum := range entries {
		w.equal(sum, Cents(0))
	}
	w.equal([]Cents{classes['5'], -classes['6'] - classes['7']}, []Cents{w.report(2023).Closing, w.report(2023).Result})
	w.equal(siren("RNA W353020804, SIRET 899 612 568 00019"), "899612568")
}

func TestNoExportHasAFormula(t *testing.T) {
	w := newWorld(t)
	w.busyYears()
	for _, format := range []Format{CSV, Entries, FEC} {
		w.equal(regexp.MustCompile(`[,;\t\n]"?([=+@]|-\D).*`).FindString(w.export(2022, format)), "")
	}
}

func TestThePDFShowsTheAnnualAccounts(t *testing.T) {
	w := newWorld(t)
	w.assembly()
	text := pdftest.Text(t, []byte(w.export(2022, PDF)))
	for _, want := range []string{
		"Annual accounts 2022 The Barn", "is not closed", "Result of the year −37,891.79 €", "658 Servers 14,200.14 €",
		"512 Bank account 15,230.91 €", "Total 158,872.39 €",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in: %s", want, text)
		}
	}
}

// fec gives some fields of each line, counted from 1 as in the law.
func (w *world) fec(year int, fields ...int) (lines []string) {
	for line := range strings.Lines(w.export(year, FEC)) {
		var some []string
		for _, n := range fields {
			some = append(some, strings.Split(line, "\t")[n-1])
		}
		lines = append(lines, strings.Join(some, " "))
	}
	return lines[1:]
}

func TestTheFECBeginsWithTheOpeningAndItsValidationNeverRunsBackwards(t *testing.T) {
	w := newWorld(t)
	next := w.report(0).Last.Add(0, 0, 1)
	w.books.s.Now = next.Add(0, 1, 0).Time
	w.book(paid(next.Add(0, 6, 0), 1, "76"))
	w.book(paid(next, 2, membersDues))
	w.book(paid(next, 3, Opening))
	w.equal(w.fec(0, 1, 3, 5, 6), []string{
		"AN 1 102100 Première situation nette établie", "AN 1 512000 Banques", "TR 2 512000 Banques",
		"TR 2 756000 Cotisations", "TR 3 512000 Banques", "TR 3 768000 Produits financiers",
	})
	w.equal(slices.IsSorted(w.fec(0, 16)), true)
}

func TestTheFECBringsLastYearsResultInItsOwnAccount(t *testing.T) {
	w := newWorld(t)
	w.list("2021-05-01,a,10,gifts\n2022-05-01,b,-3,rent")
	w.equal(w.fec(2023, 1, 5, 12, 13), []string{
		"AN 110000 0,00 10,00", "AN 129000 3,00 0,00", "AN 512000 7,00 0,00", "OD 110000 3,00 0,00", "OD 129000 0,00 3,00",
	})
}
