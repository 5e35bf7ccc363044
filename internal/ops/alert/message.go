package alert

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/phrase"
)

const (
	letterKind = "letter"
	week       = 7 * 24 * time.Hour
	// letterAfter is when in the week the letter is due: Monday at 8:00 UTC.
	letterAfter = 8 * time.Hour
	titleMax    = 120    // bytes
	textMax     = 30_000 // bytes; an event of Matrix has 64 KiB
)

// The types of messages.
const (
	typeTrouble = "trouble"
	typeOver    = "over"
	typeLetter  = "letter"
	typeTest    = "test"
	typeProbe   = "probe" // only connects: the target gets nothing
)

// message is what a target is told. A webhook gets it as it is.
type message struct {
	Version  int       `json:"version"`
	ID       string    `json:"id"` // the same when it is sent again
	Type     string    `json:"type"`
	Time     time.Time `json:"time"`
	Critical bool      `json:"critical"`
	Title    string    `json:"title"`
	Text     string    `json:"text"`
	Troubles []Finding `json:"troubles,omitempty"`
}

// writer writes the messages of one target.
type writer struct {
	language phrase.Language
	cloud    string
	target   string // its id
	now      time.Time
}

func (a *Alerts) writerFor(t *Target) writer {
	l, ok := a.o.Language(t.Language)
	if !ok {
		l = phrase.English()
	}
	return writer{l, a.o.Name, t.ID, a.o.Now().UTC()}
}

func (w writer) say(p phrase.Phrase) string { return w.language.SentenceOr(&p, p.String()) }

func (w writer) translate(f Finding) Finding {
	f.Text, f.Remedy = w.language.SentenceOr(f.TextPhrase, f.Text), w.language.SentenceOr(f.RemedyPhrase, f.Remedy)
	f.TextPhrase, f.RemedyPhrase = nil, nil
	return f
}

// paragraph is a trouble with its remedy, or with how long it lasted.
func (w writer) paragraph(e Entry) string {
	switch f := w.translate(e.Finding); {
	case e.Stage == Over:
		return w.say(phrase.New("alert.was", e.Ended.Sub(e.Began), f.Text))
	case f.Remedy != "":
		return f.Text + "\n" + w.say(phrase.New("alert.to-do", f.Remedy))
	default:
		return f.Text
	}
}

func (w writer) message(kind string, title phrase.Phrase, paragraphs ...string) message {
	line := strings.Join(strings.Fields("["+w.cloud+"] "+strings.TrimSuffix(w.say(title), ".")), " ")
	return message{
		Version: version, Type: kind, Time: w.now.Truncate(time.Second), Title: shorten(line, titleMax),
		Text: shorten(strings.Join(paragraphs, "\n\n"), textMax),
	}
}

// troubles tells of some that are all open, or all over. The title is that of the worst.
func (w writer) troubles(entries []Entry) message {
	var paragraphs, stages []string
	var findings []Finding
	for _, e := range entries {
		paragraphs, findings = append(paragraphs, w.paragraph(e)), append(findings, w.translate(e.Finding))
		stages = append(stages, fmt.Sprint(e.Finding.key(), e.Began.UnixMilli(), e.Stage))
	}
	worst := findings[max(0, slices.IndexFunc(findings, func(f Finding) bool { return f.Critical }))]
	kind, title := typeTrouble, phrase.New("alert.trouble", worst.Text)
	if entries[0].Stage == Over {
		kind, title = typeOver, phrase.New("alert.over", worst.Text)
	} else if worst.Critical {
		title = phrase.New("alert.critical", worst.Text)
	}
	m := w.message(kind, title, paragraphs...)
	m.ID, m.Critical, m.Troubles = digest(append(stages, w.target)...), kind == typeTrouble && worst.Critical, findings
	return m
}

// letterEntry is the entry for the letter of the present week. Go's zero time is a Monday.
func letterEntry(now time.Time) Entry {
	monday := now.UTC().Add(-letterAfter).Truncate(week).Add(letterAfter)
	return Entry{
		Finding: Finding{Kind: letterKind, Subject: monday.Format(time.DateOnly)},
		Round:   1, Stage: Over, Began: monday, Ended: monday,
	}
}

// letter tells how things are, and what came and went in the last seven days.
func (w writer) letter(r Report, troubles []Entry) message {
	paragraphs := []string{w.say(phrase.New("letter.well"))}
	for _, f := range slices.Concat(r.Urgent, r.Slow, r.Warnings) {
		paragraphs[0] = w.say(phrase.New("letter.unwell"))
		paragraphs = append(paragraphs, w.paragraph(Entry{Finding: f}))
	}
	var facts, past []string
	for _, p := range r.Facts {
		facts = append(facts, w.say(p))
	}
	for _, e := range troubles {
		if e.Stage == Over && w.now.Sub(e.Ended) < week {
			past = append(past, "- "+w.say(phrase.New("letter.day", e.Began, e.Ended.Sub(e.Began), w.translate(e.Finding).Text)))
		}
	}
	paragraphs = append(paragraphs, strings.Join(facts, "\n"))
	if len(past) > 0 {
		paragraphs = append(paragraphs, w.say(phrase.New("letter.past", len(past)))+"\n"+strings.Join(past, "\n"))
	}
	m := w.message(typeLetter, phrase.New("letter.title"), append(paragraphs, w.say(phrase.New("letter.end")))...)
	m.ID = digest(letterEntry(w.now).Finding.key(), w.target)
	return m
}

func (w writer) test() message {
	return w.message(typeTest, phrase.New("alert.test"), w.say(phrase.New("alert.test.text")))
}

// shorten cuts a text to so many bytes at most.
func shorten(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	return strings.ToValidUTF8(text[:bytes-len("…")], "") + "…"
}
