package catalog

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// GarageAccount is the default account of the keys and buckets that come from Garage or are made through its admin
// API. Garage has no accounts: each of its keys is a narrowed key of this one.
const GarageAccount = "garage"

// MaxAliases is how many aliases a bucket may have, and how many local aliases an access key.
const MaxAliases = 1000

const (
	unnamedPrefix = "unnamed-"
	unnamedDigits = 32
	hexIDDigits   = 64
)

// Alias is a further name of a bucket. Policies, logs and events always use the bucket's own name.
type Alias struct {
	// Name is a bucket name. In a global alias it may also be the 64 hexadecimal digits of an imported bucket ID.
	Name string
	// Key is the ID of the only access key for which the name holds, and there hides a global one. Empty: it is global.
	Key string
}

// IsHexID reports whether a name has the form of Bucket.HexID. It is too long for a bucket name.
func IsHexID(name string) bool { return len(name) == hexIDDigits && isLowerHex(name) }

func isLowerHex(s string) bool { return strings.Trim(s, "0123456789abcdef") == "" }

// NewUnnamedBucket generates a placeholder name for a bucket that has no global name.
func NewUnnamedBucket() string {
	var random [unnamedDigits / 2]byte
	_, _ = rand.Read(random[:]) // never fails
	return UnnamedBucket(hex.EncodeToString(random[:]))
}

// UnnamedBucket is the placeholder name that follows from at least 32 hexadecimal digits.
func UnnamedBucket(digits string) string { return unnamedPrefix + digits[:unnamedDigits] }

// IsUnnamedBucket reports whether a bucket name is a placeholder.
func IsUnnamedBucket(name string) bool {
	digits, ok := strings.CutPrefix(name, unnamedPrefix)
	return ok && len(digits) == unnamedDigits && isLowerHex(digits)
}

// HexID is the bucket's ID in Garage's form: the ID that it was imported with, or else its number.
func (b *Bucket) HexID() string {
	for _, a := range b.Aliases {
		if IsHexID(a.Name) {
			return a.Name
		}
	}
	return fmt.Sprintf("%0*x", hexIDDigits, uint64(b.ID))
}

// GlobalNames lists the bucket's name, unless that is a placeholder, and then its global aliases.
func (b *Bucket) GlobalNames() []string {
	names := []string{}
	if !IsUnnamedBucket(b.Name) {
		names = append(names, b.Name)
	}
	for _, a := range b.Aliases {
		if a.Key == "" && !IsHexID(a.Name) {
			names = append(names, a.Name)
		}
	}
	return names
}

// NameCount is the number of the bucket's global names and local aliases.
func (b *Bucket) NameCount() int {
	count := len(b.GlobalNames())
	for _, a := range b.Aliases {
		if a.Key != "" {
			count++
		}
	}
	return count
}

// AddAlias gives a bucket a further name. It may be repeated, and is ErrExists if another bucket has the name. The
// first global alias of a bucket with a placeholder name and no policy becomes its name.
func (c *Client) AddAlias(ctx context.Context, b id.Bucket, a Alias) error {
	return c.do(ctx, &catalogpb.Command{Change: &catalogpb.Command_AddAlias{
		AddAlias: &catalogpb.ChangeAlias{Bucket: uint64(b), Name: a.Name, Key: a.Key},
	}})
}

// RemoveAlias takes a name from a bucket. It is ErrNotFound if the bucket lacks the name, and ErrInUse for its last
// one. The bucket's own name is replaced by a global alias or a placeholder; with a bucket policy, which spells that
// name out, this is ErrInUse too.
func (c *Client) RemoveAlias(ctx context.Context, b id.Bucket, a Alias) error {
	return c.do(ctx, &catalogpb.Command{Change: &catalogpb.Command_RemoveAlias{
		RemoveAlias: &catalogpb.ChangeAlias{Bucket: uint64(b), Name: a.Name, Key: a.Key, Placeholder: NewUnnamedBucket()},
	}})
}

// ResolveBucket finds the bucket that a name stands for, with its documents. It tries the local aliases of the access
// key, which may be empty, then the names of buckets, the global aliases, and the form of Bucket.HexID.
func (v View) ResolveBucket(name, keyID string) (*Bucket, error) {
	return cached(v, 'r', keyID+"\x00"+name, func() (*Bucket, int, error) {
		return v.withDocuments(v.resolveBucket(name, keyID))
	})
}

func (s state) resolveBucket(name, keyID string) (Bucket, error) {
	if keyID != "" {
		if b, err := s.aliasedBucket(Alias{name, keyID}); !errors.Is(err, ErrNotFound) {
			return b, err
		}
	}
	if b, err := s.bucketByName(name); !errors.Is(err, ErrNotFound) {
		return b, err
	}
	b, err := s.aliasedBucket(Alias{Name: name})
	if n, ok := numberOfHexID(name); ok && errors.Is(err, ErrNotFound) {
		return s.bucket(n)
	}
	return b, err
}

// numberOfHexID reads the HexID of a bucket that was not imported.
func numberOfHexID(name string) (id.Bucket, bool) {
	if !IsHexID(name) {
		return 0, false
	}
	n, err := strconv.ParseUint(name, 16, 64)
	return id.Bucket(n), err == nil
}

func (s state) aliasedBucket(a Alias) (Bucket, error) {
	var ref catalogpb.Reference
	ok, err := s.get(s.aliasKey(a), &ref)
	if err != nil {
		return Bucket{}, err
	}
	if !ok {
		return Bucket{}, refuse(ErrNotFound, "bucket %q", shorten(a.Name))
	}
	return s.bucket(id.Bucket(ref.GetBucket()))
}

// KeyAliases maps the local aliases of an access key to their buckets. There are at most MaxAliases.
func (v View) KeyAliases(keyID string) (map[string]id.Bucket, error) { return v.keyAliases(keyID) }

func (s state) keyAliases(keyID string) (map[string]id.Bucket, error) {
	buckets := make(map[string]id.Bucket)
	if keyID == "" {
		return buckets, nil
	}
	err := s.walk(s.aliasKey(Alias{Key: keyID}), "", "", func(name string, value []byte) (bool, error) {
		var ref catalogpb.Reference
		err := decode(value, &ref)
		buckets[name] = id.Bucket(ref.GetBucket())
		return true, err
	})
	return buckets, err
}

// EachGlobalAlias visits, by name, the global aliases that begin with prefix and sort behind after, until visit returns
// false. The buckets come without their documents.
func (v View) EachGlobalAlias(prefix, after string, visit func(name string, b *Bucket) bool) error {
	return v.walk(v.aliasKey(Alias{}), prefix, after, func(name string, value []byte) (bool, error) {
		if IsHexID(name) {
			return true, nil
		}
		b, err := v.loadReferred(name, value)
		if ok, err := found(err); !ok {
			return true, err
		}
		return visit(name, &b), nil
	})
}

// ScopedKeys lists, by ID, the access keys whose scope names the bucket. There are at most GrantsMax.
func (v View) ScopedKeys(b id.Bucket) ([]AccessKey, error) {
	keys, _, err := list(v.state, v.key(tableBucketScopes, number(uint64(b))), Page{},
		func(keyID string, _ []byte) (AccessKey, error) { return v.revealed(v.accessKey(keyID)) })
	return keys, err
}
