package lint

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"grange/internal/lib/i18n"
)

// pagesIn returns the Markdown pages directly in a directory, by file name.
func pagesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	pages := map[string]string{}
	for name, text := range markdownPages(t) {
		if path.Dir(name) == dir {
			pages[path.Base(name)] = text
		}
	}
	if len(pages) == 0 {
		t.Fatalf("%s has no pages", dir)
	}
	return pages
}

// blockStart matches the beginning of a heading, a list item or a table row.
var blockStart = regexp.MustCompile(`(?m)^(#+|-|\d+\.|\|) `)

// A translation that lacks a page, a section, a step or a table row has fallen behind.
func TestTheMemberGuideIsTheSameInFrench(t *testing.T) {
	english, french := pagesIn(t, "docs/members"), pagesIn(t, "docs/members/fr")
	got, want := slices.Sorted(maps.Keys(french)), slices.Sorted(maps.Keys(english))
	if !slices.Equal(got, want) {
		t.Fatalf("docs/members/fr has the pages %q, want %q", got, want)
	}
	for name := range english {
		got, want := blockStart.FindAllString(french[name], -1), blockStart.FindAllString(english[name], -1)
		if !slices.Equal(got, want) {
			t.Errorf("docs/members/fr/%s has the outline\n%q, want that of the English page:\n%q", name, got, want)
		}
	}
}

// In the guides, bold text is a label that readers look for on their screen.
func TestTheGuidesUseTheLabelsOfTheConsole(t *testing.T) {
	bold := regexp.MustCompile(`\*\*([^*]+)\*\*`)
	normalize := func(label string) string {
		return strings.Join(strings.Fields(strings.ReplaceAll(label, "’", "'")), " ")
	}
	for dir, language := range map[string]string{"docs/members": "en", "docs/officers": "en", "docs/members/fr": "fr"} {
		catalog := i18n.MustLoad(language, i18n.Console)
		labels := map[string]bool{}
		for _, key := range catalog.Keys() {
			labels[normalize(catalog.Text(key))] = true
		}
		for name, text := range pagesIn(t, dir) {
			for _, m := range bold.FindAllStringSubmatch(text, -1) {
				if label := normalize(m[1]); !labels[label] {
					t.Errorf("%s/%s: the console has no label %q", dir, name, label)
				}
			}
		}
	}
}
