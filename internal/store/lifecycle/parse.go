package lifecycle

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of S3 ("PutBucketLifecycleConfiguration", "LifecycleRule").
const (
	// RulesMax is the most rules of a configuration.
	RulesMax = 1000
	// IDMax is the longest id of a rule, in bytes.
	IDMax = 255
	// KeepMax is the most noncurrent versions that a rule can keep.
	KeepMax = 100
	// prefixMax is the longest prefix, in bytes.
	prefixMax = 1024
	// daysMax bounds all numbers of days, so that no time overflows.
	daysMax = 1<<31 - 1
	// tagKeyMax and tagValueMax bound tags, in characters.
	tagKeyMax, tagValueMax = 128, 256
	// infrequentDays is how old objects must be for the classes of infrequent access.
	infrequentDays = 30
)

// Code is the error code of S3 for a document that is refused.
type Code string

const (
	// Malformed is for what is not in the schema.
	Malformed Code = "MalformedXML"
	// InvalidArgument is for a value that is not allowed.
	InvalidArgument Code = "InvalidArgument"
	// InvalidRequest is for values that are not allowed together.
	InvalidRequest Code = "InvalidRequest"
)

// Error is the refusal of a document.
type Error struct {
	Code    Code
	Message string // in S3's words where they are known; empty for Malformed
}

// Error implements error.
func (e *Error) Error() string { return fmt.Sprintf("lifecycle: %s: %s", e.Code, e.Message) }

// Element is an XML element, to be decoded by encoding/xml.
type Element struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []Element `xml:",any"`
}

// parser reads elements. Its error is sticky: after the first one, what it returns means nothing.
type parser struct{ err error }

// Parse reads and checks a LifecycleConfiguration as S3 does. newID gives a rule without an id one of its own. The
// error is an *Error.
func Parse(root *Element, newID func() string) (*Configuration, error) {
	p := &parser{}
	if root.XMLName.Local != "LifecycleConfiguration" {
		p.malformed()
	}
	c := &Configuration{}
	ids := make(map[string]bool)
	rules := p.children(root, "Rule*")["Rule"]
	if len(rules) == 0 || len(rules) > RulesMax {
		p.malformed()
	}
	for _, e := range rules {
		if p.err != nil {
			return nil, p.err
		}
		r := p.rule(e)
		if r.ID == "" {
			r.ID = newID()
		}
		if ids[r.ID] {
			p.fail(InvalidArgument, "Rule ID must be unique. Found same ID for more than one rule")
		}
		ids[r.ID] = true
		c.Rules = append(c.Rules, r)
	}
	if p.err != nil {
		return nil, p.err
	}
	return c, nil
}

func (p *parser) fail(code Code, format string, args ...any) {
	if p.err == nil {
		p.err = &Error{code, fmt.Sprintf(format, args...)}
	}
}

func (p *parser) malformed() { p.fail(Malformed, "") }

// children are an element's children by name. Those with a "*" may come several times; one that is not named is
// malformed, since what it would narrow is not known.
func (p *parser) children(e *Element, names ...string) map[string][]*Element {
	found := make(map[string][]*Element)
	for i := range e.Children {
		child := &e.Children[i]
		name := child.XMLName.Local
		many := slices.Contains(names, name+"*")
		if !many && (!slices.Contains(names, name) || len(found[name]) > 0) {
			p.malformed()
		}
		found[name] = append(found[name], child)
	}
	return found
}

// text is the content of an element that has no children; empty without the element.
func (p *parser) text(found []*Element) string {
	if len(found) == 0 {
		return ""
	}
	if len(found[0].Children) > 0 {
		p.malformed()
	}
	return found[0].Text
}

// number reads a whole number of at most most.
func (p *parser) number(found []*Element, most int64) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(p.text(found)), 10, 64)
	if err != nil || n > most {
		p.malformed()
	}
	return n
}

// positive reads a number that must be above zero. what names it in S3's words.
func (p *parser) positive(found []*Element, what string) int {
	n := p.number(found, daysMax)
	if n <= 0 {
		p.fail(InvalidArgument, "%s must be a positive integer", what)
	}
	return int(n)
}

func (p *parser) keep(found []*Element) int {
	if len(found) == 0 {
		return 0
	}
	n := p.number(found, daysMax)
	if n < 1 || n > KeepMax {
		p.fail(InvalidArgument, "'NewerNoncurrentVersions' must be a positive integer of at most %d", KeepMax)
	}
	return int(n)
}

