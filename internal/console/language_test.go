package console

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"grange/internal/association"
	"grange/internal/association/books"
	"grange/internal/calendar/contacttable"
	"grange/internal/console/shell"
	"grange/internal/files"
	"grange/internal/identity/people"
	"grange/internal/lib/i18n"
	"grange/internal/lib/phrase"
	"grange/internal/lib/table"
	"grange/internal/mail/lists/importer"
)

// constants are those of a type in a package beside this one.
func constants(t *testing.T, dir, typeName string) (values []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok {
				return true
			}
			if kind, ok := spec.Type.(*ast.Ident); ok && kind.Name == typeName && len(spec.Values) == 1 {
				if value, ok := spec.Values[0].(*ast.BasicLit); ok {
					text, _ := strconv.Unquote(value.Value)
					values = append(values, text)
				}
			}
			return true
		})
	}
	if len(values) == 0 {
		t.Fatalf("%s has no constants of the type %s", dir, typeName)
	}
	return values
}

// Texts whose keys are put together are those of every refusal, every line of the journal, and so on. All others stand
// in a template or in the code, as they are.
func TestEveryTextIsUsedAndEveryUseHasOne(t *testing.T) {
	listActions := constants(t, "../mail/lists", "auditAction")
	wanted := map[string]bool{}
	for prefix, values := range map[string][]string{
		"phrase.refused.": constants(t, "../identity/people", "Code"),
		"did.":            append(constants(t, "../identity/audit", "Action"), listActions...),
		"purpose.":        constants(t, "../identity/people", "Purpose"), "field.": constants(t, "shell", "SettingField"),
		"role.": constants(t, "../mail/mailbox", "Role"), "rule.": constants(t, "../mail/mailbox/filter", "Field"),
		"import.":       constants(t, "../mail/mailbox/migrate", "State"),
		"mail.skipped.": constants(t, "../mail/mailbox/migrate", "SkipReason"),
		"office.":       constants(t, "../association", "Office"), "status.": constants(t, "../association", "Status"),
		"effect.":     constants(t, "../association", "Effect"),
		"statuses.":   constants(t, "../association", "Status"),
		"booking.as.": constants(t, "association", "bookingKind"), "export.": constants(t, "../association/books", "Format"),
		"assembly.is.":         constants(t, "../association/vote", "Stage"),
		"grant.":               append(constants(t, "../identity/people", "GrantKind"), string(files.GrantShare)),
		"holding.":             constants(t, "../identity/userdata", "HoldingType"),
		"access.":              {"none", "read", "write", "members.none", "members.read", "members.write"},
		"change.":              {"added", "updated", "deleted", "restored"},
		"rewind.":              {"updated", "deleted", "moved", "restored", "moved-out", "not-kept"},
		"sharing.mail.":        {"read", "write"},
		"allow.":               constants(t, "../mail/mta", "AllowKind"),
		"phrase.site.refused.": constants(t, "../web/site", "Code"),
		"state.":               {string(people.Suspended), string(people.Leaving), string(people.Erased)},
	} {
		for _, value := range values {
			wanted[prefix+value] = true
		}
	}
	for _, schema := range []*table.Schema{
		association.RegisterSchema, books.StatementSchema, contacttable.Schema(), importer.TableSchema(),
	} {
		for _, field := range schema.Fields {
			wanted["column."+field.Name] = true
			for _, meaning := range cmp.Or(field.Vocabulary, &table.Vocabulary{}).Meanings {
				wanted["meaning."+meaning] = true
			}
		}
	}
	for _, r := range people.Recipes {
		wanted["where."+r.ID] = true
	}
	catalog, texts := i18n.MustLoad("en", i18n.Console, i18n.Phrases), map[string]string{}
	for _, key := range catalog.Keys() {
		texts[key] = catalog.Text(key)
	}
	for _, key := range operatorTexts(t, texts) {
		wanted[key] = true
	}
	code := sources(t)
	use := regexp.MustCompile(`\bt "([^"]+)"|(?:FormError|[sS]ay)\("([^"]+)"[,)]`)
	for _, m := range use.FindAllStringSubmatch(code, -1) {
		wanted[m[1]+m[2]] = true
	}
	page := regexp.MustCompile(`\{\{define "([a-z-]+)"\}\}(?:<h1|<section|\{\{template "list-head")`)
	for _, m := range page.FindAllStringSubmatch(code, -1) {
		wanted[m[1]+".title"] = true
	}
	for _, m := range regexp.MustCompile(`\.Done\("([^"]+)"`).FindAllStringSubmatch(code, -1) {
		wanted["done."+m[1]] = true
	}
	// Labels of the navigation, and the titles of pages that begin in another way.
	for _, m := range regexp.MustCompile(`"(nav\.[a-z]+)"|Label: +"([a-z-]+\.[a-z.-]+)"`).FindAllStringSubmatch(code, -1) {
		wanted[m[1]+m[2]] = true
	}
	for _, m := range regexp.MustCompile(`\{\{define "([a-z-]+)"`).FindAllStringSubmatch(code, -1) {
		if _, ok := texts[m[1]+".title"]; ok {
			wanted[m[1]+".title"] = true
		}
	}
	wanted["language"] = true
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		if _, ok := texts[key]; !ok {
			t.Errorf("there is no text %q", key)
		}
	}
	for _, key := range catalog.Keys() {
		// Phrases have a test of their own, except those whose keys end in the code of a refusal.
		elsewhere := strings.HasPrefix(key, phrase.Prefix) || strings.HasPrefix(key, i18n.CountPrefix)
		if !wanted[key] && (!elsewhere || regexp.MustCompile(`refused\.[A-Z]`).MatchString(key)) {
			t.Errorf("nothing uses the text %q", key)
		}
	}
}

// sources are the code and the templates of the shell and the applications.
func sources(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, pattern := range []string{"*/*.go", "*/*/*.go", "*/pages/*.html", "*/*/pages/*.html"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range files {
			raw, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(path, "_test.go") {
				all.Write(raw)
			}
		}
	}
	return all.String()
}

func TestBrowsersAreCalledAsPeopleCallThem(t *testing.T) {
	l := shell.LoadLanguages("").Find("en")
	for agent, want := range map[string]string{
		"Mozilla/5.0 (X11; Linux x86_64; rv:146.0) Gecko/20100101 Firefox/146.0": "Firefox on Linux",
		"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36 " +
			"Edg/143.0.0.0": "Edge on Windows",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_7 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/26.0 " +
			"Mobile/15E148 Safari/604.1": "Safari on iPhone",
		"curl/8": "unknown on unknown",
	} {
		if got := l.Device(agent); got != want {
			t.Errorf("%s: %q, want %q", agent, got, want)
		}
	}
}
