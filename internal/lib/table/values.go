package table

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"grange/internal/lib/phrase"
)

// maxValues is how many distinct texts the fields with a vocabulary and the subheadings can have together.
const maxValues = 100

// Value is a distinct text in a field with a vocabulary, or a subheading, with its meaning.
type Value struct {
	// Field is "" for a subheading.
	Field string
	// Example has the text, and the first record that has it.
	Example
	Records int
	// Meaning is one of Meanings, or "" if the user has to choose.
	Meaning  string
	Meanings []string

	guessed string
}

type valueKey struct{ field, text string }

// normalizeValue keeps a text that has no letters or digits, such as "+".
func normalizeValue(text string) string {
	text = excerpt(text)
	return cmp.Or(Normalize(text), text)
}

// settleValues lists the values and gives them their meanings. A later map of chosen overrides an earlier one.
func (t *Table) settleValues(chosen ...map[string]string) {
	meanings := map[string]string{}
	for _, values := range chosen {
		for text, meaning := range values {
			meanings[normalizeValue(text)] = meaning
		}
	}
	t.valueIndex = map[valueKey]int{}
	for _, r := range t.Records {
		ok := t.countValue("", t.Schema.Sections, Example{r.Line, r.Section}, meanings)
		for _, f := range t.Schema.Fields {
			if f.Vocabulary != nil {
				ok = ok && t.countValue(f.Name, f.Vocabulary, Example{r.Line, r.Get(f.Name)}, meanings)
			}
		}
		if !ok {
			t.ask(r.Line, phrase.New("table.many-values", maxValues), "")
			return
		}
	}
	for _, v := range t.Values {
		flag := fmt.Sprintf("--value %q", v.Text+"="+strings.Join(v.Meanings, "|"))
		switch {
		case v.Meaning == "" && v.Field == "":
			t.ask(v.Line, phrase.New("table.section", v.Text), flag)
		case v.Meaning == "":
			t.ask(v.Line, phrase.New("table.value", v.Text, t.Column(v.Field).Label()), flag)
		}
	}
}

// countValue returns false if there are too many values.
func (t *Table) countValue(field string, vocabulary *Vocabulary, cell Example, meanings map[string]string) bool {
	if vocabulary == nil || cell.Text == "" {
		return true
	}
	key := valueKey{field, normalizeValue(cell.Text)}
	if i, ok := t.valueIndex[key]; ok {
		t.Values[i].Records++
		return true
	}
	if len(t.Values) == maxValues {
		return false
	}
	v := Value{Field: field, Example: Example{cell.Line, excerpt(cell.Text)}, Records: 1, Meanings: vocabulary.Meanings}
	v.guessed = key.text
	if !slices.Contains(v.Meanings, key.text) {
		v.guessed = vocabulary.Guess(key.text)
	}
	v.Meaning = v.guessed
	if slices.Contains(v.Meanings, meanings[key.text]) {
		v.Meaning = meanings[key.text]
	}
	t.valueIndex[key] = len(t.Values)
	t.Values = append(t.Values, v)
	return true
}

func (t *Table) meaning(field, text string) string {
	if text == "" {
		return ""
	}
	if i, ok := t.valueIndex[valueKey{field, normalizeValue(text)}]; ok {
		return t.Values[i].Meaning
	}
	return ""
}
