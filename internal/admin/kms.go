package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/kms"
)

// KMSKey is a key by name, with which clients ask for their objects to be encrypted. What it encrypts with is never
// told.
type KMSKey struct {
	Name     string     `json:"name"`
	ARN      string     `json:"arn"`   // by which answers to clients name it
	State    string     `json:"state"` // "enabled", "disabled" or "destroyed"
	Created  time.Time  `json:"created"`
	Gone     *time.Time `json:"destroyed,omitempty"` // when it was destroyed
	Versions int        `json:"versions"`            // one, and one more for each time that it was rotated
	Rotated  *time.Time `json:"rotated,omitempty"`   // when the newest version was drawn
	Accounts []string   `json:"accounts"`            // which may use it
	// Buckets have the key as their default; only in answers about one key.
	Buckets []string `json:"buckets,omitempty"`
}

// The states of a key by name.
const (
	KMSEnabled   = "enabled"
	KMSDisabled  = "disabled"
	KMSDestroyed = "destroyed"
)

// KMSKeyList is all keys by name, those that were destroyed included.
type KMSKeyList struct {
	Keys []KMSKey `json:"keys"`
}

// NewKMSKey makes a key by name.
type NewKMSKey struct {
	Name     string   `json:"name"`
	Accounts []string `json:"accounts,omitempty"` // which may use it, by name or id
}

// KMSKeyChange changes what is there.
type KMSKeyChange struct {
	Disabled *bool `json:"disabled,omitempty"`
	Rotate   bool  `json:"rotate,omitempty"` // draw a new version
}

func toKMSKey(v catalog.View, k *kms.Key) (KMSKey, error) {
	out := KMSKey{
		Name: k.Name, ARN: kms.ARN(k.Name), State: KMSEnabled, Created: k.Created, Versions: len(k.Versions),
		Accounts: []string{},
	}
	switch {
	case !k.Destroyed.IsZero():
		out.State, out.Gone = KMSDestroyed, &k.Destroyed
	case k.Disabled:
		out.State = KMSDisabled
	}
	if len(k.Versions) > 1 {
		out.Rotated = &k.Versions[0].Created
	}
	for _, a := range k.Accounts {
		name, err := accountName(v, a)
		if err != nil {
			return out, err
		}
		out.Accounts = append(out.Accounts, name)
	}
	return out, nil
}

// showKMSKey answers with a key and the buckets that have it as their default.
func (s *Server) showKMSKey(r *http.Request, k *kms.Key) (any, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	out, err := toKMSKey(v, k)
	if err != nil {
		return nil, err
	}
	out.Buckets, err = bucketsUnder(v, k.Name)
	return out, err
}

// bucketsUnder lists the buckets that have the key as their default.
func bucketsUnder(v catalog.View, key string) (names []string, err error) {
	for p := (catalog.Page{}); ; {
		buckets, next, err := v.Buckets(p)
		if err != nil {
			return nil, err
		}
		for _, b := range buckets {
			full, err := v.Bucket(b.ID)
			if errors.Is(err, catalog.ErrNotFound) {
				continue
			}
			if err != nil {
				return nil, err
			}
			if kms.Default(full.Config[store.EncryptionDocument]) == key {
				names = append(names, b.Name)
			}
		}
		if p.After = next; next == "" {
			return names, nil
		}
	}
}

// fromKMS is an error about a key by name for people.
func fromKMS(err error) error {
	if e, ok := errors.AsType[*kms.Error](err); ok {
		switch {
		case errors.Is(e, kms.ErrNotFound):
			return &Error{Code: NotFound, Message: "there is no key " + e.Name}
		case errors.Is(e, kms.ErrDestroyed):
			return &Error{Code: InUse, Message: fmt.Sprintf("the key %s was destroyed at %s, which nothing can take back",
				e.Name, e.Destroyed.Format(time.DateTime))}
		}
	}
	for _, known := range []struct {
		err  error
		code Code
	}{{kms.ErrInvalid, Invalid}, {kms.ErrExists, Exists}} {
		if errors.Is(err, known.err) {
			return &Error{Code: known.code, Message: err.Error()[len("kms: "):]}
		}
	}
	return err
}

func (s *Server) listKMSKeys(r *http.Request) (any, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	keys, err := kms.List(v)
	if err != nil {
		return nil, err
	}
	l := KMSKeyList{Keys: []KMSKey{}}
	for _, k := range keys {
		shown, err := toKMSKey(v, k)
		if err != nil {
			return nil, err
		}
		l.Keys = append(l.Keys, shown)
	}
	return l, nil
}

