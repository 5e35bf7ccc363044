package access

import (
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/store/access/session"
)

// Identity is what the catalog says of an access key id: the key, whose it is, and the session in which it signs. Who
// sent the id need not be that.
type Identity struct {
	Key     *catalog.AccessKey
	User    *catalog.User    // nil: the key is the account's own
	Session *session.Session // nil: the key signs itself

	secret string
}

// Secret is what such a signature is made with.
func (i *Identity) Secret() string { return i.secret }

// Principal is who asks once the signature was verified. Its policies are read through the cache if there is one.
func (i *Identity) Principal(c *Cache) *Principal {
	k, u, s := i.Key, i.User, i.Session
	p := &Principal{
		Account: k.Account, User: u, Credential: Credential{Kind: KeySignature, ID: k.ID, Key: k},
		Narrowed: k.Narrowed || len(k.Scope) > 0, Scope: k.Scope, CreateBuckets: k.CreateBuckets,
		Policies: newPolicies(c, u, s), Ends: k.Expires,
	}
	if s != nil {
		p.Credential.Kind, p.Credential.Issued = SessionSignature, s.Issued
		if p.Ends.IsZero() || s.Expires.Before(p.Ends) {
			p.Ends = s.Expires
		}
	}
	switch {
	case (u == nil) != (k.User == "") || u != nil && (u.Name != k.User || u.Account != k.Account), s != nil && !s.Of(k):
		p.refusal = ReasonNotIdentified
	case k.Disabled:
		p.refusal = ReasonDisabled
	case k.AccountClosed:
		p.refusal = ReasonAccountClosed
	case k.IssuerLapsed:
		p.refusal = ReasonIssuerLapsed
	}
	return p
}

// SessionKeySetting is the name of the setting that holds the cluster's key of sessions.
const SessionKeySetting = "session-key"

// Identify finds out whose an access key id is. token is the session token that came with it; empty: none. It is
// catalog.ErrNotFound when there is no such key, and session.ErrInvalid when the token is none, not that of the id, or
// revoked.
func Identify(v catalog.View, keyID, token string) (*Identity, error) {
	i := new(Identity)
	if token != "" {
		var err error
		if i.Session, i.secret, err = openSession(v, keyID, token); err != nil {
			return nil, err
		}
		keyID = i.Session.AccessKeyID
	}
	key, err := v.AccessKey(keyID)
	switch {
	case i.Session != nil && (errors.Is(err, catalog.ErrNotFound) || err == nil && !i.Session.Of(key)):
		return nil, session.ErrInvalid
	case err != nil:
		return nil, err
	case i.Session == nil:
		i.secret = key.Secret
	}
	i.Key = key
	if key.User != "" {
		i.User, err = v.User(key.Account, key.User)
	}
	return i, err
}

func openSession(v catalog.View, keyID, token string) (*session.Session, string, error) {
	stored, err := v.Setting(SessionKeySetting)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, "", session.ErrInvalid // there was never one
	}
	if err != nil {
		return nil, "", err
	}
	key, err := session.ParseKey(stored.Value)
	if err != nil {
		return nil, "", err
	}
	return key.Open(keyID, token)
}