// date reads a day.
func (p *parser) date(found []*Element) time.Time {
	text := strings.TrimSpace(p.text(found))
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t, err = time.Parse(time.DateOnly, text)
	}
	if err != nil || t.Year() > 9999 {
		p.malformed()
		return time.Time{}
	}
	if t = t.UTC(); !t.Equal(t.Truncate(24 * time.Hour)) {
		p.fail(InvalidArgument, "'Date' must be at midnight GMT")
	}
	return t
}

func (p *parser) rule(e *Element) (r Rule) {
	found := p.children(e, "ID", "Status", "Prefix", "Filter", "Expiration", "NoncurrentVersionExpiration",
		"AbortIncompleteMultipartUpload",
		"Transition*", "NoncurrentVersionTransition*")
	if r.ID = p.text(found["ID"]); len(r.ID) > IDMax {
		p.fail(InvalidArgument, "ID length should not exceed allowed limit of %d", IDMax)
	}
	switch strings.TrimSpace(p.text(found["Status"])) {
	case "Enabled":
		r.Enabled = true
	case "Disabled":
	default:
		p.malformed()
	}
	r.Bare = found["Prefix"] != nil
	if r.Bare == (found["Filter"] != nil) {
		p.malformed() // S3 wants one of them, and never both
		return r
	}
	if r.Bare {
		r.Filter.Prefix = p.prefix(found["Prefix"])
	} else {
		r.Filter = p.filter(found["Filter"][0])
	}
	p.actions(&r, found)
	p.checkRule(&r)
	return r
}

func (p *parser) prefix(found []*Element) *string {
	text := p.text(found)
	if len(text) > prefixMax {
		p.fail(InvalidRequest, "The maximum size of a prefix is %d.", prefixMax)
	}
	return &text
}

// filterConditions are what stands in a Filter or in its And.
var filterConditions = []string{"Prefix", "ObjectSizeGreaterThan", "ObjectSizeLessThan"}

func (p *parser) filter(e *Element) (f Filter) {
	found := p.children(e, append([]string{"Tag", "And"}, filterConditions...)...)
	if len(found) > 1 {
		p.malformed()
		return f
	}
	if found["And"] == nil {
		return p.conditions(found)
	}
	found = p.children(found["And"][0], append([]string{"Tag*"}, filterConditions...)...)
	if len(found) == 0 {
		p.malformed() // it would select everything
	}
	f = p.conditions(found)
	f.And = true
	return f
}

func (p *parser) conditions(found map[string][]*Element) (f Filter) {
	if prefix := found["Prefix"]; prefix != nil {
		f.Prefix = p.prefix(prefix)
	}
	for _, e := range found["Tag"] {
		f.Tags = append(f.Tags, p.tag(e, f.Tags))
	}
	f.GreaterThan, f.LessThan = p.size(found["ObjectSizeGreaterThan"], 0), p.size(found["ObjectSizeLessThan"], 1)
	if f.GreaterThan != nil && f.LessThan != nil && *f.GreaterThan >= *f.LessThan {
		p.fail(InvalidRequest, "'ObjectSizeLessThan' has to be a value greater than 'ObjectSizeGreaterThan'.")
	}
	return f
}

func (p *parser) size(found []*Element, least int64) *int64 {
	if found == nil {
		return nil
	}
	n := p.number(found, 1<<62)
	if n < least {
		p.fail(InvalidArgument, "'%s' should be at least %d", found[0].XMLName.Local, least)
	}
	return &n
}

func (p *parser) tag(e *Element, before []Tag) Tag {
	found := p.children(e, "Key", "Value")
	t := Tag{p.text(found["Key"]), p.text(found["Value"])}
	switch {
	case found["Value"] == nil, t.Key == "":
		p.malformed()
	case len([]rune(t.Key)) > tagKeyMax:
		p.fail(InvalidRequest, "A Tag's Key must be a length between 1 and %d.", tagKeyMax)
	case len([]rune(t.Value)) > tagValueMax:
		p.fail(InvalidRequest, "A Tag's Value must be a length between 0 and %d.", tagValueMax)
	case slices.ContainsFunc(before, func(b Tag) bool { return b.Key == t.Key }):
		p.fail(InvalidRequest, "Duplicate Tag Keys are not allowed.")
	}
	return t
}
