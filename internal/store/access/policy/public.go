package policy

import "net/netip"

// Public tells whether the policy lets in just anybody (S3: "Blocking public access", the meaning of public): whether
// one of its Allow statements speaks of everyone without a condition that holds for a fixed set of people, accounts or
// addresses only. What it denies does not count.
func (p *Policy) Public() bool { return p.public }

func (s *statement) public() bool {
	if s.effect == Deny || !s.principals.negated && !s.principals.everyone {
		return false
	}
	for i := range s.conditions {
		if s.conditions[i].fixes() {
			return false
		}
	}
	return true
}

// fixingKeys are the condition keys by which a statement is for a fixed set (S3: "Blocking public access"). Those of
// networks of AWS have no value here, so that what asks for them is for nobody.
var fixingKeys = map[string]bool{
	"aws:principalarn": true, "aws:principalaccount": true, "aws:principalorgid": true, "aws:principalorgpaths": true,
	"aws:userid":   true,
	"aws:sourceip": true, "aws:sourcearn": true, "aws:sourcevpc": true, "aws:sourcevpce": true, "aws:sourceowner": true,
	"aws:sourceaccount": true, "s3:dataaccesspointarn": true, "s3:dataaccesspointaccount": true,
}

// fixes tells whether the condition holds for a fixed set only.
func (c *condition) fixes() bool {
	if !fixingKeys[c.key] || c.operator.negated || c.ifExists || c.quantifier == forAll {
		return false
	}
	for i := range c.operands {
		if !c.operator.fixed(&c.operands[i]) {
			return false
		}
	}
	return true
}

func (op *operator) fixed(o *operand) bool {
	switch op.kind {
	case kindText, kindFold, kindLike, kindARN:
		for _, p := range o.patterns {
			if p.has(anyOne, anyMany, variable) {
				return false
			}
		}
		return true
	case kindAddress:
		return narrow(o.prefix)
	default:
		return false
	}
}

// narrow tells whether a range of addresses is small enough to be no public: /8 or smaller for IPv4, /32 or smaller for
// IPv6.
func narrow(p netip.Prefix) bool {
	if p.Addr().Is4() {
		return p.Bits() >= 8
	}
	return p.Bits() >= 32
}
