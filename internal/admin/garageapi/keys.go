package garageapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

// keyFacts are shown both in the list of keys and for one key.
type keyFacts struct {
	Name       string  `json:"name"`
	Created    *string `json:"created"`
	Expiration *string `json:"expiration"`
	Expired    bool    `json:"expired"`
}

// factsOf shows a disabled key as expired, which is Garage's only state of a key that opens nothing.
func factsOf(k *catalog.AccessKey) keyFacts {
	return keyFacts{
		Name: k.Name, Created: formatTime(k.Created), Expiration: formatTime(k.Expires),
		Expired: k.Disabled || !k.Expires.IsZero() && !time.Now().Before(k.Expires),
	}
}

type keyListItem struct {
	ID string `json:"id"`
	keyFacts
}

type keyInfo struct {
	AccessKeyID string `json:"accessKeyId"`
	keyFacts
	Secret      string         `json:"secretAccessKey,omitempty"`
	Permissions keyPermissions `json:"permissions"`
	Buckets     []bucketOfKey  `json:"buckets"`
}

type keyPermissions struct {
	CreateBucket bool `json:"createBucket"`
}

type bucketOfKey struct {
	ID            string       `json:"id"`
	GlobalAliases []string     `json:"globalAliases"`
	LocalAliases  []string     `json:"localAliases"`
	Permissions   bucketRights `json:"permissions"`
}

func findKey(v catalog.View, keyID string) (*catalog.AccessKey, error) {
	if keyID == "" {
		return nil, badRequest("the access key ID is missing")
	}
	k, err := v.AccessKey(keyID)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, noSuchKey(keyID)
	}
	return k, err
}

func (a *API) readKey(ctx context.Context, keyID string) (*catalog.AccessKey, error) {
	v, err := a.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return findKey(v, keyID)
}

// bucketsOfKey lists the buckets on which a key has rights.
func bucketsOfKey(v catalog.View, k *catalog.AccessKey) ([]bucketOfKey, error) {
	buckets, err := v.KeyBuckets(k.ID)
	if err != nil {
		return nil, err
	}
	if ownsWholeAccount(k) {
		own, err := listAll(func(p catalog.Page) ([]catalog.Bucket, string, error) { return v.AccountBuckets(k.Account, p) })
		if err != nil {
			return nil, err
		}
		buckets = append(buckets, own...)
	}
	for _, g := range k.Scope {
		b, err := v.Bucket(g.Bucket)
		if err == nil {
			buckets = append(buckets, *b)
		} else if !errors.Is(err, catalog.ErrNotFound) {
			return nil, err
		}
	}
	shown := []bucketOfKey{}
	for _, b := range buckets {
		if !isInternal(&b) {
			shown = append(shown, bucketOfKey{b.HexID(), globalAliases(&b), localAliases(&b, k.ID), rightsOf(k, &b)})
		}
	}
	slices.SortFunc(shown, func(x, y bucketOfKey) int { return strings.Compare(x.ID, y.ID) })
	return shown, nil
}

func (a *API) describeKey(ctx context.Context, keyID string, showSecret bool) (any, error) {
	v, err := a.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	k, err := findKey(v, keyID)
	if err != nil {
		return nil, err
	}
	info := keyInfo{AccessKeyID: k.ID, keyFacts: factsOf(k), Permissions: keyPermissions{k.CreateBuckets}}
	if showSecret {
		info.Secret = k.Secret
	}
	if info.Buckets, err = bucketsOfKey(v, k); err != nil {
		return nil, fmt.Errorf("list the buckets of key %s: %w", k.ID, err)
	}
	return info, nil
}

func (a *API) allKeys(ctx context.Context) ([]catalog.AccessKey, error) {
	v, err := a.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return listAll(v.AccessKeys)
}

func (a *API) listKeys(r *http.Request) (any, error) {
	keys, err := a.allKeys(r.Context())
	list := make([]keyListItem, len(keys))
	for i := range keys {
		list[i] = keyListItem{keys[i].ID, factsOf(&keys[i])}
	}
	return list, err
}

func (a *API) getKey(r *http.Request) (_ any, err error) {
	query := r.URL.Query()
	showSecret := query.Get("showSecretKey") == "true" || r.URL.Path == "/v0/key"
	if showSecret && !a.gate.Allows(r, access.AdminReadSecrets) {
		return nil, errForbidden
	}
	keyID, pattern := query.Get("id"), query.Get("search")
	if (keyID == "") == (pattern == "") {
		return nil, badRequest("Either id or search must be provided (but not both)")
	}
	if pattern != "" {
		if keyID, err = a.searchKey(r.Context(), pattern); err != nil {
			return nil, err
		}
	}
	if showSecret {
		if err := a.auditSecret(r, keyID); err != nil {
			return nil, err
		}
	}
	return a.describeKey(r.Context(), keyID, showSecret)
}

// auditSecret records that the secret of a key is read. Any key may have been granted a member's bucket.
func (a *API) auditSecret(r *http.Request, keyID string) error {
	k, err := a.readKey(r.Context(), keyID)
	if err != nil {
		return err
	}
	entry, err := a.People.AuditSubject(r.Context(), k.Account)
	if err != nil {
		return fmt.Errorf("find the owner of key %s: %w", k.ID, err)
	}
	entry.Action = audit.SecretKeyRead
	entry.Detail = k.ID
	return a.gate.AuditAccess(r, entry)
}

