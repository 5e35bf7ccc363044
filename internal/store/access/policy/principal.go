package policy

import "strings"

// Principal is who asks.
type Principal struct {
	Anonymous bool
	Account   string // canonical id: 64 hexadecimal digits
	User      string // arn:aws:iam::<account>:user/<name>; empty for the account itself
	// Whole says that who asks may do all that the account may. Others of the account are not given what a policy allows
	// to the account; what it denies to the account it denies to all of them.
	Whole bool
	// Delegated says that the account lets the user do this if it may itself: what a policy allows to the account is for
	// the user then.
	Delegated bool
}

// UserARN is how a policy names a user of an account.
func UserARN(account, name string) string { return "arn:aws:iam::" + account + ":user/" + name }

// RootARN is how a policy names an account itself.
func RootARN(account string) string { return "arn:aws:iam::" + account + ":root" }

// SplitUserARN takes the name of a user apart.
func SplitUserARN(arn string) (account, name string, ok bool) {
	rest, ok := strings.CutPrefix(arn, "arn:aws:iam::")
	account, name, isUser := strings.Cut(rest, ":user/")
	return account, name, ok && isUser
}

// principals is the Principal or NotPrincipal element of a statement.
type principals struct {
	negated  bool
	everyone bool
	accounts map[string]bool
	users    map[string]bool
}

// speakOf tells whether the statement with the element is about who asks.
func (p *principals) speakOf(who Principal, e Effect) bool {
	user := !who.Anonymous && p.users[who.User]
	account := !who.Anonymous && p.accounts[who.Account]
	switch {
	case !p.negated && e == Allow:
		return p.everyone || user || account && (who.Whole || who.Delegated)
	case !p.negated:
		return p.everyone || user || account
	case e == Allow:
		return !p.everyone && !user && !account
	default: // whom the element names is spared: the user by name, the account's full users with it
		return !p.everyone && !user && (!account || !who.Whole)
	}
}

const (
	typeAWS       = "AWS"
	typeCanonical = "CanonicalUser"
	typeService   = "Service"
	typeFederated = "Federated"
)

func parsePrincipals(n *node, negated bool) (*principals, error) {
	p := &principals{negated: negated, accounts: make(map[string]bool), users: make(map[string]bool)}
	if n.kind == textNode {
		if n.text != "*" {
			return nil, malformed(msgPrincipal)
		}
		p.everyone = true
		return p, nil
	}
	if n.kind != objectNode || len(n.members) == 0 {
		return nil, malformed(msgPrincipal)
	}
	for _, m := range n.members {
		values := m.value.list()
		if len(values) == 0 {
			return nil, malformed(msgPrincipal)
		}
		for i := range values {
			if values[i].kind != textNode || !p.add(m.name, values[i].text) {
				return nil, malformed(msgPrincipal)
			}
		}
	}
	return p, nil
}

// add takes one principal in; false if it is none.
func (p *principals) add(kind, text string) bool {
	switch kind {
	case typeAWS:
		return p.addAWS(text)
	case typeCanonical:
		if !isAccount(text) {
			return false
		}
		p.accounts[text] = true
		return true
	case typeService, typeFederated: // nobody here
		return text != "" && !strings.ContainsAny(text, "*?")
	default:
		return false
	}
}

func (p *principals) addAWS(text string) bool {
	if text == "*" {
		p.everyone = true
		return true
	}
	if isAccount(text) {
		p.accounts[text] = true
		return true
	}
	rest, ok := strings.CutPrefix(text, "arn:aws:iam::")
	if !ok {
		return false
	}
	account, who, _ := strings.Cut(rest, ":")
	name, isUser := strings.CutPrefix(who, "user/")
	switch {
	case !isAccount(account):
		return false
	case who == "root":
		p.accounts[account] = true
		return true
	case isUser && name != "" && !strings.ContainsAny(name, "*?"):
		p.users[text] = true
		return true
	default:
		return false
	}
}

// isAccount tells whether the text has the form of an account's canonical id.
func isAccount(text string) bool {
	if len(text) != 64 {
		return false
	}
	return strings.Trim(text, "0123456789abcdef") == ""
}