func (s *Server) createKMSKey(r *http.Request) (any, error) {
	n, err := body[NewKMSKey](r)
	if err != nil {
		return nil, err
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	var accounts []id.Account
	for _, text := range n.Accounts {
		a, err := findAccount(v, text)
		if err != nil {
			return nil, err
		}
		accounts = append(accounts, a.ID)
	}
	k, err := kms.Create(r.Context(), s.o.Catalog, n.Name, accounts)
	if err != nil {
		return nil, fromKMS(err)
	}
	return s.showKMSKey(r, k)
}

func (s *Server) getKMSKey(r *http.Request) (any, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	k, err := kms.Find(v, r.PathValue("key"))
	if err != nil {
		return nil, fromKMS(err)
	}
	return s.showKMSKey(r, k)
}

// updateKMSKey changes the key that the path names by f, and answers with it.
func (s *Server) updateKMSKey(r *http.Request, f func(*kms.Key) error) (any, error) {
	k, err := kms.Change(r.Context(), s.o.Catalog, r.PathValue("key"), f)
	if err != nil {
		return nil, fromKMS(err)
	}
	return s.showKMSKey(r, k)
}

func (s *Server) changeKMSKey(r *http.Request) (any, error) {
	ch, err := body[KMSKeyChange](r)
	if err != nil {
		return nil, err
	}
	return s.updateKMSKey(r, func(k *kms.Key) error {
		if ch.Disabled != nil {
			k.Disabled = *ch.Disabled
		}
		if ch.Rotate {
			return k.Rotate()
		}
		return nil
	})
}

func (s *Server) destroyKMSKey(r *http.Request) (any, error) {
	if name := r.PathValue("key"); r.URL.Query().Get("confirm") != name {
		return nil, invalid("what the key encrypted is lost for ever when it is destroyed: say so with confirm=%s", name)
	}
	return s.updateKMSKey(r, (*kms.Key).Destroy)
}

func (s *Server) grantKMSKey(r *http.Request) (any, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return nil, err
	}
	return s.updateKMSKey(r, func(k *kms.Key) error { return k.Allow(a.ID) })
}

func (s *Server) revokeKMSKey(r *http.Request) (any, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return nil, err
	}
	return s.updateKMSKey(r, func(k *kms.Key) error { return k.Deny(a.ID) })
}

func kmsKeyPath(name string) string { return "/v1/kms/keys/" + url.PathEscape(name) }

// KMSKeys lists the keys by name.
func (c *Client) KMSKeys(ctx context.Context) ([]KMSKey, error) {
	var l KMSKeyList
	return l.Keys, c.call(ctx, http.MethodGet, "/v1/kms/keys", nil, nil, &l)
}

// CreateKMSKey makes a key by name.
func (c *Client) CreateKMSKey(ctx context.Context, n NewKMSKey) (k KMSKey, err error) {
	return k, c.call(ctx, http.MethodPost, "/v1/kms/keys", nil, n, &k)
}

// KMSKey looks up a key by name.
func (c *Client) KMSKey(ctx context.Context, name string) (k KMSKey, err error) {
	return k, c.call(ctx, http.MethodGet, kmsKeyPath(name), nil, nil, &k)
}

// ChangeKMSKey disables, enables or rotates a key by name.
func (c *Client) ChangeKMSKey(ctx context.Context, name string, ch KMSKeyChange) (k KMSKey, err error) {
	return k, c.call(ctx, http.MethodPatch, kmsKeyPath(name), nil, ch, &k)
}

// DestroyKMSKey destroys a key by name, and with it what it encrypted.
func (c *Client) DestroyKMSKey(ctx context.Context, name string) (k KMSKey, err error) {
	return k, c.call(ctx, http.MethodDelete, kmsKeyPath(name), url.Values{"confirm": {name}}, nil, &k)
}

// GrantKMSKey lets an account use a key by name.
func (c *Client) GrantKMSKey(ctx context.Context, name, account string) (k KMSKey, err error) {
	return k, c.call(ctx, http.MethodPut, kmsKeyPath(name)+"/accounts/"+url.PathEscape(account), nil, nil, &k)
}

// RevokeKMSKey takes a key by name from an account.
func (c *Client) RevokeKMSKey(ctx context.Context, name, account string) (k KMSKey, err error) {
	return k, c.call(ctx, http.MethodDelete, kmsKeyPath(name)+"/accounts/"+url.PathEscape(account), nil, nil, &k)
}
