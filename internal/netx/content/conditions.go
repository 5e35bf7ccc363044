package content

import (
	"net/http"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
)

// Conditions are those of a read.
type Conditions struct {
	IfMatch, IfNoneMatch               string    // lists of entity tags; empty: none
	IfModifiedSince, IfUnmodifiedSince time.Time // zero: none
}

// Outcome is what conditions make of a read.
type Outcome int

// The outcomes.
const (
	Proceed Outcome = iota
	NotModified
	ConditionFailed
)

// ConditionsOf reads the conditions of a request, from headers whose names begin with the prefix.
func ConditionsOf(h http.Header, prefix string) Conditions {
	return Conditions{
		IfMatch:           joined(h, prefix+"If-Match"),
		IfNoneMatch:       joined(h, prefix+"If-None-Match"),
		IfModifiedSince:   parseTime(h.Get(prefix + "If-Modified-Since")),
		IfUnmodifiedSince: parseTime(h.Get(prefix + "If-Unmodified-Since")),
	}
}

func joined(h http.Header, name string) string { return strings.Join(h[name], ",") }

// parseTime reads a date; one that is none counts as absent (RFC 9110 §13.1.3). ISO 8601 is what some S3 clients send.
func parseTime(s string) time.Time {
	if s == "" {
		return time.Time{}
	}
	if t, err := http.ParseTime(s); err == nil {
		return t
	}
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		return time.Time{}
	}
	return t
}

// Check decides in the order of RFC 9110 §13.2.2. failed is the name of the condition that did not hold.
func (c Conditions) Check(v *object.Version) (o Outcome, failed string) {
	modified := v.Modified.Truncate(time.Second) // as the client saw it in Last-Modified
	switch {
	case c.IfMatch != "":
		if !matches(parseTags(c.IfMatch), v.ETag, false) {
			return ConditionFailed, "If-Match"
		}
	case !c.IfUnmodifiedSince.IsZero() && modified.After(c.IfUnmodifiedSince):
		return ConditionFailed, "If-Unmodified-Since"
	}
	switch {
	case c.IfNoneMatch != "":
		if matches(parseTags(c.IfNoneMatch), v.ETag, true) {
			return NotModified, "If-None-Match"
		}
	case !c.IfModifiedSince.IsZero() && !modified.After(c.IfModifiedSince):
		return NotModified, "If-Modified-Since"
	}
	return Proceed, ""
}

// WriteConditions are If-Match and If-None-Match of a write, which are decided where the write commits. Dates decide
// nothing there, because clocks differ.
func WriteConditions(h http.Header) object.Condition {
	c := object.Condition{IfMatch: StrongTags(joined(h, "If-Match"))}
	for _, t := range parseTags(joined(h, "If-None-Match")) {
		c.IfNoneMatch = append(c.IfNoneMatch, t.text)
	}
	return c
}

// entityTag is one element of If-Match or If-None-Match, without quotes.
type entityTag struct {
	text string
	weak bool
}

// parseTags reads a list of entity tags (RFC 9110 §8.8.3). Clients of S3 often leave the quotes out; that is understood
// too.
func parseTags(list string) []entityTag {
	var tags []entityTag
	for list = strings.TrimLeft(list, ", \t"); list != ""; list = strings.TrimLeft(list, ", \t") {
		var t entityTag
		if rest, ok := strings.CutPrefix(list, "W/"); ok {
			t.weak, list = true, rest
		}
		if rest, ok := strings.CutPrefix(list, `"`); ok {
			t.text, list, _ = strings.Cut(rest, `"`)
		} else {
			t.text, list, _ = strings.Cut(list, ",")
			t.text = strings.TrimRight(t.text, " \t")
		}
		tags = append(tags, t)
	}
	return tags
}

// matches compares strongly, or weakly where RFC 9110 §8.8.3.2 says so. Our own tags are strong.
func matches(tags []entityTag, etag string, weakly bool) bool {
	for _, t := range tags {
		if t.text == "*" || t.text == etag && (weakly || !t.weak) {
			return true
		}
	}
	return false
}

// StrongTags are the tags of an If-Match list, for an index.Condition. A weak one matches nothing (RFC 9110 §13.1.1),
// and neither does an empty list.
func StrongTags(list string) []string {
	if list == "" {
		return nil
	}
	names := []string{}
	for _, t := range parseTags(list) {
		if t.weak {
			t.text = "W/" + t.text
		}
		names = append(names, t.text)
	}
	if len(names) == 0 {
		names = append(names, "")
	}
	return names
}
