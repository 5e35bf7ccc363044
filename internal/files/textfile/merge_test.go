package textfile

import (
	"strings"
	"testing"
)

func TestMerge(t *testing.T) {
	const base, conflict = "one||two||three", "conflict"
	for name, c := range map[string]struct{ ours, theirs, want string }{
		"different paragraphs":     {"1||two||three", "one||two||3", "1||two||3"},
		"an insertion, a deletion": {"zero||one||two||three", "one||two", "zero||one||two"},
		"the same edit":            {"one||2||three|", "one||2||three", "one||2||three|"},
		"the same line":            {"one||2||three", "one||II||three", conflict},
		"an edit and its deletion": {"one||2||three", "one||three", conflict},
		"both append":              {base + "|a", base + "|b", conflict},
	} {
		lines := strings.NewReplacer("|", "\n").Replace
		got, ok := Merge(lines(base), lines(c.ours), lines(c.theirs))
		if !ok {
			got = conflict
		}
		if got != lines(c.want) {
			t.Errorf("%s: got %q, want %q", name, got, lines(c.want))
		}
	}
}

func FuzzMergeWithAnUnchangedSide(f *testing.F) {
	f.Add("a\nb\n", "b\nc")
	f.Add("", "\n")
	f.Fuzz(func(t *testing.T, base, edited string) {
		for _, other := range []string{base, edited} {
			if got, ok := Merge(base, edited, other); got != edited || !ok {
				t.Errorf("got %q, %t", got, ok)
			}
		}
	})
}
