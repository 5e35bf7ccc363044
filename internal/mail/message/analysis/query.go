package analysis

import (
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"grange/internal/lib/phrase"
	"grange/internal/lib/words"
)

// Limits of a query. A longer one is refused.
const (
	MaxQueryBytes = 2000
	MaxTerms      = 32
	MaxQueryWords = 128
)

// Term is a word or a phrase to look for.
type Term struct {
	// Fields are where it may be.
	Fields Fields
	// Words are folded, and must follow each other in the text. A term without words matches nothing.
	Words []string
	// Prefix lets the last word match all words that begin with it.
	Prefix bool
	// Excluded asks for the messages that do not have the term.
	Excluded bool
}

// Query is what somebody typed into a search box. All of its conditions must hold.
type Query struct {
	Terms []Term
	// HasAttachment, Unread and Starred are nil if the query does not ask.
	HasAttachment, Unread, Starred *bool
	// After is the first moment that matches, and Before the first that does not. The zero time sets no bound.
	After, Before time.Time
}

// InPeriod reports whether a time lies within the query's dates.
func (q *Query) InPeriod(t time.Time) bool {
	return (q.After.IsZero() || !t.Before(q.After)) && (q.Before.IsZero() || t.Before(q.Before))
}

// ParseQuery reads a query:
//
//	réun                    words that begin so, in any field; a single letter only with a star: r*
//	"réunion du jeudi"      exactly these words, in this order
//	-word                   messages without it
//	from: to: cc: bcc: subject: body: filename:    before a word or a phrase
//	has:attachment  is:unread  is:read  is:starred
//	after:2026-03-01  before:2026-04               from, and before, the start of a day, month or year in zone
//
// The French de:, à:, objet:, après: and avant: work too. Any other word with a colon is plain text. Each error is a
// *phrase.Error that tells the user what is wrong.
func ParseQuery(text string, zone *time.Location) (Query, error) {
	p := queryParser{rest: text, zone: zone, fields: AllFields}
	return p.parse()
}

// ParseTerms reads words and phrases for the given fields, without operators (RFC 8621, 4.4.1). Its errors are those of
// ParseQuery.
func ParseTerms(text string, fields Fields) ([]Term, error) {
	p := queryParser{rest: text, fields: fields}
	q, err := p.parse()
	return q.Terms, err
}

type queryParser struct {
	rest   string
	zone   *time.Location // nil: operators are plain text
	fields Fields
	query  Query
}

func invalidQuery(text phrase.Phrase) error { return &phrase.Error{Kind: phrase.Invalid, Phrase: text} }

func (p *queryParser) parse() (Query, error) {
	if len(p.rest) > MaxQueryBytes {
		return Query{}, invalidQuery(phrase.New("search.too-long"))
	}
	p.rest = strings.ToValidUTF8(p.rest, " ")
	for p.skipSpace() {
		if err := p.condition(); err != nil {
			return Query{}, err
		}
	}
	// Punctuation among words is ignored. By itself it finds nothing, rather than everything.
	q, count := p.query, 0
	for _, t := range q.Terms {
		count += len(t.Words)
	}
	if count > 0 {
		q.Terms = slices.DeleteFunc(q.Terms, func(t Term) bool { return len(t.Words) == 0 })
	}
	if len(q.Terms) > MaxTerms || count > MaxQueryWords {
		return Query{}, invalidQuery(phrase.New("search.too-long"))
	}
	return q, nil
}

// skipSpace reports whether anything is left.
func (p *queryParser) skipSpace() bool {
	p.rest = strings.TrimLeftFunc(p.rest, unicode.IsSpace)
	return p.rest != ""
}

var fieldOperators = map[string]Fields{
	"from": From, "de": From, "to": Recipients, "a": Recipients, "cc": Cc, "bcc": Bcc, "subject": Subject,
	"objet": Subject, "body": ContentFields, "filename": FileName,
}

var otherOperators = []string{"has", "is", "before", "avant", "after", "apres"}

