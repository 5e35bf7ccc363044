package access

import (
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access/policy"
)

// Principal is who asks, as signing in found out: whose rights it has, by which credential, what narrows them, and
// until when. Decisions, logs and events go by it alone, however somebody signed in. It is read-only. The zero value is
// nobody, to whom nothing is allowed.
type Principal struct {
	// Account is the one whose rights the principal has, or some of them; zero for Anonymous and the Administrator.
	Account id.Account
	// User is the user of the account who asks; nil: the account itself.
	User *catalog.User
	// Person is who asks, where it is somebody who has logged in; nil: a program.
	Person *Person
	// Credential is what the principal has shown.
	Credential Credential

	// Narrowed: of the account's buckets the principal has only the rights in Scope.
	Narrowed bool
	Scope    []catalog.Grant
	// CreateBuckets: the account itself may make buckets. For a user that is the policies' to say.
	CreateBuckets bool
	// Policies are those of the user, and the one that narrows the session; nil: there are none.
	Policies *Policies

	// Ends is when the credential ends; zero: never by itself.
	Ends    time.Time
	refusal string // why the principal may do nothing; empty: it may do something
}

// Person is what decisions need to know of a member of the association.
type Person struct {
	ID            string
	Name          string
	Administrator bool // looks after the cluster and all people
}

// CredentialKind is by what somebody signed in.
type CredentialKind uint8

const (
	// Unidentified: nobody signed in, and nobody was let in without. It is the zero value, so that a Principal that was
	// forgotten may do nothing.
	Unidentified CredentialKind = iota
	// NoCredential: anybody may be it.
	NoCredential
	// KeySignature: a signature with an access key.
	KeySignature
	// SessionSignature: a signature with credentials that hold for a while, and were given for an access key.
	SessionSignature
	// AdminToken: the token of the admin API.
	AdminToken
	// BrowserSession: the cookie that a browser got when somebody logged in there.
	BrowserSession
)

// Credential is by what a principal signed in.
type Credential struct {
	Kind CredentialKind
	// ID names the credential in logs, and in grants to it; empty: it has no name. That of a session is its access key's.
	ID string
	// Issued is when a session began; zero for others.
	Issued time.Time
	// Key is the access key that signed, or for which the session was given; nil: there is none. It has the secret, and
	// is left out where a Principal is written to a log.
	Key *catalog.AccessKey `json:"-"`
}

// KeyID names the access key, to which other accounts can give rights; empty: there is none.
func (c *Credential) KeyID() string {
	if c.Key == nil {
		return ""
	}
	return c.Key.ID
}

var (
	// Anonymous is somebody without any credential.
	Anonymous = &Principal{Credential: Credential{Kind: NoCredential}}
	// Administrator is who has the token of the admin API.
	Administrator = &Principal{Credential: Credential{Kind: AdminToken}}
)

// IsAnonymous tells whether nobody in particular asks.
func (p *Principal) IsAnonymous() bool { return p.Credential.Kind == NoCredential }

// Usable tells whether the principal is somebody, and may ask for anything at the time; if not, the reason why.
func (p *Principal) Usable(now time.Time) (reason string, ok bool) {
	switch {
	case p == nil || p.Credential.Kind == Unidentified:
		return ReasonNotIdentified, false
	case p.refusal != "":
		return p.refusal, false
	case p.Ends.IsZero() || now.Before(p.Ends):
		return "", true
	case p.Credential.Kind == SessionSignature:
		return ReasonSessionEnded, false
	default:
		return ReasonExpired, false
	}
}

// whole tells whether the principal may do all that its account may.
func (p *Principal) whole() bool { return !p.IsAnonymous() && !p.Narrowed && p.User == nil }

// Rights are those that a principal has on a bucket itself, without any policy: none for a user.
func (p *Principal) Rights(b *catalog.Bucket) catalog.Rights {
	switch {
	case p.IsAnonymous():
		return 0
	case p.Account == b.Account && p.whole():
		return catalog.AllRights
	}
	var rights catalog.Rights
	if p.Account == b.Account {
		for _, g := range p.Scope {
			if g.Bucket == b.ID {
				rights |= g.Rights
			}
		}
		return rights
	}
	for _, g := range b.Grants {
		if p.Credential.Key != nil && g.AccessKeyID == p.Credential.Key.ID {
			rights |= g.Rights
		}
	}
	return rights
}

// ARN is how policies name the principal: the user, or the account itself. Somebody without an account has none.
func (p *Principal) ARN() string {
	if p.User == nil {
		return policy.RootARN(p.Account.String())
	}
	return UserARN(p.User)
}

// ID is what aws:userid is in policies: that of the user, or of the account itself.
func (p *Principal) ID() string {
	if p.User == nil {
		return p.Account.String()
	}
	return p.User.ID
}

// UserARN is how policies name a user.
func UserARN(u *catalog.User) string { return policy.UserARN(u.Account.String(), u.Name) }
