package policy

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// operatorKind is what an operator compares.
type operatorKind uint8

const (
	kindText operatorKind = iota
	kindFold              // text of which the case does not count
	kindLike              // text with wildcards
	kindARN               // text with wildcards within the six parts of an ARN
	kindNumber
	kindDate
	kindBool
	kindBinary
	kindAddress
	kindNull
)

// relation is how numbers and dates must stand to the operand.
type relation uint8

const (
	equal relation = iota
	less
	lessOrEqual
	greater
	greaterOrEqual
)

// operator is a condition operator. A negated one passes when no operand compares.
type operator struct {
	kind     operatorKind
	relation relation
	negated  bool
}

// operators are those of IAM ("IAM JSON policy elements: Condition operators").
var operators = map[string]*operator{
	"StringEquals":              {kind: kindText},
	"StringNotEquals":           {kind: kindText, negated: true},
	"StringEqualsIgnoreCase":    {kind: kindFold},
	"StringNotEqualsIgnoreCase": {kind: kindFold, negated: true},
	"StringLike":                {kind: kindLike},
	"StringNotLike":             {kind: kindLike, negated: true},
	"NumericEquals":             {kind: kindNumber},
	"NumericNotEquals":          {kind: kindNumber, negated: true},
	"NumericLessThan":           {kind: kindNumber, relation: less},
	"NumericLessThanEquals":     {kind: kindNumber, relation: lessOrEqual},
	"NumericGreaterThan":        {kind: kindNumber, relation: greater},
	"NumericGreaterThanEquals":  {kind: kindNumber, relation: greaterOrEqual},
	"DateEquals":                {kind: kindDate},
	"DateNotEquals":             {kind: kindDate, negated: true},
	"DateLessThan":              {kind: kindDate, relation: less},
	"DateLessThanEquals":        {kind: kindDate, relation: lessOrEqual},
	"DateGreaterThan":           {kind: kindDate, relation: greater},
	"DateGreaterThanEquals":     {kind: kindDate, relation: greaterOrEqual},
	"Bool":                      {kind: kindBool},
	"BinaryEquals":              {kind: kindBinary},
	"IpAddress":                 {kind: kindAddress},
	"NotIpAddress":              {kind: kindAddress, negated: true},
	"ArnEquals":                 {kind: kindARN},
	"ArnLike":                   {kind: kindARN},
	"ArnNotEquals":              {kind: kindARN, negated: true},
	"ArnNotLike":                {kind: kindARN, negated: true},
	"Null":                      {kind: kindNull},
}

// operand is a value that a policy compares with, ready for its operator.
type operand struct {
	text     string
	patterns []pattern // of kindText, kindFold, kindLike: one; of kindARN: six
	number   float64
	date     time.Time
	prefix   netip.Prefix
}

// parse reads an operand. One that the operator cannot compare with is refused: to keep it would be to promise what is
// never checked.
func (op *operator) parse(text string, variables bool) (o operand, err error) {
	o.text = text
	ok := true
	switch op.kind {
	case kindText, kindFold, kindLike:
		o.patterns = make([]pattern, 1)
		o.patterns[0], ok = compilePattern(text, syntax{wildcards: op.kind == kindLike, variables: variables})
	case kindARN:
		o.patterns, ok = compileARN(text, variables)
	case kindNumber:
		o.number, ok = parseNumber(text)
	case kindDate:
		o.date, ok = parseDate(text)
	case kindBool, kindNull:
		o.text = strings.ToLower(text)
		ok = o.text == "true" || o.text == "false"
	case kindAddress:
		if o.prefix, ok = parsePrefix(text); !ok {
			return o, malformed("Invalid IP address in Conditions")
		}
	case kindBinary:
	}
	if !ok {
		return o, malformed(msgSyntax)
	}
	return o, nil
}

// resolve puts the values of variables in their place; false if one has none.
func (o operand) resolve(ctx Context) (operand, bool) {
	if !slices.ContainsFunc(o.patterns, func(p pattern) bool { return p.has(variable) }) {
		return o, true
	}
	resolved := make([]pattern, len(o.patterns))
	for i, p := range o.patterns {
		r, ok := p.resolve(ctx)
		if !ok {
			return o, false
		}
		resolved[i] = r
	}
	o.patterns = resolved
	return o, true
}

