package tally_test

import (
	"fmt"
	"strings"
	"testing"

	"grange/internal/association/vote/tally"
	"grange/internal/lib/table"
)

func TestBallotsInATable(t *testing.T) {
	grades := tally.Rules{Grades: []string{"Très bien", "Bien", "À rejeter"}}
	for _, c := range []struct {
		file  string
		rules tally.Rules
		want  string
	}{
		{
			"Horodateur;Avis [Ada];Avis [Bob]\n1/2/2026;tres bien;Bien\n1/2/2026;Bien;\nTotal;2", grades,
			`Ada=Très bien,Bob=Bien | Ada=Bien,Bob=À rejeter | [line 4: left out as a total: "Total 2" ` +
				`these columns are left out: Horodateur]`,
		},
		{"Motion\nPour\nnon\n\nAbstention", tally.Rules{}, "yes | no | abstain | []"},
		{"Ada,Bob\nBien,Bien\nBof,Bien", grades, `line 3: "Bof" is not one of the grades`},
		{"Motion\nPour\nPuor", tally.Rules{}, `line 3: "Puor" is not yes`},
		{"Bien,Bien\nBien,Très bien", grades, "line 1 is a ballot"},
		{"A,B\noui,non", tally.Rules{}, "both have answers"},
		{"Ada,Bob\nBien,Bien", tally.Rules{}, "--grades"},
	} {
		f, notes, err := tally.ReadTable([]byte(c.file), c.rules, table.Choices{})
		got := fmt.Sprint(err)
		if err == nil {
			got = ""
			for _, ballot := range f.Ballots {
				got += f.Spell(ballot.Marks) + " | "
			}
			got += fmt.Sprint(notes)
		}
		if !strings.Contains(got, c.want) || !tally.IsTable([]byte(c.file)) {
			t.Errorf("%q:\n got %s\nwant %s", c.file, got, c.want)
		}
	}
	for _, file := range []string{"# a, b\nYes,,\nno", "ada=Good,bob=Fair", "#: majority 2/3\nmaybe", "", "yse\nno"} {
		if tally.IsTable([]byte(file)) != (file == "yse\nno") {
			t.Errorf("%q is taken for the wrong kind of file", file)
		}
	}
}
