package catalog

import (
	"cmp"
	"slices"

	"grange/internal/cluster/catalog/catalogpb"
)

func (t *tx) createUser(c *catalogpb.CreateUser) (*catalogpb.Result, error) {
	a, err := t.accountOf(c.GetAccount())
	if err != nil {
		return nil, err
	}
	if err := validUserName("user", c.GetName()); err != nil {
		return nil, err
	}
	if err := validKeyID(c.GetId()); err != nil {
		return nil, err
	}
	_, err = t.user(a.ID, c.GetName())
	if exists, err := found(err); err != nil {
		return nil, err
	} else if exists {
		return nil, refuse(ErrExists, "user %q of account %q", c.GetName(), a.Name)
	}
	u := User{ID: c.GetId(), Name: c.GetName(), Account: a.ID, Created: t.now}
	t.set(t.userKey(a.ID, u.Name), toUser(u))
	return &catalogpb.Result{User: toUser(u)}, nil
}

// userOf is a user of the account that a command names.
func (t *tx) userOf(rawAccount []byte, name string) (User, error) {
	a, err := t.accountOf(rawAccount)
	if err != nil {
		return User{}, err
	}
	return t.user(a.ID, name)
}

// deleteUser removes a user without keys, and its policies with it.
func (t *tx) deleteUser(c *catalogpb.DeleteUser) (*catalogpb.Result, error) {
	u, err := t.userOf(c.GetAccount(), c.GetName())
	if err != nil {
		return nil, err
	}
	keys, err := t.names(t.userKeysPrefix(u.Account, u.Name), 1)
	if err != nil {
		return nil, err
	}
	if len(keys) > 0 {
		return nil, refuse(ErrInUse, "user %q has the key %q", u.Name, keys[0])
	}
	t.delete(t.userKey(u.Account, u.Name))
	return done()
}

// setUserPolicy sets a policy of a user, or deletes it. What it says was checked by the proposer, who knows the
// language.
func (t *tx) setUserPolicy(c *catalogpb.SetUserPolicy) (*catalogpb.Result, error) {
	u, err := t.userOf(c.GetAccount(), c.GetUser())
	if err != nil {
		return nil, err
	}
	if err := validUserName("policy", c.GetName()); err != nil {
		return nil, err
	}
	i, existed := slices.BinarySearchFunc(u.Policies, c.GetName(),
		func(p UserPolicy, name string) int { return cmp.Compare(p.Name, name) })
	switch {
	case c.Document == nil && !existed:
		return nil, refuse(ErrNotFound, "policy %q of user %q", c.GetName(), u.Name)
	case c.Document == nil:
		u.Policies = slices.Delete(u.Policies, i, i+1)
	case existed:
		u.Policies[i].Document = c.GetDocument()
	default:
		u.Policies = slices.Insert(u.Policies, i, UserPolicy{Name: c.GetName(), Document: c.GetDocument()})
	}
	size := 0
	for _, p := range u.Policies {
		size += len(p.Name) + len(p.Document)
	}
	if size > PoliciesMax {
		return nil, refuse(ErrLimit, "policies of user %q: %d bytes, at most %d together", u.Name, size, PoliciesMax)
	}
	t.set(t.userKey(u.Account, u.Name), toUser(u))
	return &catalogpb.Result{Existed: existed, User: toUser(u)}, nil
}

// giveToUser makes a new key that of a user.
func (t *tx) giveToUser(k *AccessKey, name string) error {
	u, err := t.user(k.Account, name)
	if err != nil {
		return err
	}
	k.User = u.Name
	if err := byPoliciesOnly(k, k.CreateBuckets, k.Narrowed); err != nil {
		return err
	}
	t.mark(t.userKeyKey(k))
	return nil
}

// byPoliciesOnly refuses rights that are given to a user's key itself: there is one place where they stand, the user's
// policies.
func byPoliciesOnly(k *AccessKey, createBuckets, narrows bool) error {
	if k.User != "" && (createBuckets || narrows) {
		return refuse(ErrInvalid, "key %q belongs to user %q, whose policies say what it may do", k.ID, k.User)
	}
	return nil
}
