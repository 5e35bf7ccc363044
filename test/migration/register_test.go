//go:build migration

package migration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestAMemberListMovesInAndTheBooksMoveOn(t *testing.T) {
	t.Parallel()
	n, dir := startNode(t), newDirectory(t)
	n.grange("person", "create", "zoe")
	const list = "Nom;Identifiant;Arrivée;Voix\nZoé Martin;zoe;25/03/2020;alto\nAnciens membres\nLéa Durand;;;\nTotal : 2\n"
	file := writeFile(t, filepath.Join(dir, "members.csv"), list)
	entry := func(columns string) string {
		return writePlan(t, fmt.Sprintf("[[register]]\nfile = %q\ncolumns = {%s}", file, columns))
	}
	n.incomplete([]string{"migrate", "plan", entry("")}, `"Arrivée" has dates`)
	n.incomplete([]string{"migrate", "plan", entry(`"Arrivée" = "since"`)}, "Voix")
	plan := entry(`"Arrivée" = "since", Voix = "ignore"`)
	n.incomplete([]string{"migrate", "verify", plan}, "not in the register")
	n.grange("migrate", "run", plan)
	n.grange("migrate", "verify", plan)
	register := n.grange("association", "members", "export")
	if !strings.Contains(register, "zoe,yes,member,2020-03-25") ||
		!strings.Contains(register, "Léa Durand,,,0,,yes,none") {
		t.Errorf("got the register %s", register)
	}

	n.grange("association", "books", "import", writeFile(t, filepath.Join(dir, "2022.csv"), "2022-01-02,Fair,50,sales"))
	n.grange("association", "books", "close", "--year", "2022", "--yes")
	n.grange("export", filepath.Join(dir, "export"))
	back := writePlan(t, fmt.Sprintf("[[register]]\nexport = %q", filepath.Join(dir, "export", "association")))
	other := startNode(t)
	other.grange("person", "create", "zoe")
	for _, step := range []string{"plan", "run", "run", "verify"} {
		other.grange("migrate", step, back)
	}
	for _, args := range [][]string{
		{"association", "members", "export"}, {"association", "books", "balance", "--year", "2022"},
	} {
		if got, want := other.grange(args...), n.grange(args...); got != want {
			t.Errorf("%v: got %s, want %s", args, got, want)
		}
	}

	n.grange("association", "members", "import", writeFile(t, filepath.Join(dir, "fix.csv"),
		"name,login,since,until\nZoé Martin,zoe,2020-03-25,2021-01-01"))
	writeFile(t, file, strings.Replace(list, "25/03/2020", "25/03/2022", 1))
	n.incomplete([]string{"migrate", "run", plan}, "the register says something else")
	n.incomplete([]string{"migrate", "verify", back}, "Zoé Martin")
	if got := n.grange("association", "members", "export"); strings.Contains(got, "2022-03-25") {
		t.Errorf("a conflict was written: %s", got)
	}
}
