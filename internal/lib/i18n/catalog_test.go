package i18n

import (
	"slices"
	"strings"
	"testing"
)

// argumentsOf returns the numbers of the arguments that a text uses, sorted.
func argumentsOf(text string) []string {
	var numbers []string
	for _, place := range placeholder.FindAllString(text, -1) {
		numbers = append(numbers, place[1:2])
	}
	slices.Sort(numbers)
	return numbers
}

func TestLanguagesHaveTheSameMessagesAndArguments(t *testing.T) {
	for _, domain := range []Domain{Console, Phrases} {
		english := MustLoad("en", domain)
		for _, code := range Languages() {
			catalog, withNouns := MustLoad(code, domain), MustLoad(code, Console, Phrases)
			for _, key := range english.Keys() {
				want, _ := english.Lookup(key)
				got, ok := catalog.Lookup(key)
				if !ok {
					t.Errorf("%s/%s.po has no text %q", code, domain, key)
					continue
				}
				if got.CountArg != want.CountArg || slices.Contains(got.Forms, "") {
					t.Errorf("%s, %q: got plural forms %+v, want all forms by argument %d", code, key, got, want.CountArg)
				}
				// A singular may leave its number out; the last form uses every argument.
				gotArgs, wantArgs := argumentsOf(got.Forms[len(got.Forms)-1]), argumentsOf(want.Forms[len(want.Forms)-1])
				if !slices.Equal(gotArgs, wantArgs) && key != "date" {
					t.Errorf("%s, %q: got arguments %v, want %v", code, key, gotArgs, wantArgs)
				}
				for _, n := range []any{1, 2} {
					text, complete := withNouns.Format(key, slices.Repeat([]any{n}, 9)...)
					if !complete || strings.Contains(text, "(s)") {
						t.Errorf("%s, %q: %q names an unknown noun or needs plural forms", code, key, text)
					}
				}
			}
			for _, key := range catalog.Keys() {
				if !english.Has(key) {
					t.Errorf("%s/%s.po has a text %q that English lacks", code, domain, key)
				}
			}
		}
	}
}

func TestFormatSelectsThePluralFormOfTheLanguage(t *testing.T) {
	catalogs := map[string]*Catalog{"en": MustLoad("en", Phrases), "fr": MustLoad("fr", Phrases)}
	for _, test := range []struct {
		language, key string
		args          []any
		want          string
	}{
		{"en", "phrase.days", []any{0}, "0 days"},
		{"fr", "phrase.days", []any{0}, "0 jour"},
		{"en", "phrase.days", []any{uint8(1)}, "1 day"},
		{"fr", "phrase.days", []any{"2"}, "2 jours"},
		{"en", "phrase.days", []any{Number{1, "one"}}, "one day"},
		{"en", "phrase.days", []any{int64(1<<32 + 1)}, "4294967297 days"},
		{"fr", "phrase.days", []any{"quelques"}, "quelques jours"},
		{"en", "phrase.letter.nodes", []any{1, 3, 2}, "1 of 3 nodes is up, in 2 zones"},
		{"fr", "phrase.letter.nodes", []any{2, 3, 1}, "2 machines sur 3 répondent, dans 1 zone"},
		{"en", "phrase.detail", []any{"{2}", "b"}, "{2}: b"},
	} {
		if got, complete := catalogs[test.language].Format(test.key, test.args...); got != test.want || !complete {
			t.Errorf("%s %v: got %q, %v, want %q", test.key, test.args, got, complete, test.want)
		}
	}
	if got, complete := catalogs["en"].Format("phrase.detail", "a"); got != "a: {2}" || complete {
		t.Errorf("with a missing argument: got %q, %v", got, complete)
	}
}

func TestParseRejectsWhatCannotSelectAPluralForm(t *testing.T) {
	const header = "msgid \"\"\nmsgstr \"Plural-Forms: nplurals=2; plural=(n != 1);\\n\"\n"
	for name, file := range map[string]string{
		"no rule":     "msgid \"a\"\nmsgstr \"b\"\n",
		"no argument": header + "msgid \"a\"\nmsgid_plural \"as\"\nmsgstr[0] \"b\"\nmsgstr[1] \"bs\"\n",
	} {
		if _, err := Parse([]byte(file)); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
