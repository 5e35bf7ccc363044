package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"unicode/utf8"
)

// depthMax is how deep a document may be nested; a policy needs five levels.
const depthMax = 8

type nodeKind uint8

const (
	textNode   nodeKind = iota
	numberNode          // its text is the number as it was written
	boolNode            // its text is true or false
	nullNode
	listNode
	objectNode
)

// node is a JSON value. Other than encoding/json's own forms it keeps the order of members and refuses members that
// come twice, of which two readers could take different ones.
type node struct {
	kind    nodeKind
	text    string
	items   []node
	members []member
}

type member struct {
	name  string
	value node
}

var (
	errNotJSON   = errors.New("not JSON")
	errDuplicate = errors.New("member comes twice")
	errDepth     = errors.New("nested too deep")
)

// parseJSON reads one value that fills the whole text.
func parseJSON(text []byte) (node, error) {
	if !utf8.Valid(text) {
		return node{}, errNotJSON
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	n, err := readNode(d, depthMax)
	if err != nil {
		return node{}, err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return node{}, errNotJSON
	}
	return n, nil
}

func readNode(d *json.Decoder, depth int) (node, error) {
	token, err := d.Token()
	if err != nil {
		return node{}, errNotJSON
	}
	switch t := token.(type) {
	case string:
		return node{kind: textNode, text: t}, nil
	case json.Number:
		return node{kind: numberNode, text: t.String()}, nil
	case bool:
		if t {
			return node{kind: boolNode, text: "true"}, nil
		}
		return node{kind: boolNode, text: "false"}, nil
	case nil:
		return node{kind: nullNode}, nil
	case json.Delim:
		if depth == 0 {
			return node{}, errDepth
		}
		if t == '[' {
			return readList(d, depth-1)
		}
		return readObject(d, depth-1)
	default:
		return node{}, errNotJSON
	}
}

func readList(d *json.Decoder, depth int) (node, error) {
	n := node{kind: listNode}
	for d.More() {
		item, err := readNode(d, depth)
		if err != nil {
			return node{}, err
		}
		n.items = append(n.items, item)
	}
	return n, closeDelim(d)
}

func readObject(d *json.Decoder, depth int) (node, error) {
	n := node{kind: objectNode}
	seen := make(map[string]bool)
	for d.More() {
		token, err := d.Token()
		name, ok := token.(string)
		if err != nil || !ok {
			return node{}, errNotJSON
		}
		if seen[name] {
			return node{}, errDuplicate
		}
		seen[name] = true
		value, err := readNode(d, depth)
		if err != nil {
			return node{}, err
		}
		n.members = append(n.members, member{name, value})
	}
	return n, closeDelim(d)
}

func closeDelim(d *json.Decoder) error {
	if _, err := d.Token(); err != nil {
		return errNotJSON
	}
	return nil
}

// list takes a value that may stand alone as a list of one.
func (n *node) list() []node {
	if n.kind == listNode {
		return n.items
	}
	return []node{*n}
}
