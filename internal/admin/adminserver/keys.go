package adminserver

import (
	"context"
	"net/http"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/store/access"
)

// AccessKeys is what the API needs of a *people.People to change keys, grants and users, with entries in the journal.
type AccessKeys interface {
	CreateAccessKey(ctx context.Context, by people.Actor, o catalog.KeyOptions) (catalog.AccessKey, error)
	ImportAccessKey(
		ctx context.Context, by people.Actor, keyID, secret string, o catalog.KeyOptions,
	) (catalog.AccessKey, error)
	UpdateAccessKey(ctx context.Context, by people.Actor, keyID string, u catalog.KeyUpdate) (catalog.AccessKey, error)
	RotateAccessKey(ctx context.Context, by people.Actor, keyID string) (catalog.AccessKey, error)
	DeleteAccessKey(ctx context.Context, by people.Actor, keyID string) error
	GrantBucket(ctx context.Context, by people.Actor, b id.Bucket, keyID string, r catalog.Rights) error
	RevokeBucket(ctx context.Context, by people.Actor, b id.Bucket, keyID string, r catalog.Rights) error
	CreateUser(ctx context.Context, by people.Actor, a id.Account, name string) (catalog.User, error)
	DeleteUser(ctx context.Context, by people.Actor, a id.Account, name string) error
	SetUserPolicy(
		ctx context.Context, by people.Actor, a id.Account, user, name string, document []byte,
	) (catalog.User, error)
}

var rightBits = []struct {
	right admin.Right
	bit   catalog.Rights
}{
	{admin.ReadRight, catalog.Read},
	{admin.WriteRight, catalog.Write},
	{admin.OwnerRight, catalog.Owner},
}

func toRights(bits catalog.Rights) []admin.Right {
	rights := []admin.Right{}
	for _, row := range rightBits {
		if bits&row.bit != 0 {
			rights = append(rights, row.right)
		}
	}
	return rights
}

func fromRights(rights []admin.Right) (bits catalog.Rights, err error) {
	for _, r := range rights {
		known := false
		for _, row := range rightBits {
			if r == row.right {
				bits, known = bits|row.bit, true
			}
		}
		if !known {
			return 0, invalid("right %q: use read, write or owner", r)
		}
	}
	if bits == 0 {
		return 0, invalid("no rights are named: use read, write or owner")
	}
	return bits, nil
}

// toKey shows a key without its secret.
func toKey(v catalog.View, k catalog.AccessKey) (admin.Key, error) {
	account, err := accountName(v, k.Account)
	if err != nil {
		return admin.Key{}, err
	}
	out := admin.Key{
		ID: k.ID, Name: k.Name, Account: account, AccountID: k.Account.String(), User: k.User, Created: k.Created,
		Disabled: k.Disabled, CreateBuckets: k.CreateBuckets, Narrowed: k.Narrowed, Lapsed: k.IssuerLapsed,
	}
	if !k.Expires.IsZero() {
		out.Expires = &k.Expires
	}
	for _, g := range k.Scope {
		b, err := v.Bucket(g.Bucket)
		if err != nil {
			return admin.Key{}, err
		}
		out.Scope = append(out.Scope, admin.Grant{Bucket: b.Name, Rights: toRights(g.Rights)})
	}
	return out, nil
}

func fromScope(v catalog.View, scope []admin.Grant) ([]catalog.Grant, error) {
	grants := make([]catalog.Grant, 0, len(scope))
	for _, g := range scope {
		b, err := v.BucketByName(g.Bucket)
		if err != nil {
			return nil, err
		}
		rights, err := fromRights(g.Rights)
		if err != nil {
			return nil, err
		}
		grants = append(grants, catalog.Grant{Bucket: b.ID, Rights: rights})
	}
	return grants, nil
}

func (s *Server) listKeys(r *http.Request) (admin.KeyList, error) {
	p, err := pageOf(r)
	if err != nil {
		return admin.KeyList{}, err
	}
	v, account, err := optionalAccount(r.Context(), s.o.Catalog, r.URL.Query().Get("account"))
	if err != nil {
		return admin.KeyList{}, err
	}
	var keys []catalog.AccessKey
	l := admin.KeyList{Keys: []admin.Key{}}
	if account == nil {
		keys, l.Next, err = v.AccessKeys(p)
	} else {
		keys, l.Next, err = v.AccountKeys(*account, p)
	}
	if err != nil {
		return admin.KeyList{}, err
	}
	for _, k := range keys {
		shown, err := toKey(v, k)
		if err != nil {
			return admin.KeyList{}, err
		}
		l.Keys = append(l.Keys, shown)
	}
	return l, nil
}