func (p *queryParser) condition() error {
	excluded := p.takeMinus()
	operator := p.takeOperator()
	value, quoted := p.takeValue()
	switch operator {
	case "has", "is":
		return p.setFlag(operator, value, !excluded)
	case "before", "avant":
		return p.setDate(value, !excluded)
	case "after", "apres":
		return p.setDate(value, excluded)
	}
	t := Term{Fields: p.fields, Excluded: excluded}
	if operator != "" {
		t.Fields = fieldOperators[operator]
	}
	if !quoted {
		value = cutElision(value)
	}
	for w := range words.Split(value) {
		t.Words = append(t.Words, string(w.Folded))
	}
	if len(t.Words) > 0 && !quoted {
		last := t.Words[len(t.Words)-1]
		t.Prefix = !words.IsUnspaced([]byte(last)) && (utf8.RuneCountInString(last) > 1 || strings.HasSuffix(value, "*"))
	}
	p.query.Terms = append(p.query.Terms, t)
	return nil
}

// cutElision removes a French article or pronoun such as "l'", so that "l'école" also finds "une école".
func cutElision(value string) string {
	before, after, found := strings.Cut(words.Fold(value), "'")
	if found && len(after) > 1 && slices.Contains([]string{"c", "d", "j", "l", "m", "n", "qu", "s", "t"}, before) {
		return after
	}
	return value
}

// takeMinus leaves the sign of a number alone.
func (p *queryParser) takeMinus() bool {
	rest, found := strings.CutPrefix(p.rest, "-")
	next, _ := utf8.DecodeRuneInString(rest)
	if p.zone == nil || !found || !unicode.IsLetter(next) && closingQuotes(next) == "" {
		return false
	}
	p.rest = rest
	return true
}

func (p *queryParser) takeOperator() string {
	name, rest, found := strings.Cut(p.rest, ":")
	if p.zone == nil || !found || len(name) > len("filename") {
		return ""
	}
	name = words.Fold(name)
	if fieldOperators[name] == 0 && !slices.Contains(otherOperators, name) {
		return ""
	}
	p.rest = rest
	p.skipSpace()
	return name
}

// closingQuotes are the characters that end a phrase which r opens; "" if r opens none.
func closingQuotes(r rune) string {
	switch r {
	case '"', '“', '”', '„':
		return `"“”`
	case '«':
		return "»"
	case '\'':
		return "'"
	}
	return ""
}

// takeValue reads a phrase in quotes, or else all up to the next space. A quote that is never closed is punctuation.
func (p *queryParser) takeValue() (value string, quoted bool) {
	first, size := utf8.DecodeRuneInString(p.rest)
	if closing := closingQuotes(first); closing != "" {
		inner, escaped := p.rest[size:], false
		for i, r := range inner {
			after := inner[i+utf8.RuneLen(r):]
			next, _ := utf8.DecodeRuneInString(after)
			isApostrophe := r == '\'' && unicode.IsLetter(next)
			if !escaped && !isApostrophe && strings.ContainsRune(closing, r) {
				p.rest = after
				return inner[:i], true
			}
			escaped = !escaped && r == '\\'
		}
	}
	end := strings.IndexFunc(p.rest, unicode.IsSpace)
	if end < 0 {
		end = len(p.rest)
	}
	value, p.rest = p.rest[:end], p.rest[end:]
	return value, false
}

func (p *queryParser) setFlag(operator, value string, wanted bool) error {
	switch operator + ":" + words.Fold(value) {
	case "has:attachment", "has:attachments":
		p.query.HasAttachment = &wanted
	case "is:unread":
		p.query.Unread = &wanted
	case "is:read":
		p.query.Unread = new(!wanted)
	case "is:starred", "is:flagged":
		p.query.Starred = &wanted
	default:
		return invalidQuery(phrase.New("search.unknown-filter", operator+":"+value))
	}
	return nil
}

// setDate takes only dates that begin with the year: 03/04/2026 is another day in Paris than in Boston.
func (p *queryParser) setDate(value string, isEnd bool) error {
	for _, layout := range []string{"2006-1-2", "2006/1/2", "2006-1", "2006/1", "2006"} {
		day, err := time.ParseInLocation(layout, value, p.zone)
		q := &p.query
		switch {
		case err != nil || day.Year() < 1000:
			continue
		case isEnd && (q.Before.IsZero() || day.Before(q.Before)):
			q.Before = day
		case !isEnd && day.After(q.After):
			q.After = day
		}
		return nil
	}
	return invalidQuery(phrase.New("search.bad-date", value))
}
