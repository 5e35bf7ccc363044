package lint

import (
	"go/ast"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"grange/internal/lib/phrase"
)

// phraseMakers are the functions that take the key of a phrase: which argument it is, and how many values they add to
// those that follow it.
var phraseMakers = []struct {
	name       *regexp.Regexp
	key, added int
}{
	{regexp.MustCompile(`^phrase\.New$|\.Advise$`), 0, 0},
	{regexp.MustCompile(`^(admin\.|health\.)?Found$`), 1, 0},
	{regexp.MustCompile(`\.Extend$`), 0, 1},
	{regexp.MustCompile(`^v\.of$`), 2, 1},
}

// The tests of the console hold that other languages have all texts that English has.
func TestEveryPhraseHasItsTextAndEveryTextIsUsed(t *testing.T) {
	texts, literals := phrase.English().Texts, map[string]bool{}
	for _, f := range goFiles(t) {
		if f.isTest() {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			literals[phrase.Prefix+stringIn(n)] = true
			call, ok := n.(*ast.CallExpr)
			for _, m := range phraseMakers {
				if !ok || len(call.Args) <= m.key || !m.name.MatchString(types.ExprString(call.Fun)) {
					continue
				}
				key, values := stringIn(call.Args[m.key]), len(call.Args)-m.key-1+m.added
				_, said := phrase.English().Say(phrase.New(key, make([]any, values)...))
				allUsed := values == 0 || strings.Contains(texts[phrase.Prefix+key], "{"+strconv.Itoa(values))
				if key != "" && (!said || !allUsed) {
					t.Errorf("%s: internal/lib/phrase/en.txt has no text %q with %d values", f.path, key, values)
				}
			}
			return true
		})
	}
	for key := range texts {
		if !literals[key] {
			t.Errorf("nothing uses the text %q", key)
		}
	}
}

// stringIn is the value of a string literal; "" for anything else.
func stringIn(n ast.Node) (value string) {
	if literal, ok := n.(*ast.BasicLit); ok {
		value, _ = strconv.Unquote(literal.Value)
	}
	return value
}