// keyOptions reads what a new key should be.
func (s *Server) keyOptions(r *http.Request, n admin.NewKey) (o catalog.KeyOptions, err error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return o, err
	}
	scope, err := fromScope(v, n.Scope)
	o = catalog.KeyOptions{
		Name: n.Name, Account: n.Account, User: n.User, CreateBuckets: n.CreateBuckets,
		Narrowed: n.Narrowed, Scope: scope,
	}
	if n.Expires != nil {
		o.Expires = *n.Expires
	}
	return o, err
}

// answerKey shows a key as it is after a change.
func (s *Server) answerKey(r *http.Request, k catalog.AccessKey, secret bool) (admin.Key, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.Key{}, err
	}
	shown, err := toKey(v, k)
	if secret {
		shown.Secret = k.Secret
	}
	return shown, err
}

func (s *Server) createKey(r *http.Request, n admin.NewKey) (admin.Key, error) {
	o, err := s.keyOptions(r, n)
	if err != nil {
		return admin.Key{}, err
	}
	if n.ID != "" || n.Secret != "" {
		return admin.Key{},
			invalid("id and secret are drawn by the node: use /v1/keys/import for a key that exists elsewhere")
	}
	k, err := s.o.People.CreateAccessKey(r.Context(), operator(r), o)
	if err != nil {
		return admin.Key{}, err
	}
	return s.answerKey(r, k, true)
}

func (s *Server) importKey(r *http.Request, n admin.NewKey) (admin.Key, error) {
	o, err := s.keyOptions(r, n)
	if err != nil {
		return admin.Key{}, err
	}
	k, err := s.o.People.ImportAccessKey(r.Context(), operator(r), n.ID, n.Secret, o)
	if err != nil {
		return admin.Key{}, err
	}
	return s.answerKey(r, k, false)
}

func (s *Server) getKey(r *http.Request) (admin.Key, error) {
	secret := r.URL.Query().Get("secret") == "true"
	if secret && !s.allowed(r, access.AdminReadSecrets) {
		return admin.Key{}, errUnauthorized
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.Key{}, err
	}
	k, err := v.AccessKey(r.PathValue("key"))
	if err != nil {
		return admin.Key{}, err
	}
	return s.answerKey(r, *k, secret)
}

func (s *Server) changeKey(r *http.Request, ch admin.KeyChange) (admin.Key, error) {
	u := catalog.KeyUpdate{Name: ch.Name, Disabled: ch.Disabled, CreateBuckets: ch.CreateBuckets, Narrowed: ch.Narrowed}
	if ch.Expires != nil {
		u.Expires = new(laterOrNever(*ch.Expires))
	}
	if ch.Scope != nil {
		v, err := s.o.Catalog.Read(r.Context())
		if err != nil {
			return admin.Key{}, err
		}
		scope, err := fromScope(v, *ch.Scope)
		if err != nil {
			return admin.Key{}, err
		}
		u.Scope = &scope
	}
	var k catalog.AccessKey
	var err error
	if u != (catalog.KeyUpdate{}) || !ch.RotateSecret {
		k, err = s.o.People.UpdateAccessKey(r.Context(), operator(r), r.PathValue("key"), u)
	}
	if err == nil && ch.RotateSecret {
		k, err = s.o.People.RotateAccessKey(r.Context(), operator(r), r.PathValue("key"))
	}
	if err != nil {
		return admin.Key{}, err
	}
	return s.answerKey(r, k, ch.RotateSecret)
}

// laterOrNever makes the zero time of JSON the zero time of Go, in any zone.
func laterOrNever(t time.Time) time.Time {
	if t.Year() <= 1 {
		return time.Time{}
	}
	return t
}

func (s *Server) deleteKey(r *http.Request) error {
	return s.o.People.DeleteAccessKey(r.Context(), operator(r), r.PathValue("key"))
}