// searchKey finds the only key whose ID begins with the pattern, or whose name it is. Letter case is ignored.
func (a *API) searchKey(ctx context.Context, pattern string) (keyID string, _ error) {
	keys, err := a.allKeys(ctx)
	if err != nil {
		return "", err
	}
	keys = slices.DeleteFunc(keys, func(k catalog.AccessKey) bool {
		return !strings.HasPrefix(strings.ToLower(k.ID), strings.ToLower(pattern)) && !strings.EqualFold(k.Name, pattern)
	})
	if len(keys) != 1 {
		return "", badRequest("%d matching keys", len(keys))
	}
	return keys[0].ID, nil
}

// keyChange is the body of CreateKey and UpdateKey.
type keyChange struct {
	Name         *string        `json:"name"`
	Expiration   *time.Time     `json:"expiration"`
	NeverExpires bool           `json:"neverExpires"`
	Allow        keyPermissions `json:"allow"`
	Deny         keyPermissions `json:"deny"`
}

func decodeKeyChange(r *http.Request) (catalog.KeyUpdate, error) {
	change, err := decodeBody[keyChange](r)
	if err != nil {
		return catalog.KeyUpdate{}, err
	}
	u := catalog.KeyUpdate{Name: change.Name, Expires: change.Expiration}
	if change.Expiration != nil && change.Expiration.UnixMilli() <= 0 { // which the catalog would read as never
		u.Expires = new(time.UnixMilli(1))
	}
	if change.NeverExpires {
		if change.Expiration != nil {
			return u, badRequest("cannot specify `expiration` and `neverExpires`")
		}
		u.Expires = new(time.Time)
	}
	if change.Allow.CreateBucket || change.Deny.CreateBucket {
		u.CreateBuckets = new(!change.Deny.CreateBucket)
	}
	return u, nil
}

// Garage's keys have these forms. Some clients check them.
var (
	keyIDForm  = regexp.MustCompile(`^GK[0-9a-fA-F]{24}$`)
	secretForm = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)
)

func randomHex(digits int) string {
	raw := make([]byte, digits/2)
	_, _ = rand.Read(raw) // never fails
	return hex.EncodeToString(raw)
}

// storeKey enters a key without rights on any bucket.
func (a *API) storeKey(r *http.Request, keyID, secret string, o catalog.KeyOptions) error {
	account, err := a.ensureAccount(r.Context())
	if err != nil {
		return err
	}
	o.Account = account.Name
	o.Narrowed = true
	_, err = a.People.ImportAccessKey(r.Context(), a.gate.Actor(r), keyID, secret, o)
	return err
}

func (a *API) createKey(r *http.Request) (any, error) {
	u, err := decodeKeyChange(r)
	if err != nil {
		return nil, err
	}
	keyID := "GK" + randomHex(24)
	err = a.storeKey(r, keyID, randomHex(64), catalog.KeyOptions{
		Name: *cmp.Or(u.Name, new("Unnamed key")), Expires: *cmp.Or(u.Expires, new(time.Time)),
		CreateBuckets: *cmp.Or(u.CreateBuckets, new(false)),
	})
	if err != nil {
		return nil, err
	}
	return a.describeKey(r.Context(), keyID, true)
}

func (a *API) importKey(r *http.Request) (any, error) {
	body, err := decodeBody[struct {
		AccessKeyID string  `json:"accessKeyId"`
		Secret      string  `json:"secretAccessKey"`
		Name        *string `json:"name"`
	}](r)
	if err != nil {
		return nil, err
	}
	exists := newError(http.StatusConflict, "KeyAlreadyExists", "Key "+body.AccessKeyID+" already exists")
	if _, err := a.readKey(r.Context(), body.AccessKeyID); err == nil {
		return nil, exists
	}
	if !keyIDForm.MatchString(body.AccessKeyID) || !secretForm.MatchString(body.Secret) {
		return nil, badRequest("Invalid key format: the ID is GK and 24 hexadecimal digits, and the secret 64 such digits")
	}
	err = a.storeKey(r, body.AccessKeyID, body.Secret, catalog.KeyOptions{Name: *cmp.Or(body.Name, new("Imported key"))})
	if errors.Is(err, catalog.ErrExists) {
		return nil, exists
	}
	if err != nil {
		return nil, err
	}
	return a.describeKey(r.Context(), body.AccessKeyID, false)
}

func (a *API) updateKey(r *http.Request) (any, error) {
	u, err := decodeKeyChange(r)
	if err != nil {
		return nil, err
	}
	k, err := a.readKey(r.Context(), r.URL.Query().Get("id"))
	if err != nil {
		return nil, err
	}
	if u.Name != nil && *u.Name == "" { // as for a new key: the catalog has no empty names
		u.Name = &k.ID
	}
	if u != (catalog.KeyUpdate{}) {
		if _, err := a.People.UpdateAccessKey(r.Context(), a.gate.Actor(r), k.ID, u); err != nil {
			return nil, err
		}
	}
	return a.describeKey(r.Context(), k.ID, false)
}

func (a *API) deleteKey(r *http.Request) error {
	k, err := a.readKey(r.Context(), r.URL.Query().Get("id"))
	if err != nil {
		return err
	}
	return a.People.DeleteAccessKey(r.Context(), a.gate.Actor(r), k.ID)
}
