package policy

import "strings"

// CheckIdentity holds a policy of ParseIdentity against what one may say: actions of any service, of which those of the
// vocabulary's services must exist, and resources in the form of an ARN. Unlike AWS it refuses actions and condition
// keys of S3 that there are not: a misspelt denial would deny nothing. The error is an *Error.
func (p *Policy) CheckIdentity(v Vocabulary) error {
	for i := range p.statements {
		if err := p.statements[i].checkIdentity(v); err != nil {
			return err
		}
	}
	return nil
}

func (s *statement) checkIdentity(v Vocabulary) error {
	for i, text := range s.actions.texts {
		vendor, _, ok := strings.Cut(text, ":")
		switch {
		case text == "*":
		case !ok || vendor == "" || strings.ContainsAny(vendor, "*?"):
			return malformed(msgVendor)
		case v.serves(vendor) && !v.has(s.actions.patterns[i]):
			return malformed("Policy has invalid action: " + text)
		}
	}
	for _, text := range s.resources.texts {
		if text != "*" && (!strings.HasPrefix(text, "arn:") || len(splitARN(text)) != arnParts) {
			return malformed("Resource " + text + " " + msgARN)
		}
	}
	for i := range s.conditions {
		name, _, tagged := strings.Cut(s.conditions[i].key, "/")
		vendor, _, ok := strings.Cut(name, ":")
		_, known := conditionKeys[name]
		switch {
		case !ok:
			return malformed(msgVendor)
		case (vendor == "aws" || v.serves(vendor)) && (!known || tagged != taggedKeys[name]):
			return malformed(msgKey + ": " + s.conditions[i].key)
		}
	}
	return nil
}

// serves tells whether there are actions of the service.
func (v Vocabulary) serves(vendor string) bool {
	for action := range v {
		if strings.HasPrefix(action, vendor+":") {
			return true
		}
	}
	return false
}

// has tells whether a pattern names an action.
func (v Vocabulary) has(p pattern) bool {
	for action := range v {
		if p.match(action) {
			return true
		}
	}
	return false
}
