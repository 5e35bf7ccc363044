package policy

import (
	"errors"
	"strings"
)

// SizeMax is the longest policy, in bytes (S3: "Bucket policies", size limit of 20 KB).
const SizeMax = 20 << 10

// Effect is what a statement does.
type Effect uint8

const (
	// Deny forbids, whatever allows.
	Deny Effect = iota
	// Allow permits what nothing forbids.
	Allow
)

// Verdict is what a policy says of a request.
type Verdict uint8

const (
	// Silent: no statement speaks of the request.
	Silent Verdict = iota
	// Allowed: a statement allows it, and none denies it.
	Allowed
	// Denied: a statement denies it.
	Denied
)

// Error refuses a policy (S3: MalformedPolicy). Its message is that of AWS where there is one.
type Error struct{ Message string }

// Error is the message.
func (e *Error) Error() string { return e.Message }

func malformed(message string) *Error { return &Error{message} }

// InvalidPrincipal is the message about a principal that does not exist.
const InvalidPrincipal = "Invalid principal in policy"

// The messages of AWS.
const (
	msgNotJSON   = "Policies must be valid JSON and the first byte must be '{'"
	msgSyntax    = "Invalid policy syntax."
	msgVersion   = "The policy must contain a valid version string"
	msgPrincipal = InvalidPrincipal
	msgAction    = "Policy has invalid action"
	msgResource  = "Policy has invalid resource"
	msgEmpty     = "Could not parse the policy: Statement is empty!"
	msgMismatch  = "Action does not apply to any resource(s) in statement"
	msgKey       = "Policy has an invalid condition key"
	msgKeyAction = "Conditions do not apply to combination of actions and resources in statement"
	msgTooLong   = "Normalized policy document exceeds the maximum allowed size of 20480 bytes"

	msgNoPrincipal = "Policy document should not specify a principal."
	msgVendor      = "Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc."
	msgARN         = `must be in ARN format or "*".` // behind the resource
)

// Policy is a document that was read.
type Policy struct {
	identity   bool // it stands with whom it is about
	statements []statement
	public     bool
	keys       map[string]bool // the condition keys that it names, without what stands behind '/'
}

// statement is one rule of a policy. It speaks of a request when all its elements match.
type statement struct {
	effect     Effect
	principals *principals
	actions    matcher
	resources  matcher
	conditions []condition
}

// matcher is an Action or Resource element, or its negation.
type matcher struct {
	negated  bool
	texts    []string // as they were written
	patterns []pattern
}

// Parse reads a bucket's policy. It refuses, with an *Error, what is not the language, but asks nothing of a bucket:
// see Check.
func Parse(document []byte) (*Policy, error) { return parse(document, false) }

// ParseIdentity reads a policy that stands with the one whom it is about, and so names no principal. See CheckIdentity.
func ParseIdentity(document []byte) (*Policy, error) { return parse(document, true) }

func parse(document []byte, identity bool) (*Policy, error) {
	if len(document) > SizeMax {
		return nil, malformed(msgTooLong)
	}
	if len(document) == 0 || document[0] != '{' {
		return nil, malformed(msgNotJSON)
	}
	root, err := parseJSON(document)
	switch {
	case errors.Is(err, errDuplicate), errors.Is(err, errDepth):
		return nil, malformed(msgSyntax)
	case err != nil:
		return nil, malformed(msgNotJSON)
	}
	p := &Policy{identity: identity, keys: make(map[string]bool)}
	if err := p.read(&root); err != nil {
		return nil, err
	}
	for i := range p.statements {
		p.public = p.public || p.statements[i].public()
		p.statements[i].addKeys(p.keys)
	}
	return p, nil
}

// version2012 is the language with variables; the one before it takes them for text (IAM: "JSON policy elements:
// Version").
const (
	version2008 = "2008-10-17"
	version2012 = "2012-10-17"
)

func (p *Policy) read(root *node) error {
	variables := false
	var statements *node
	for i := range root.members {
		m := &root.members[i]
		switch m.name {
		case "Version":
			if m.value.kind != textNode || m.value.text != version2008 && m.value.text != version2012 {
				return malformed(msgVersion)
			}
			variables = m.value.text == version2012
		case "Id":
			if m.value.kind != textNode {
				return malformed(msgSyntax)
			}
		case "Statement":
			statements = &m.value
		default:
			return malformed("Unknown field " + m.name)
		}
	}
	if statements == nil {
		return malformed("Missing required field Statement")
	}
	list := statements.list()
	if len(list) == 0 {
		return malformed(msgEmpty)
	}
	for i := range list {
		s, err := p.parseStatement(&list[i], variables)
		if err != nil {
			return err
		}
		p.statements = append(p.statements, s)
	}
	return nil
}

func (p *Policy) parseStatement(n *node, variables bool) (s statement, err error) {
	if n.kind != objectNode {
		return s, malformed(msgSyntax)
	}
	seen := make(map[string]bool)
	for i := range n.members {
		m := &n.members[i]
		name := strings.TrimPrefix(m.name, "Not")
		if name == "Principal" || name == "Action" || name == "Resource" {
			if seen[name] {
				return s, malformed(msgSyntax)
			}
			seen[name] = true
		}
		seen[m.name] = true
		if err := s.element(m, variables); err != nil {
			return s, err
		}
	}
	if p.identity {
		if seen["Principal"] {
			return s, malformed(msgNoPrincipal)
		}
		s.principals, seen["Principal"] = &principals{everyone: true}, true
	}
	for _, name := range []string{"Effect", "Principal", "Action", "Resource"} {
		if !seen[name] {
			return s, malformed("Missing required field " + name)
		}
	}
	return s, nil
}

// element reads one member of a statement.
func (s *statement) element(m *member, variables bool) (err error) {
	switch m.name {
	case "Sid":
		if m.value.kind != textNode {
			return malformed(msgSyntax)
		}
	case "Effect":
		switch {
		case m.value.kind == textNode && m.value.text == "Allow":
			s.effect = Allow
		case m.value.kind == textNode && m.value.text == "Deny":
			s.effect = Deny
		default:
			return malformed("Invalid effect: " + m.value.text)
		}
	case "Principal", "NotPrincipal":
		s.principals, err = parsePrincipals(&m.value, m.name == "NotPrincipal")
	case "Action", "NotAction":
		s.actions, err = parseMatcher(&m.value, msgAction, strings.ToLower, syntax{wildcards: true})
		s.actions.negated = m.name == "NotAction"
	case "Resource", "NotResource":
		s.resources, err = parseMatcher(&m.value, msgResource, nil, syntax{wildcards: true, variables: variables})
		s.resources.negated = m.name == "NotResource"
	case "Condition":
		s.conditions, err = parseConditions(&m.value, variables)
	default:
		return malformed("Unknown field " + m.name)
	}
	return err
}

func parseMatcher(n *node, message string, change func(string) string, s syntax) (m matcher, err error) {
	list := n.list()
	if len(list) == 0 {
		return m, malformed(message)
	}
	for i := range list {
		if list[i].kind != textNode || list[i].text == "" {
			return m, malformed(message)
		}
		text := list[i].text
		if change != nil {
			text = change(text)
		}
		p, ok := compilePattern(text, s)
		if !ok {
			return m, malformed(message)
		}
		m.texts, m.patterns = append(m.texts, text), append(m.patterns, p)
	}
	return m, nil
}
