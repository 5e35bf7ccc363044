// Package vcard reads and writes contacts: vCard 3 (RFC 2426), vCard 4 (RFC 6350), and the 2.1 that phones export.
//
// The value of a Field is text without escapes. Only values with several parts (N, ADR, ORG, CATEGORIES and the like)
// keep a backslash before a separator or a backslash that belongs to a part.
package vcard

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	govcard "github.com/emersion/go-vcard"

	"grange/internal/calendar/contentline"
)

type (
	// Card is the fields of a contact by their names in upper case.
	Card = govcard.Card
	// Field is one value with its parameters.
	Field = govcard.Field
	// Params are parameters by their names in upper case.
	Params = govcard.Params
)

// ErrSyntax reports that the data is not a vCard.
var ErrSyntax = errors.New("vcard: not valid vCard data")

// ErrList reports a distribution list in SOGo's own format, VLIST. It is an ErrSyntax.
var ErrList = fmt.Errorf("%w: it is a list in the format of SOGo", ErrSyntax)

const cardsMax = 200_000

// structured reports whether commas and semicolons separate the parts of a field's value.
func structured(name string) bool {
	switch name {
	case "N", "ADR", "ORG", "CATEGORIES", "NICKNAME", "GENDER", "GEO", "CLIENTPIDMAP", "X-ANDROID-CUSTOM":
		return true
	}
	return false
}

// isURI reports whether a value is written without escapes.
func isURI(name string, f *Field) bool {
	switch name {
	case "PHOTO", "LOGO", "SOUND", "KEY", "URL", "SOURCE", "IMPP", "MEMBER", "TEL":
		return true
	}
	return strings.EqualFold(f.Params.Get("VALUE"), "uri")
}

var newlines = strings.NewReplacer(`\\`, `\\`, `\n`, "\n", `\N`, "\n")

// Parse reads one card. It skips lines that are no fields. A card of version 2.1 comes as one of 3.0.
func Parse(data []byte) (Card, error) {
	var card Card
	depth, size := 0, 0
	for line := range contentline.All(data) {
		switch size += 1 + len(line.Params); {
		case size > contentline.LinesMax:
			return nil, fmt.Errorf("%w: too many lines", ErrSyntax)
		case line.Name == "BEGIN" && line.Component() == "VLIST":
			return nil, ErrList
		case line.Name == "BEGIN":
			if line.Component() != "VCARD" || card != nil && (depth == 0 || card["AGENT"] == nil) {
				return nil, fmt.Errorf("%w: there must be exactly one VCARD", ErrSyntax)
			}
			if depth++; card == nil {
				card = Card{}
			}
		case line.Name == "END" && depth > 0:
			depth--
		case line.Name != "" && depth == 1:
			card.Add(line.Name, decode(line))
		}
	}
	if card == nil || depth > 0 {
		return nil, fmt.Errorf("%w: BEGIN:VCARD or END:VCARD is missing", ErrSyntax)
	}
	if card.Value("VERSION") != "4.0" {
		card.SetValue("VERSION", "3.0")
	}
	return card, nil
}

func decode(line contentline.Line) *Field {
	line = line.Decoded()
	f := &Field{Group: line.Group, Params: line.Params, Value: line.Value}
	if encoding := strings.ToUpper(f.Params.Get("ENCODING")); encoding == "BASE64" || encoding == "B" {
		f.Params.Set("ENCODING", "b")
		f.Value = strings.Join(strings.Fields(f.Value), "")
	}
	if types := f.Params["TYPE"]; types != nil { // TYPE="work,voice"
		f.Params["TYPE"] = strings.Split(strings.Join(types, ","), ",")
	}
	if structured(line.Name) {
		f.Value = newlines.Replace(f.Value)
	} else {
		f.Value = contentline.Unescape(f.Value)
	}
	return f
}

