package console

import (
	"strings"

	"github.com/dustin/go-humanize"

	"grange/internal/admin"
	"grange/internal/lib/phrase"
)

// finding returns a finding with its Text and Remedy in this language.
func (l *language) finding(f admin.Finding) admin.Finding { return f.In(l.phrases()) }

// phrases is this language for what nodes say about the cluster.
func (l *language) phrases() phrase.Language {
	return phrase.Language{Texts: l.texts, Bytes: l.size, Day: l.day, Count: func(n int64) string {
		if l.say("decimal") == "," {
			return strings.ReplaceAll(humanize.Comma(n), ",", "\u202f")
		}
		return humanize.Comma(n)
	}}
}

// Language is that of a code for phrases outside the pages, if there is a file for it.
func Language(code string) (phrase.Language, bool) {
	if code == "en" {
		return phrase.English(), true
	}
	load, ok := catalogs[code]
	if !ok {
		return phrase.Language{}, false
	}
	return (&language{Code: code, texts: load()}).phrases(), true
}