// compare tells whether the value of a request compares with the operand. A value that is none of the operator's kind
// compares with nothing.
func (op *operator) compare(value string, o *operand) bool {
	switch op.kind {
	case kindText:
		return value == o.patterns[0].literal()
	case kindFold:
		return strings.EqualFold(value, o.patterns[0].literal())
	case kindLike:
		return o.patterns[0].match(value)
	case kindARN:
		return matchARN(o.patterns, value)
	case kindNumber:
		n, ok := parseNumber(value)
		return ok && op.relation.stands(n-o.number)
	case kindDate:
		t, ok := parseDate(value)
		return ok && op.relation.stands(float64(t.Compare(o.date)))
	case kindBool:
		return strings.EqualFold(value, o.text)
	case kindBinary:
		return value == o.text
	case kindAddress:
		address, err := netip.ParseAddr(value)
		return err == nil && o.prefix.Contains(address.Unmap().WithZone(""))
	default: // kindNull compares no values
		return false
	}
}

// stands tells whether a difference stands in the relation.
func (r relation) stands(difference float64) bool {
	switch r {
	case less:
		return difference < 0
	case lessOrEqual:
		return difference <= 0
	case greater:
		return difference > 0
	case greaterOrEqual:
		return difference >= 0
	default:
		return difference == 0
	}
}

// parseNumber reads a decimal number of at most 15 digits, which a float64 holds exactly.
func parseNumber(text string) (float64, bool) {
	digits := strings.TrimPrefix(text, "-")
	if digits == "" || len(digits) > 16 || strings.Trim(digits, "0123456789.") != "" {
		return 0, false
	}
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil
}

// dateForms are those of W3C's profile of ISO 8601 (https://www.w3.org/TR/NOTE-datetime) that name a day at least.
var dateForms = []string{time.RFC3339Nano, "2006-01-02T15:04Z07:00", "2006-01-02"}

// parseDate reads a date or seconds since 1970.
func parseDate(text string) (time.Time, bool) {
	for _, form := range dateForms {
		if t, err := time.Parse(form, text); err == nil {
			return t, true
		}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(n, 0), err == nil && n >= 0 && n < 1<<40
}

// parsePrefix reads an address or a range in CIDR form, of which the bits behind the length do not count.
func parsePrefix(text string) (netip.Prefix, bool) {
	if address, err := netip.ParseAddr(text); err == nil && address.Zone() == "" {
		address = address.Unmap()
		return netip.PrefixFrom(address, address.BitLen()), true
	}
	p, err := netip.ParsePrefix(text)
	if err != nil || p.Addr().Is4In6() {
		return netip.Prefix{}, false
	}
	return p.Masked(), true
}

const arnParts = 6 // arn:partition:service:region:account:resource

// compileARN reads an ARN with wildcards: each of the six parts is a pattern, so that no "*" reaches over a colon
// between them.
func compileARN(text string, variables bool) ([]pattern, bool) {
	if text == "*" {
		text = "*:*:*:*:*:*"
	}
	parts := splitARN(text)
	if len(parts) != arnParts {
		return nil, false
	}
	patterns := make([]pattern, arnParts)
	for i, part := range parts {
		p, ok := compilePattern(part, syntax{wildcards: true, variables: variables})
		if !ok {
			return nil, false
		}
		patterns[i] = p
	}
	return patterns, true
}

// splitARN splits at the first five colons that are not within a variable.
func splitARN(text string) []string {
	parts := make([]string, 0, arnParts)
	from, depth := 0, 0
	for i := 0; i < len(text) && len(parts) < arnParts-1; i++ {
		switch {
		case strings.HasPrefix(text[i:], "${"):
			depth++
		case text[i] == '}' && depth > 0:
			depth--
		case text[i] == ':' && depth == 0:
			parts = append(parts, text[from:i])
			from = i + 1
		}
	}
	return append(parts, text[from:])
}

func matchARN(patterns []pattern, value string) bool {
	parts := strings.SplitN(value, ":", arnParts)
	if len(parts) != arnParts {
		return false
	}
	for i, p := range patterns {
		if !p.match(parts[i]) {
			return false
		}
	}
	return true
}
