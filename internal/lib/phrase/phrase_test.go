package phrase

import (
	"encoding/json"
	"testing"
	"time"

	"grange/internal/lib/i18n"
)

func TestAPhraseIsSaidTheSameAfterItsJourney(t *testing.T) {
	catalog, err := i18n.Parse([]byte(`msgid ""
msgstr "Plural-Forms: nplurals=2; plural=(n != 1);\n"

msgid "phrase.x"
msgid_plural "{1}"
msgstr[0] "{1} copy, {2}"
msgstr[1] "{1} copies, {2}"

msgid "phrase.hours"
msgstr "{1} hours"

#~ msgid "phrase.x"
#~ msgstr "no"
`))
	if err != nil {
		t.Fatal(err)
	}
	l := English()
	l.Texts = catalog
	for want, p := range map[string]Phrase{
		"1 copy, 2.0 KiB":         New("x", 1, Bytes(2048)),
		"0 copies, 0 B":           New("x", 0, Bytes(-1)),
		"12,000 copies, 3 hours":  New("x", int64(12000), 200*time.Minute),
		"2 copies, 4 March 2027":  New("x", 2, time.Date(2027, 3, 4, 0, 0, 0, 0, time.UTC)),
		"{2} copies, 1 copy, {1}": New("x", "{2}", New("x", 1, "{1}")),
	} {
		raw, _ := json.Marshal(p)
		var arrived Phrase
		if err := json.Unmarshal(raw, &arrived); err != nil {
			t.Fatal(err)
		}
		if got, ok := l.Say(arrived); !ok || got != want {
			t.Errorf("got %q, %v, want %q", got, ok, want)
		}
	}
}

func TestWhatHasNoTextOrLacksAValueIsNotSaid(t *testing.T) {
	for _, p := range []Phrase{New("newer"), New("days"), New("detail", New("newer"), New("instant"))} {
		if got, ok := English().Say(p); ok {
			t.Errorf("%+v was said: %q", p, got)
		}
	}
}

func TestASentenceHasACapitalAndOneFullStop(t *testing.T) {
	for clause, want := range map[string]string{"": "", "écrire": "Écrire.", "3 left.": "3 left."} {
		if got := Sentence(clause); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
