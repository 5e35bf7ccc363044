package adminserver

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/kms"
)

func toKMSKey(v catalog.View, k *kms.Key) (admin.KMSKey, error) {
	out := admin.KMSKey{
		Name: k.Name, ARN: kms.ARN(k.Name), State: admin.KMSEnabled, Created: k.Created, Versions: len(k.Versions),
		Accounts: []string{},
	}
	switch {
	case !k.Destroyed.IsZero():
		out.State, out.Gone = admin.KMSDestroyed, &k.Destroyed
	case k.Disabled:
		out.State = admin.KMSDisabled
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
func (s *Server) showKMSKey(r *http.Request, k *kms.Key) (admin.KMSKey, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.KMSKey{}, err
	}
	out, err := toKMSKey(v, k)
	if err != nil {
		return admin.KMSKey{}, err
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
			return &admin.Error{Code: admin.NotFound, Message: "there is no key " + e.Name}
		case errors.Is(e, kms.ErrDestroyed):
			return &admin.Error{
				Code: admin.InUse,
				Message: fmt.Sprintf("the key %s was destroyed at %s, which nothing can take back",
					e.Name, e.Destroyed.Format(time.DateTime)),
			}
		}
	}
	for _, known := range []struct {
		err  error
		code admin.Code
	}{{kms.ErrInvalid, admin.Invalid}, {kms.ErrExists, admin.Exists}} {
		if errors.Is(err, known.err) {
			return &admin.Error{Code: known.code, Message: err.Error()[len("kms: "):]}
		}
	}
	return err
}

func (s *Server) listKMSKeys(r *http.Request) (admin.KMSKeyList, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.KMSKeyList{}, err
	}
	keys, err := kms.List(v)
	if err != nil {
		return admin.KMSKeyList{}, err
	}
	l := admin.KMSKeyList{Keys: []admin.KMSKey{}}
	for _, k := range keys {
		shown, err := toKMSKey(v, k)
		if err != nil {
			return admin.KMSKeyList{}, err
		}
		l.Keys = append(l.Keys, shown)
	}
	return l, nil
}

func (s *Server) createKMSKey(r *http.Request, n admin.NewKMSKey) (admin.KMSKey, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.KMSKey{}, err
	}
	var accounts []id.Account
	for _, text := range n.Accounts {
		a, err := findAccount(v, text)
		if err != nil {
			return admin.KMSKey{}, err
		}
		accounts = append(accounts, a.ID)
	}
	k, err := kms.Create(r.Context(), s.o.Catalog, n.Name, accounts)
	if err != nil {
		return admin.KMSKey{}, fromKMS(err)
	}
	return s.showKMSKey(r, k)
}

func (s *Server) getKMSKey(r *http.Request) (admin.KMSKey, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.KMSKey{}, err
	}
	k, err := kms.Find(v, r.PathValue("key"))
	if err != nil {
		return admin.KMSKey{}, fromKMS(err)
	}
	return s.showKMSKey(r, k)
}

// updateKMSKey changes the key that the path names by f, and answers with it.
func (s *Server) updateKMSKey(r *http.Request, f func(*kms.Key) error) (admin.KMSKey, error) {
	k, err := kms.Change(r.Context(), s.o.Catalog, r.PathValue("key"), f)
	if err != nil {
		return admin.KMSKey{}, fromKMS(err)
	}
	return s.showKMSKey(r, k)
}

func (s *Server) changeKMSKey(r *http.Request, ch admin.KMSKeyChange) (admin.KMSKey, error) {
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

func (s *Server) destroyKMSKey(r *http.Request) (admin.KMSKey, error) {
	if name := r.PathValue("key"); r.URL.Query().Get("confirm") != name {
		return admin.KMSKey{},
			invalid("what the key encrypted is lost for ever when it is destroyed: say so with confirm=%s", name)
	}
	return s.updateKMSKey(r, (*kms.Key).Destroy)
}

func (s *Server) grantKMSKey(r *http.Request) (admin.KMSKey, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return admin.KMSKey{}, err
	}
	return s.updateKMSKey(r, func(k *kms.Key) error { return k.Allow(a.ID) })
}

func (s *Server) revokeKMSKey(r *http.Request) (admin.KMSKey, error) {
	a, err := s.accountOf(r)
	if err != nil {
		return admin.KMSKey{}, err
	}
	return s.updateKMSKey(r, func(k *kms.Key) error { return k.Deny(a.ID) })
}
