package operator

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The forms for buckets add a rule to a document, or take one out. They do not have to understand the other rules, and
// keep all of them: what an S3 client wrote survives a visit to the console.

// ruleFact is one value of a rule, with the path that leads to it, such as Expiration.Days.
type ruleFact struct{ Path, Value string }

// xmlElement is a document of S3, or a part of one.
type xmlElement struct {
	XMLName  xml.Name
	Text     string       `xml:",chardata"`
	Children []xmlElement `xml:",any"`
}

func xmlOf(name string, children ...xmlElement) xmlElement {
	return xmlElement{XMLName: xml.Name{Local: name}, Children: children}
}

func xmlText(name, text string) xmlElement {
	return xmlElement{XMLName: xml.Name{Local: name}, Text: text}
}

// readXML reads a document; an empty one is a root without children.
func readXML(root, document string) (xmlElement, error) {
	e := xmlOf(root)
	if document == "" {
		return e, nil
	}
	err := xml.Unmarshal([]byte(document), &e)
	e.dropNamespace()
	return e, err
}

func (e *xmlElement) dropNamespace() {
	e.XMLName.Space = ""
	for i := range e.Children {
		e.Children[i].dropNamespace()
	}
}

// document writes it for people to read; it is empty for a root without children.
func (e *xmlElement) document() (string, error) {
	if len(e.Children) == 0 {
		return "", nil
	}
	text, err := xml.MarshalIndent(e, "", "  ")
	return string(text), err
}

// facts are all values below an element but the ids of rules, which mean nothing.
func (e *xmlElement) facts(path string) (all []ruleFact) {
	for _, child := range e.Children {
		name := path + child.XMLName.Local
		switch last := len(all) - 1; {
		case child.Text == "" || strings.EqualFold(name, "id"):
			all = append(all, child.facts(name+".")...)
		case last >= 0 && all[last].Path == name:
			all[last].Value += ", " + child.Text
		default:
			all = append(all, ruleFact{name, child.Text})
		}
	}
	return all
}

// policyDocument is a bucket policy.
type policyDocument struct {
	Version   string           `json:",omitempty"`
	ID        string           `json:"Id,omitempty"`
	Statement policyStatements `json:"Statement"`
}

type policyStatements []map[string]any

// UnmarshalJSON takes a list, or one statement alone. Numbers keep their digits.
func (s *policyStatements) UnmarshalJSON(raw []byte) error {
	if raw[0] == '{' {
		raw = slices.Concat([]byte("["), raw, []byte("]"))
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	return d.Decode((*[]map[string]any)(s))
}

func readPolicy(document string) (p policyDocument, err error) {
	err = json.Unmarshal([]byte(cmp.Or(document, `{"Version": "2012-10-17"}`)), &p)
	return p, err
}

// document is empty for a policy without statements.
func (p *policyDocument) document() (string, error) {
	if len(p.Statement) == 0 {
		return "", nil
	}
	text, err := json.MarshalIndent(p, "", "  ")
	return string(text), err
}

// statementFacts are the parts of a statement, in the order of a sentence.
func statementFacts(statement map[string]any) (all []ruleFact) {
	for _, name := range []string{
		"Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition",
	} {
		if value, ok := statement[name]; ok {
			all = append(all, ruleFact{name, plainJSON(value)})
		}
	}
	return all
}

// plainJSON writes a value without quotes and brackets.
func plainJSON(value any) string {
	var parts []string
	switch v := value.(type) {
	case []any:
		for _, one := range v {
			parts = append(parts, plainJSON(one))
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, key+" "+plainJSON(v[key]))
		}
	default:
		return fmt.Sprint(v)
	}
	return strings.Join(parts, ", ")
}
