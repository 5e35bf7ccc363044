package access

import (
	"errors"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/store/access/policy"
	"grange/internal/store/access/session"
)

// identityDocument is the name under which a Cache keeps policies of users and sessions.
const identityDocument = "identity"

// Policies are what a user's and a session's policies say, ready for decisions. They are read-only. Those of somebody
// who has none are nil.
type Policies struct {
	user    []*policy.Policy
	session *policy.Policy // nil: none
	broken  error
}

// newPolicies reads the policies of a user and of a session, each of which may be nil, through the cache if there is
// one.
func newPolicies(c *Cache, u *catalog.User, s *session.Session) *Policies {
	if u == nil && (s == nil || len(s.Policy) == 0) {
		return nil
	}
	p := new(Policies)
	read := func(text []byte) *policy.Policy {
		one, err := cached(c, identityDocument, text, policy.ParseIdentity)
		p.broken = errors.Join(p.broken, err)
		return one
	}
	if u != nil {
		for _, stored := range u.Policies {
			p.user = append(p.user, read(stored.Document))
		}
	}
	if s != nil && len(s.Policy) > 0 {
		p.session = read(s.Policy)
	}
	return p
}

// Mentions tells whether a policy asks for the condition key; see policy.Policy.
func (p *Policies) Mentions(key string) bool {
	if p == nil || p.broken != nil {
		return false
	}
	mentions := func(one *policy.Policy) bool { return one.Mentions(key) }
	return p.session != nil && mentions(p.session) || slices.ContainsFunc(p.user, mentions)
}

// NeedsTags tells whether a policy asks for the tags that the object has, for an action to which they belong.
func (p *Policies) NeedsTags(a Action) bool { return taggedActions[a] && p.Mentions(existingTag) }

// askOwn asks the policies that came with the key. reason is why it may not be done, whatever others say; else own is
// what the user's policies say, and Silent for the account itself.
func (r *Request) askOwn() (own policy.Verdict, reason string) {
	p := r.Who.Policies
	switch {
	case p == nil:
		return policy.Silent, ""
	case p.broken != nil:
		return policy.Denied, ReasonUserBroken
	}
	q := r.question()
	for _, one := range p.user {
		switch one.Evaluate(q) {
		case policy.Denied:
			return policy.Denied, ReasonUserDenied
		case policy.Allowed:
			own = policy.Allowed
		case policy.Silent:
		}
	}
	if p.session != nil && p.session.Evaluate(q) != policy.Allowed {
		return policy.Denied, ReasonSession
	}
	return own, ""
}
