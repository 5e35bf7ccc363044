package policy

import (
	"slices"
	"strings"
)

// Context tells what is known about a request, by condition key: in lower case, but for what stands behind the first
// '/', which is a tag's key. No value at all means that the request does not have the key; one that is empty means that
// it has, with nothing in it.
type Context interface {
	Values(key string) []string
}

// canonicalKey is the form in which a Context is asked for a condition key, whose name does not depend on case.
func canonicalKey(key string) string {
	name, tag, tagged := strings.Cut(key, "/")
	if tagged {
		return strings.ToLower(name) + "/" + tag
	}
	return strings.ToLower(name)
}

// quantifier says how a condition goes about several values of one key.
type quantifier uint8

const (
	plain  quantifier = iota
	forAll            // ForAllValues: each value of the request must pass; none is enough
	forAny            // ForAnyValue: one value of the request must pass
)

// condition is one key under one operator of a Condition element.
type condition struct {
	operator   *operator
	quantifier quantifier
	ifExists   bool
	key        string
	operands   []operand
}

// holds decides the condition. (IAM: "Condition operators"; "Multivalued context keys".) ok is false when an operand of
// a negated operator has a variable without a value.
func (c *condition) holds(ctx Context) (holds, ok bool) {
	values := ctx.Values(c.key)
	if c.operator.kind == kindNull {
		return slices.ContainsFunc(c.operands, func(o operand) bool { return o.text == "true" == (len(values) == 0) }), true
	}
	if len(values) == 0 {
		return c.holdsWithout(), true
	}
	resolved := make([]operand, 0, len(c.operands))
	ok = true
	for _, o := range c.operands {
		if r, known := o.resolve(ctx); known {
			resolved = append(resolved, r)
		} else if c.operator.negated {
			ok = false
		}
	}
	passes := func(value string) bool {
		equal := slices.ContainsFunc(resolved, func(o operand) bool { return c.operator.compare(value, &o) })
		return equal != c.operator.negated
	}
	switch {
	case c.quantifier == forAll, c.quantifier == plain && c.operator.negated:
		return !slices.ContainsFunc(values, func(v string) bool { return !passes(v) }), ok
	default:
		return slices.ContainsFunc(values, passes), ok
	}
}

// holdsWithout decides for a request that does not have the key.
func (c *condition) holdsWithout() bool {
	switch {
	case c.ifExists || c.quantifier == forAll:
		return true
	case c.quantifier == forAny:
		return false
	default:
		return c.operator.negated
	}
}

func parseConditions(n *node, variables bool) ([]condition, error) {
	if n.kind != objectNode {
		return nil, malformed(msgSyntax)
	}
	var conditions []condition
	for _, m := range n.members {
		c, ok := parseOperator(m.name)
		if !ok {
			return nil, malformed("Invalid Condition type : " + m.name)
		}
		if m.value.kind != objectNode || len(m.value.members) == 0 {
			return nil, malformed(msgSyntax)
		}
		for _, k := range m.value.members {
			one := c
			one.key = canonicalKey(k.name)
			operands, err := parseOperands(one.operator, &k.value, variables)
			if err != nil {
				return nil, err
			}
			one.operands = operands
			conditions = append(conditions, one)
		}
	}
	return conditions, nil
}

// parseOperator reads the name of an operator with what stands before and behind it.
func parseOperator(name string) (c condition, ok bool) {
	if rest, is := strings.CutPrefix(name, "ForAllValues:"); is {
		c.quantifier, name = forAll, rest
	} else if rest, is := strings.CutPrefix(name, "ForAnyValue:"); is {
		c.quantifier, name = forAny, rest
	}
	name, c.ifExists = strings.CutSuffix(name, "IfExists")
	c.operator = operators[name]
	return c, c.operator != nil && (c.operator.kind != kindNull || !c.ifExists && c.quantifier == plain)
}

func parseOperands(op *operator, n *node, variables bool) ([]operand, error) {
	list := n.list()
	operands := make([]operand, 0, len(list))
	if len(list) == 0 {
		return nil, malformed(msgSyntax)
	}
	for i := range list {
		if k := list[i].kind; k != textNode && k != numberNode && k != boolNode {
			return nil, malformed(msgSyntax)
		}
		o, err := op.parse(list[i].text, variables)
		if err != nil {
			return nil, err
		}
		operands = append(operands, o)
	}
	return operands, nil
}
