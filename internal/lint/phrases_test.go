package lint

import (
	"go/ast"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"grange/internal/lib/i18n"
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
	{regexp.MustCompile(`^phrase\.NewError$`), 1, -1},
	{regexp.MustCompile(`\.Extend$`), 0, 1},
	{regexp.MustCompile(`^v\.of$`), 2, 1},
}

// refusalCode matches the keys that are built from a code. The tests of the console check those.
var refusalCode = regexp.MustCompile(`refused\.[A-Z]`)

// The tests of i18n hold that other languages have all texts that English has.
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
				message, _ := texts.Lookup(phrase.Prefix + key)
				allUsed := values == 0 || message.CountArg == values ||
					strings.Contains(strings.Join(message.Forms, " "), "{"+strconv.Itoa(values))
				if key != "" && (!said || !allUsed) {
					t.Errorf("%s: en/phrases.po has no text %q with %d values", f.path, key, values)
				}
			}
			return true
		})
	}
	for _, key := range texts.Keys() {
		if !literals[key] && !strings.HasPrefix(key, i18n.CountPrefix) && !refusalCode.MatchString(key) {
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