// Encode writes a card, folded, with its fields in the order of their names.
func Encode(card Card) []byte {
	version := contentline.Line{Name: "VERSION", Value: cmp.Or(card.Value("VERSION"), "3.0")}
	data := version.Append([]byte("BEGIN:VCARD\r\n"))
	for _, name := range slices.Sorted(maps.Keys(card)) {
		for _, f := range card[name] {
			line := contentline.Line{Group: f.Group, Name: name, Params: f.Params, Value: f.Value}
			switch {
			case name == "VERSION":
				continue
			case structured(name):
			case isURI(name, f):
				line.Value = strings.ReplaceAll(f.Value, `\`, `\\`)
			default:
				line.Value = contentline.Escape(f.Value)
			}
			data = line.Append(data)
		}
	}
	return append(data, "END:VCARD\r\n"...)
}

// Text returns the value of the named field as a person reads it.
func Text(name string, f *Field) string {
	if structured(name) {
		return contentline.Unescape(f.Value)
	}
	return f.Value
}

// UID returns what identifies the card, without "urn:uuid:" before it, or "".
func UID(card Card) string { return bareUID(card.Value("UID")) }

func bareUID(uid string) string { return strings.TrimPrefix(strings.TrimSpace(uid), "urn:uuid:") }

// Name returns what to call the contact: its name, or else its organisation, mail address or number.
func Name(card Card) string {
	family, rest, _ := strings.Cut(card.Value("N"), ";")
	given, _, _ := strings.Cut(rest, ";")
	return cmp.Or(strings.TrimSpace(card.Value("FN")), contentline.Unescape(strings.TrimSpace(given+" "+family)),
		contentline.Unescape(strings.Trim(card.Value("ORG"), "; ")), card.Value("EMAIL"), card.Value("TEL"))
}

// IsGroup reports whether the card is a group of contacts, by RFC 6350, 6.1.4, or in Apple's way.
func IsGroup(card Card) bool {
	return strings.EqualFold(cmp.Or(card.Value("KIND"), card.Value("X-ADDRESSBOOKSERVER-KIND")), "group")
}

// Members returns the members of a group, each as UID returns it.
func Members(card Card) (uids []string) {
	for _, f := range slices.Concat(card["MEMBER"], card["X-ADDRESSBOOKSERVER-MEMBER"]) {
		uids = append(uids, bareUID(f.Value))
	}
	return uids
}

// Split cuts a file into its cards. Their lines stay as they are, but cards of version 2.1 and cards that are not in
// UTF-8 are written anew, since CardDAV carries neither. A card without a UID gets one that follows from its content.
// A broken card fails in Parse, and the others do not.
func Split(data []byte) ([][]byte, error) {
	var cards [][]byte
	old := map[int]bool{}
	depth, agent := 0, false
	for line := range contentline.All(contentline.FromUTF16(data)) {
		if line.Name == "BEGIN" && (line.Component() == "VCARD" || line.Component() == "VLIST") {
			if depth++; !agent {
				cards, depth = append(cards, nil), 1
			}
		}
		if len(cards) > cardsMax {
			return nil, fmt.Errorf("%w: the file has too many cards; import it in parts", ErrSyntax)
		} else if depth == 0 {
			continue
		}
		last := len(cards) - 1
		cards[last], agent = line.AppendRaw(cards[last]), line.Name == "AGENT" && line.Value == ""
		if line.Name == "END" {
			depth--
		} else if line.Name == "VERSION" { // a card within a card has no form in 3.0, so that one stays
			old[last] = strings.TrimSpace(line.Value) == "2.1" && depth == 1
		} else if line.QuotedPrintable() && depth == 1 { // some phones keep it in 3.0
			old[last] = true
		}
	}
	if len(cards) == 0 {
		return nil, fmt.Errorf("%w: BEGIN:VCARD is missing", ErrSyntax)
	}
	for i := range cards {
		card, err := Parse(cards[i])
		if err != nil {
			continue
		}
		if old[i] || !utf8.Valid(cards[i]) {
			if card.Value("FN") == "" {
				card.SetValue("FN", Name(card))
			}
			cards[i] = Encode(card)
		}
		if UID(card) == "" {
			cards[i], _ = contentline.WithUID(cards[i])
		}
	}
	return cards, nil
}
