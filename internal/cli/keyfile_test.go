package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/lib/seal"
)

func runKeyFile(t *testing.T, terminal bool, input string, args ...string) (string, int) {
	t.Helper()
	var out bytes.Buffer
	a := &app{out: &out, err: &out, in: strings.NewReader(input), terminal: terminal, uid: 1}
	code := a.main(t.Context(), append([]string{"keyfile"}, args...))
	return out.String(), code
}

func TestAKeyFileComesBackFromPaper(t *testing.T) {
	ring := seal.NewRing(seal.NewKey(), seal.NewKey())
	file := writeTestFile(t, string(ring.FileText()))
	sheet, _ := runKeyFile(t, false, "", "paper", file)
	first, second := strings.Join(ring.Paper()[0], "\n")+"\n", strings.Join(ring.Paper()[1], "\n")+"\n"
	typo := "1: 0000-0000-0000-0000\n"
	for name, c := range map[string]struct {
		terminal       bool
		input, refusal string
	}{
		"the sheet":             {input: sheet},
		"from Windows":          {input: "\ufeff" + strings.ReplaceAll(sheet, "\n", "\r\n")},
		"without the last LF":   {input: strings.TrimSpace(sheet)},
		"typed, with a typo":    {terminal: true, input: typo + first + second + "\n"},
		"a typo in a file":      {input: first + typo, refusal: "key 2: line 1 has a typing error"},
		"cut short":             {input: first + second[:23], refusal: "1 of 5 lines"},
		"nothing":               {refusal: "0 of 5 lines"},
		"typed, and given up":   {terminal: true, input: typo, refusal: "0 of 5 lines"},
		"the key file, in fact": {input: string(ring.FileText()), refusal: "line 1"},
	} {
		restored := filepath.Join(t.TempDir(), "keys", "file")
		out, code := runKeyFile(t, c.terminal, c.input, "restore", restored)
		got, err := os.ReadFile(restored)
		if c.refusal == "" && (code != 0 || !bytes.Equal(got, ring.FileText())) ||
			c.refusal != "" && (code == 0 || err == nil || !strings.Contains(out, c.refusal)) {
			t.Errorf("%s: exit code %d, %v: %s", name, code, err, out)
		}
	}
	if out, code := runKeyFile(t, false, first, "restore", file); code == 0 || !strings.Contains(out, "not overwritten") {
		t.Errorf("over a file: %s", out)
	}
	if out, code := runKeyFile(t, false, first, "check", file); code == 0 || isOnPaper(file, ring) {
		t.Errorf("a paper with one of two keys: %s", out)
	}
	if out, code := runKeyFile(t, false, sheet, "check", file); code != 0 || !isOnPaper(file, ring) {
		t.Errorf("the whole paper: %s", out)
	}
}
