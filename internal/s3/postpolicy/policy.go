// Package postpolicy reads the policy of a browser's upload form and holds it against the form (S3: "Creating a POST
// policy", "POST policy expiration and conditions"). It is pure.
//
// The signature of a form covers its policy alone. What makes the rest of the form believable is that the policy's
// conditions hold, and that there is no field that no condition speaks of.
package postpolicy

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// SizeMax is the longest policy, in bytes before it is decoded: the fields of a form may have 20 KB.
const SizeMax = 20 << 10

// InvalidError is a text that is no policy, in the words of S3 (InvalidPolicyDocument).
type InvalidError struct{ Message string }

// Error is the message.
func (e *InvalidError) Error() string { return "postpolicy: " + e.Message }

// DeniedError is a form that does not do what its policy says, in the words of S3 (AccessDenied).
type DeniedError struct{ Message string }

// Error is the message.
func (e *DeniedError) Error() string { return "postpolicy: " + e.Message }

// Policy is what the signer of a form allows.
type Policy struct {
	Expires    time.Time
	conditions []condition
	// SizeMin and SizeMax bound the file, in bytes; without such a condition they are 0 and math.MaxInt64.
	SizeMin, SizeMax int64
}

type condition struct {
	prefix bool   // the value begins with what follows; else it is that
	field  string // lower case
	value  string
}

func (c condition) String() string {
	kind := "eq"
	if c.prefix {
		kind = "starts-with"
	}
	return fmt.Sprintf("[%q, %q, %q]", kind, "$"+c.field, c.value)
}

// Parse reads the policy as the form has it, in base64 (RFC 4648, 4). The error is an [InvalidError].
func Parse(text string) (*Policy, error) {
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(text) > SizeMax {
		return nil, &InvalidError{"Invalid Policy: Invalid Base64."}
	}
	var doc map[string]json.RawMessage // a struct would take the names in any letter case
	d := json.NewDecoder(bytes.NewReader(raw))
	if err := d.Decode(&doc); err != nil {
		return nil, &InvalidError{"Invalid Policy: Invalid JSON."}
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, &InvalidError{"Invalid Policy: Invalid JSON."}
	}
	var expiration *string
	var conditions []json.RawMessage
	switch {
	case doc["expiration"] != nil && json.Unmarshal(doc["expiration"], &expiration) != nil,
		doc["conditions"] != nil && json.Unmarshal(doc["conditions"], &conditions) != nil:
		return nil, &InvalidError{"Invalid Policy: Invalid JSON."}
	case expiration == nil:
		return nil, &InvalidError{"Invalid Policy: Policy missing expiration."}
	case len(conditions) == 0:
		return nil, &InvalidError{"Invalid Policy: Policy missing conditions."}
	}
	p := &Policy{SizeMax: math.MaxInt64}
	if p.Expires, err = time.Parse(time.RFC3339, *expiration); err != nil {
		return nil, &InvalidError{fmt.Sprintf("Invalid Policy: Invalid 'expiration' value: '%s'", *expiration)}
	}
	for _, c := range conditions {
		if err := p.add(c); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// add reads one condition: {"field": "value", …} or ["eq"|"starts-with", "$field", "value"] or ["content-length-range",
// min, max].
func (p *Policy) add(raw json.RawMessage) error {
	var object map[string]string
	if json.Unmarshal(raw, &object) == nil && object != nil {
		if len(object) == 0 {
			return &InvalidError{"Invalid Policy: Invalid Simple-Condition: it names no field."}
		}
		for field, value := range object {
			p.conditions = append(p.conditions, condition{field: strings.ToLower(field), value: value})
		}
		return nil
	}
	var list []any
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	if d.Decode(&list) != nil || len(list) == 0 {
		return &InvalidError{"Invalid Policy: Invalid Condition: " + clip(string(raw))}
	}
	name, _ := list[0].(string)
	switch kind := strings.ToLower(name); {
	case len(list) != 3:
		return &InvalidError{"Invalid Policy: Invalid Condition: wrong number of arguments."}
	case kind == "content-length-range":
		return p.addRange(list)
	case kind == "eq", kind == "starts-with":
		field, okField := list[1].(string)
		value, okValue := list[2].(string)
		if !okField || !okValue || !strings.HasPrefix(field, "$") {
			return &InvalidError{"Invalid Policy: Invalid Condition: " + clip(string(raw))}
		}
		p.conditions = append(p.conditions, condition{
			prefix: kind == "starts-with", field: strings.ToLower(field[1:]),
			value: value,
		})
		return nil
	default:
		return &InvalidError{fmt.Sprintf("Invalid Policy: Invalid Simple-Condition: unknown operation '%s'.", clip(name))}
	}
}

func (p *Policy) addRange(list []any) error {
	least, okLeast := number(list[1])
	most, okMost := number(list[2])
	if !okLeast || !okMost || least > most {
		return &InvalidError{"Invalid Policy: Invalid content-length-range."}
	}
	p.SizeMin, p.SizeMax = max(p.SizeMin, least), min(p.SizeMax, most)
	return nil
}

// number is a size, which clients write as a number or as a text.
func number(v any) (int64, bool) {
	text, ok := v.(string)
	if n, isNumber := v.(json.Number); isNumber {
		text, ok = n.String(), true
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, ok && err == nil && n >= 0
}

// clip shortens what an error repeats.
func clip(s string) string { return s[:min(len(s), 100)] }

// free are the fields that no condition need speak of (S3: "Conditions"), besides those that begin with x-ignore-.
var free = []string{"x-amz-signature", "awsaccesskeyid", "signature", "file", "policy"}

// Check holds the policy against a form at a time. fields are those of the form but the file, with their names in lower
// case. The bucket counts as one of them, whether or not the form names it: a policy that does not speak of it allows
// nothing. The error is a [DeniedError].
func (p *Policy) Check(fields map[string]string, bucket string, now time.Time) error {
	if !now.Before(p.Expires) {
		return &DeniedError{"Invalid according to Policy: Policy expired."}
	}
	for _, c := range p.conditions {
		if !c.holds(fields, bucket) {
			return &DeniedError{"Invalid according to Policy: Policy Condition failed: " + c.String()}
		}
	}
	names := append(slices.Collect(maps.Keys(fields)), "bucket")
	slices.Sort(names)
	var extra []string
	for _, name := range slices.Compact(names) {
		spoken := func(c condition) bool { return c.field == name }
		if !slices.Contains(free, name) && !strings.HasPrefix(name, "x-ignore-") && !slices.ContainsFunc(p.conditions,
			spoken) {
			extra = append(extra, name)
		}
	}
	if len(extra) > 0 {
		return &DeniedError{"Invalid according to Policy: Extra input fields: " + strings.Join(extra, ", ")}
	}
	return nil
}

func (c condition) holds(fields map[string]string, bucket string) bool {
	value := fields[c.field]
	if c.field == "bucket" {
		value = bucket
	}
	switch {
	case !c.prefix:
		return value == c.value
	case c.field == "content-type": // several types, each of which must begin so
		for part := range strings.SplitSeq(value, ",") {
			if !strings.HasPrefix(part, c.value) {
				return false
			}
		}
		return true
	default:
		return strings.HasPrefix(value, c.value)
	}
}
