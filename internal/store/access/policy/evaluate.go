package policy

import (
	"maps"
	"slices"
	"strings"
)

// Request is a question to a policy.
type Request struct {
	Principal Principal
	Action    string  // "s3:GetObject"
	Resource  string  // "arn:aws:s3:::bucket" or "arn:aws:s3:::bucket/key"
	Context   Context // what conditions and variables ask for
}

// ResourceARN is how a policy names a bucket, or an object in it.
func ResourceARN(bucket, key string) string {
	if key == "" {
		return resourcePrefix + bucket
	}
	return resourcePrefix + bucket + "/" + key
}

const resourcePrefix = "arn:aws:s3:::"

// Evaluate says what the policy has to say: a Deny counts more than any Allow, wherever they stand (IAM: "Policy
// evaluation logic").
func (p *Policy) Evaluate(r Request) Verdict {
	r.Action = strings.ToLower(r.Action)
	verdict := Silent
	for i := range p.statements {
		s := &p.statements[i]
		if verdict == Allowed && s.effect == Allow || !s.speaksOf(&r) {
			continue
		}
		if s.effect == Deny {
			return Denied
		}
		verdict = Allowed
	}
	return verdict
}

// speaksOf tells whether all elements of the statement match.
func (s *statement) speaksOf(r *Request) bool {
	if !s.principals.speakOf(r.Principal, s.effect) {
		return false
	}
	if matches, _ := s.actions.matches(r.Action, r.Context); !matches {
		return false
	}
	if matches, ok := s.resources.matches(r.Resource, r.Context); !matches || !ok && s.effect == Allow {
		return false
	}
	for i := range s.conditions {
		if holds, ok := s.conditions[i].holds(r.Context); !holds || !ok && s.effect == Allow {
			return false
		}
	}
	return true
}

// matches tells whether the element matches. ok is false when it is negated and has a variable without a value.
func (m *matcher) matches(text string, ctx Context) (matches, ok bool) {
	ok = true
	for _, p := range m.patterns {
		resolved, known := p.resolve(ctx)
		if !known {
			ok = ok && !m.negated
			continue
		}
		if resolved.match(text) {
			return !m.negated, true
		}
	}
	return m.negated, ok
}

// Mentions tells whether any condition or variable of the policy asks for the key, or for one that begins with it and
// '/'. The name is in lower case.
func (p *Policy) Mentions(key string) bool { return p.keys[key] }

func (s *statement) addKeys(keys map[string]bool) {
	add := func(key string) {
		name, _, _ := strings.Cut(key, "/")
		keys[name] = true
	}
	addPattern := func(p pattern) {
		for _, piece := range p {
			if piece.kind == variable {
				add(piece.text)
			}
		}
	}
	for _, p := range s.resources.patterns {
		addPattern(p)
	}
	for _, c := range s.conditions {
		add(c.key)
		for _, o := range c.operands {
			for _, p := range o.patterns {
				addPattern(p)
			}
		}
	}
}

// Users are the ARNs of the users that the policy names as principals: all of them should exist.
func (p *Policy) Users() []string {
	users := make(map[string]bool)
	for i := range p.statements {
		maps.Copy(users, p.statements[i].principals.users)
	}
	return slices.Sorted(maps.Keys(users))
}

// Accounts are the canonical ids of the accounts that the policy names as principals, each once: all of them should
// exist.
func (p *Policy) Accounts() []string {
	var accounts []string
	seen := make(map[string]bool)
	add := func(account string) {
		if !seen[account] {
			seen[account] = true
			accounts = append(accounts, account)
		}
	}
	for i := range p.statements {
		for account := range p.statements[i].principals.accounts {
			add(account)
		}
		for user := range p.statements[i].principals.users {
			account, _, _ := strings.Cut(strings.TrimPrefix(user, "arn:aws:iam::"), ":")
			add(account)
		}
	}
	return accounts
}
