// Package phrase keeps a sentence as a key and values, so that one node can make it and another one can say it in the
// language of its reader. Findings and alerts are made of phrases.
//
// The texts are in the domain "phrases" of package i18n. Phrases travel between nodes of different versions and are
// stored: a key keeps the number and the meaning of its values for ever.
package phrase

import (
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"grange/internal/lib/i18n"
)

// Prefix stands before the key of a phrase in the file of a language.
const Prefix = "phrase."

// Phrase is a sentence, or a part of one, in no language yet.
type Phrase struct {
	Key    string  `json:"key"`
	Values []Value `json:"values,omitempty"`
}

// Value fills one place of a text. At most one field is set.
type Value struct {
	Text   string     `json:"text,omitempty"` // the same in all languages: a name, a path, an error
	Count  *int64     `json:"count,omitempty"`
	Bytes  *int64     `json:"bytes,omitempty"`
	Day    *time.Time `json:"day,omitempty"`
	Phrase *Phrase    `json:"phrase,omitempty"`
}

// Bytes is a size as a value.
func Bytes(n int64) Value { return Value{Bytes: new(max(n, 0))} }

// New makes a phrase. An int or an int64 is a count, a time is its day, and a duration has the one unit that matters.
// What is neither of these, nor a Value or a Phrase, is printed.
func New(key string, values ...any) Phrase {
	p := Phrase{Key: key, Values: make([]Value, len(values))}
	for i, v := range values {
		switch v := v.(type) {
		case Value:
			p.Values[i] = v
		case Phrase:
			p.Values[i].Phrase = &v
		case int:
			p.Values[i].Count = new(int64(v))
		case int64:
			p.Values[i].Count = &v
		case time.Time:
			p.Values[i].Day = &v
		case time.Duration:
			p.Values[i].Phrase = new(Span(v))
		default:
			p.Values[i].Text = fmt.Sprint(v)
		}
	}
	return p
}

// Span is a duration, with the one unit that matters.
func Span(d time.Duration) Phrase {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return New("days", int64(d/day))
	case d >= 2*time.Hour:
		return New("hours", int64(d/time.Hour))
	case d >= 2*time.Minute:
		return New("minutes", int64(d/time.Minute))
	case d >= time.Second:
		return New("seconds", int64(d/time.Second))
	}
	return New("instant")
}

// String is the phrase in English, or its key if it has no text.
func (p Phrase) String() string {
	if text, ok := English().Say(p); ok {
		return text
	}
	return p.Key
}

// Replace returns a copy in which each plain text has gone through a function. Nil stays nil.
func (p *Phrase) Replace(with func(string) string) *Phrase {
	if p == nil {
		return nil
	}
	out := &Phrase{Key: p.Key}
	for _, v := range p.Values {
		v.Text, v.Phrase = with(v.Text), v.Phrase.Replace(with)
		out.Values = append(out.Values, v)
	}
	return out
}

// Language is all that is needed to say phrases.
type Language struct {
	Texts *i18n.Catalog // by Prefix and key
	Count func(int64) string
	Bytes func(int64) string
	Day   func(time.Time) string
}

// English is the language of the command line, the admin API and the logs.
var English = sync.OnceValue(func() Language {
	return Language{
		Texts: i18n.MustLoad("en", i18n.Phrases), Count: humanize.Comma,
		Bytes: func(n int64) string { return humanize.IBytes(uint64(n)) },
		Day:   func(t time.Time) string { return t.Format("2 January 2006") },
	}
})

// Say puts a phrase into words. It fails if a text or a value is missing, as with a phrase of a newer program.
func (l Language) Say(p Phrase) (text string, ok bool) {
	args := make([]any, len(p.Values))
	valuesKnown := true
	for i, v := range p.Values {
		switch {
		case v.Count != nil:
			args[i] = i18n.Number{Value: *v.Count, Text: l.Count(*v.Count)}
		case v.Bytes != nil:
			args[i] = l.Bytes(*v.Bytes)
		case v.Day != nil:
			args[i] = l.Day(*v.Day)
		case v.Phrase != nil:
			inner, known := l.Say(*v.Phrase)
			args[i] = inner
			valuesKnown = valuesKnown && known
		default:
			args[i] = v.Text
		}
	}
	text, ok = l.Texts.Format(Prefix+p.Key, args...)
	return text, ok && valuesKnown
}

// Sentence gives a clause its capital and its full stop.
func Sentence(clause string) string {
	if clause == "" {
		return ""
	}
	first, size := utf8.DecodeRuneInString(clause)
	return string(unicode.ToUpper(first)) + strings.TrimSuffix(clause[size:], ".") + "."
}

// SentenceOr says a phrase as a sentence, or returns the fallback if there is no phrase or it cannot be said.
func (l Language) SentenceOr(p *Phrase, fallback string) string {
	if p != nil {
		if text, ok := l.Say(*p); ok {
			return Sentence(text)
		}
	}
	return fallback
}
