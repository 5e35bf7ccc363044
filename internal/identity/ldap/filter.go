package ldap

import (
	"slices"
	"strings"

	"golang.org/x/crypto/cryptobyte/asn1"
)

// The tags of filters (RFC 4511, 4.5.1).
const (
	filterAnd        asn1.Tag = 0xa0
	filterOr         asn1.Tag = 0xa1
	filterNot        asn1.Tag = 0xa2
	filterEqual      asn1.Tag = 0xa3
	filterSubstrings asn1.Tag = 0xa4
	filterAtLeast    asn1.Tag = 0xa5
	filterAtMost     asn1.Tag = 0xa6
	filterPresent    asn1.Tag = 0x87
	filterApprox     asn1.Tag = 0xa8
	filterExtended   asn1.Tag = 0xa9
)

const (
	// filterPartsMax is how many parts a filter may have: programs ask for some hundred people at once.
	filterPartsMax = 2000
	// filterDepthMax is how deep they may be nested.
	filterDepthMax = 32
	// piecesMax is how many pieces of a value one part may ask for.
	piecesMax = 32
)

// filter says which entries are wanted. Its values are in the form in which they are compared.
type filter struct {
	tag       asn1.Tag
	parts     []filter       // of and, or, not
	attribute *attributeType // nil: unknown, or without such values, so it is not decided whether the part is true
	rule      *rule          // by which its values are compared
	value     string
	pieces    []piece
}

// piece is a part of a value that a substring filter asks for.
type piece struct {
	tag  asn1.Tag // pieceFirst, pieceAny or pieceLast
	text string
}

const (
	pieceFirst asn1.Tag = 0x80
	pieceAny   asn1.Tag = 0x81
	pieceLast  asn1.Tag = 0x82
)

// filterReader reads a filter within the bounds.
type filterReader struct{ parts int }

func (r *filterReader) read(d *decoder, depth int) (f filter, err error) {
	if r.parts++; r.parts > filterPartsMax || depth > filterDepthMax {
		return f, refuse(AdminLimitExceeded, "The filter has more than %d parts, or is nested deeper than %d.",
			filterPartsMax, filterDepthMax)
	}
	tag, content := d.next()
	f.tag = tag
	inner := &decoder{rest: content, err: d.err}
	switch tag {
	case filterAnd, filterOr, filterNot:
		for inner.more() {
			part, err := r.read(inner, depth+1)
			if err != nil {
				return f, err
			}
			f.parts = append(f.parts, part)
		}
		if tag == filterNot && len(f.parts) != 1 {
			inner.fail("a negation has %d parts", len(f.parts))
		}
	case filterPresent:
		f.attribute = attributeNamed(string(content))
	case filterEqual, filterAtLeast, filterAtMost, filterApprox:
		f.about(attributeNamed(inner.text()), inner.text())
	case filterSubstrings:
		f.readPieces(inner)
	case filterExtended:
		f.readExtended(inner)
	default:
		inner.fail("there is no filter with the tag %#x", uint8(tag))
	}
	return f, inner.err
}

// about notes what is compared with what.
func (f *filter) about(t *attributeType, value string) {
	if t == nil {
		return
	}
	if f.rule == nil {
		f.rule = t.rule
	}
	var ok bool
	if f.value, ok = f.rule.fold(value); ok {
		f.attribute = t
	}
}

func (f *filter) readPieces(d *decoder) {
	t := attributeNamed(d.text())
	list := d.inside()
	for list.more() {
		tag, text := list.next()
		if tag < pieceFirst || tag > pieceLast || len(f.pieces) == piecesMax {
			list.fail("a substring filter has other parts than it may have")
		}
		f.pieces = append(f.pieces, piece{tag, strings.ToLower(string(text))})
	}
	d.err = list.err
	if t != nil && t.rule.substrings != "" {
		f.attribute, f.rule = t, t.rule
	}
}

// extendedRules are the matching rules that a filter may name. The second is Active Directory's, for groups within
// groups: memberOf has them all.
var extendedRules = map[string]*rule{
	"distinguishednamematch": ruleDN, "1.2.840.113556.1.4.1941": ruleDN, "2.5.13.1": ruleDN,
	"caseignorematch": ruleIgnoreCase, "2.5.13.2": ruleIgnoreCase,
	"caseexactmatch": ruleExactCase, "2.5.13.5": ruleExactCase,
	"integermatch": ruleInteger, "2.5.13.14": ruleInteger,
}

// readExtended reads a filter that names a matching rule. One that also looks at the names of entries stays undecided.
func (f *filter) readExtended(d *decoder) {
	name, named := d.optional(0x81)
	attribute, _ := d.optional(0x82)
	value := d.expect(0x83)
	_, ofNames := d.optional(0x84)
	f.rule = extendedRules[strings.ToLower(string(name))]
	if f.rule == nil && named || ofNames {
		return
	}
	f.about(attributeNamed(string(attribute)), string(value))
}

// truth is what a filter says of an entry. Undecided is neither, and stays so when it is negated (RFC 4511, 4.5.1.7).
type truth int8

const (
	no        truth = -1
	undecided truth = 0
	yes       truth = 1
)

func truthOf(b bool) truth {
	if b {
		return yes
	}
	return no
}

func (f *filter) match(e *entry) truth {
	switch f.tag {
	case filterAnd:
		all := yes
		for i := range f.parts {
			all = min(all, f.parts[i].match(e))
		}
		return all
	case filterOr:
		one := no
		for i := range f.parts {
			one = max(one, f.parts[i].match(e))
		}
		return one
	case filterNot:
		return -f.parts[0].match(e)
	default:
		return f.matchAttribute(e)
	}
}

func (f *filter) matchAttribute(e *entry) truth {
	if f.attribute == nil {
		return undecided
	}
	return truthOf(slices.ContainsFunc(e.values(f.attribute), f.matchValue))
}

func (f *filter) matchValue(v string) bool {
	if f.tag == filterPresent {
		return true
	}
	v, ok := f.rule.fold(v)
	switch {
	case !ok:
		return false
	case f.tag == filterSubstrings:
		return f.matchPieces(v)
	case f.tag == filterAtLeast:
		return v >= f.value
	case f.tag == filterAtMost:
		return v <= f.value
	default:
		return v == f.value
	}
}

// matchPieces finds the pieces in their order, without overlaps.
func (f *filter) matchPieces(v string) bool {
	for _, p := range f.pieces {
		switch p.tag {
		case pieceFirst:
			if !strings.HasPrefix(v, p.text) {
				return false
			}
			v = v[len(p.text):]
		case pieceLast:
			return strings.HasSuffix(v, p.text)
		default:
			_, rest, found := strings.Cut(v, p.text)
			if !found {
				return false
			}
			v = rest
		}
	}
	return true
}
