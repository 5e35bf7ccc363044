package node

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"strings"
	"testing"

	"grange/internal/admin"
)

// Nobody turns the affairs on here: what they have stored is hers all the same.
func TestAnOperatorsExportOfAPersonHasHerMembership(t *testing.T) {
	t.Parallel()
	l := settings(t, t.TempDir())
	c := start(t, l).client(t, l)
	membership := func(person string) string {
		var raw bytes.Buffer
		must(t, c.ExportPerson(t.Context(), person, &raw))
		archive, err := zip.NewReader(bytes.NewReader(raw.Bytes()), int64(raw.Len()))
		must(t, err)
		text, _ := fs.ReadFile(archive, "membership.json")
		return string(text)
	}
	for _, name := range []string{"ada", "bob"} {
		_, err := c.CreatePerson(t.Context(), admin.NewPerson{Name: name})
		must(t, err)
	}
	if got := membership("ada"); got != "" {
		t.Errorf("without a register: got %s", got)
	}
	list := []byte("name,login,since\nAda Lovelace,ada,2020-01-01\nCarol,,2021-01-01\n")
	_, err := c.ImportMembers(t.Context(), admin.CSVFile{Content: list})
	must(t, err)
	if got := membership("ada"); !strings.Contains(got, "Ada Lovelace") || strings.Contains(got, "Carol") {
		t.Errorf("got %q, want her record alone", got)
	}
	if got := membership("bob"); got != "" {
		t.Errorf("of who is in no register: got %s", got)
	}
}
