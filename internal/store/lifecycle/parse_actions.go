package lifecycle

import (
	"slices"
	"strings"
)

// storageClasses are those that S3 lets objects move to.
var storageClasses = []string{
	"STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER", "GLACIER_IR",
	"DEEP_ARCHIVE",
}

// infrequent are those of infrequent access, with a least age.
var infrequent = []string{"STANDARD_IA", "ONEZONE_IA"}

// actions reads what a rule does.
func (p *parser) actions(r *Rule, found map[string][]*Element) {
	if e := found["Expiration"]; e != nil {
		r.Expiration = p.expiration(e[0])
	}
	if e := found["NoncurrentVersionExpiration"]; e != nil {
		inner := p.children(e[0], "NoncurrentDays", "NewerNoncurrentVersions")
		if inner["NoncurrentDays"] == nil {
			p.malformed()
		}
		r.Noncurrent = &Noncurrent{
			Days: p.positive(inner["NoncurrentDays"], "'NoncurrentDays' for NoncurrentVersionExpiration action"),
			Keep: p.keep(inner["NewerNoncurrentVersions"]),
		}
	}
	if e := found["AbortIncompleteMultipartUpload"]; e != nil {
		inner := p.children(e[0], "DaysAfterInitiation")
		r.AbortDays = p.positive(inner["DaysAfterInitiation"],
			"'DaysAfterInitiation' for AbortIncompleteMultipartUpload action")
	}
	for _, e := range found["Transition"] {
		r.Transitions = append(r.Transitions, p.transition(e))
	}
	for _, e := range found["NoncurrentVersionTransition"] {
		r.NoncurrentTransitions = append(r.NoncurrentTransitions, p.noncurrentTransition(e))
	}
}

func (p *parser) expiration(e *Element) *Expiration {
	found := p.children(e, "Days", "Date", "ExpiredObjectDeleteMarker")
	if len(found) != 1 {
		p.malformed()
		return nil
	}
	x := &Expiration{}
	switch {
	case found["Days"] != nil:
		x.Days = p.positive(found["Days"], "'Days' for Expiration action")
	case found["Date"] != nil:
		x.Date = p.date(found["Date"])
	default:
		x.Markers = p.bool(found["ExpiredObjectDeleteMarker"])
	}
	return x
}

func (p *parser) bool(found []*Element) *bool {
	text := strings.ToLower(strings.TrimSpace(p.text(found)))
	if text != "true" && text != "false" {
		p.malformed()
	}
	value := text == "true"
	return &value
}

func (p *parser) transition(e *Element) (t Transition) {
	found := p.children(e, "Days", "Date", "StorageClass")
	if (found["Days"] == nil) == (found["Date"] == nil) {
		p.malformed()
		return t
	}
	t.Class = p.class(found["StorageClass"])
	if found["Date"] != nil {
		t.Date = p.date(found["Date"])
		return t
	}
	t.Days = p.transitionDays(found["Days"], t.Class, "'Days' in Transition action")
	return t
}

func (p *parser) noncurrentTransition(e *Element) (t Transition) {
	found := p.children(e, "NoncurrentDays", "NewerNoncurrentVersions", "StorageClass")
	t.Class = p.class(found["StorageClass"])
	t.Days = p.transitionDays(found["NoncurrentDays"], t.Class, "'NoncurrentDays' in NoncurrentVersionTransition action")
	t.Keep = p.keep(found["NewerNoncurrentVersions"])
	return t
}

func (p *parser) class(found []*Element) string {
	class := strings.TrimSpace(p.text(found))
	if !slices.Contains(storageClasses, class) {
		p.malformed()
	}
	return class
}

func (p *parser) transitionDays(found []*Element, class, what string) *int {
	n := int(p.number(found, daysMax))
	switch {
	case n < 0:
		p.fail(InvalidArgument, "%s must be nonnegative", what)
	case n < infrequentDays && slices.Contains(infrequent, class):
		p.fail(InvalidArgument, "%s must be greater than or equal to %d for storageClass '%s'", what, infrequentDays, class)
	}
	return &n
}

// checkRule holds the parts of a rule against each other.
func (p *parser) checkRule(r *Rule) {
	if r.Expiration == nil && r.Noncurrent == nil && r.AbortDays == 0 && len(r.Transitions)+
		len(r.NoncurrentTransitions) == 0 {
		p.fail(InvalidRequest, "At least one action needs to be specified in a rule")
	}
	sized := r.Filter.GreaterThan != nil || r.Filter.LessThan != nil
	for _, action := range []struct {
		name  string
		there bool
	}{
		{"AbortIncompleteMultipartUpload", r.AbortDays > 0},
		{"ExpiredObjectDeleteMarker", r.Expiration != nil && r.Expiration.Markers != nil},
	} {
		switch {
		case action.there && len(r.Filter.Tags) > 0:
			p.fail(InvalidRequest, "%s cannot be specified with Tags.", action.name)
		case action.there && sized:
			p.fail(InvalidRequest, "%s cannot be specified with Object Size.", action.name)
		}
	}
	p.checkTransitions(r)
}

func (p *parser) checkTransitions(r *Rule) {
	x := r.Expiration
	if x == nil || x.Markers != nil {
		return
	}
	for _, t := range r.Transitions {
		switch {
		case (x.Days > 0) != (t.Days != nil):
			p.fail(InvalidRequest,
				"Found mixed 'Date' and 'Days' based Expiration and Transition actions in lifecycle rule for %s",
				r.Filter.describe())
		case t.Days != nil && x.Days <= *t.Days:
			p.fail(InvalidArgument,
				"'Days' in the Expiration action for %s must be greater than 'Days' in the Transition action", r.Filter.describe())
		case t.Days == nil && !x.Date.After(t.Date):
			p.fail(InvalidArgument, "'Date' in the Expiration action for %s must be later than 'Date' in the Transition action",
				r.Filter.describe())
		}
	}
}

// describe names the filter as S3 does in its messages.
func (f *Filter) describe() string {
	prefix := ""
	if f.Prefix != nil {
		prefix = *f.Prefix
	}
	return "filter '(prefix=" + prefix + ")'"
}
