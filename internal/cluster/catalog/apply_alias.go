package catalog

import (
	"cmp"
	"slices"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

func compareAliases(a, b Alias) int {
	return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Name, b.Name))
}

func (t *tx) addAlias(c *catalogpb.ChangeAlias) (*catalogpb.Result, error) {
	b, err := t.bucket(id.Bucket(c.GetBucket()))
	if err != nil {
		return nil, err
	}
	alias := Alias{Name: c.GetName(), Key: c.GetKey()}
	at, exists := slices.BinarySearchFunc(b.Aliases, alias, compareAliases)
	if exists || alias == (Alias{Name: b.Name}) {
		return &catalogpb.Result{Existed: true}, nil
	}
	if err := t.checkNewAlias(&b, alias); err != nil {
		return nil, err
	}
	hasPolicy, err := t.hasPolicy(b.ID)
	if err != nil {
		return nil, err
	}
	if alias.Key == "" && !IsHexID(alias.Name) && IsUnnamedBucket(b.Name) && !hasPolicy {
		t.setBucketName(b, alias.Name)
		return done()
	}
	b.Aliases = slices.Insert(b.Aliases, at, alias)
	t.set(t.bucketKey(b.ID), toBucket(b))
	t.set(t.aliasKey(alias), &catalogpb.Reference{Version: recordVersion, Bucket: uint64(b.ID)})
	return done()
}

// checkNewAlias refuses an alias that the bucket cannot get.
func (t *tx) checkNewAlias(b *Bucket, alias Alias) error {
	switch {
	case isSystemBucket(b.Name):
		return refuse(ErrInvalid, "bucket %q belongs to the cluster and has no aliases", b.Name)
	case len(b.Aliases) >= MaxAliases:
		return refuse(ErrLimit, "%d aliases of bucket %q", MaxAliases, b.Name)
	case alias.Key == "" && IsHexID(alias.Name):
		_, isNumber := numberOfHexID(alias.Name)
		if isNumber || slices.ContainsFunc(b.Aliases, func(a Alias) bool { return IsHexID(a.Name) }) {
			return refuse(ErrInvalid, "bucket %q cannot get the ID %s", b.Name, alias.Name)
		}
		return t.checkNameIsFree(alias.Name)
	}
	if err := ValidBucketName(alias.Name); err != nil {
		return err
	}
	if alias.Key == "" {
		return t.checkNameIsFree(alias.Name)
	}
	if _, err := t.accessKey(alias.Key); err != nil {
		return err
	}
	if err := t.checkAliasIsFree(alias); err != nil {
		return err
	}
	return t.room(t.aliasKey(Alias{Key: alias.Key}), MaxAliases, "local aliases of the key")
}

// checkNameIsFree is ErrExists for the name of a bucket and for a global alias.
func (t *tx) checkNameIsFree(name string) error {
	taken, err := t.has(t.bucketNameKey(name))
	switch {
	case err != nil:
		return err
	case taken:
		return refuse(ErrExists, "bucket %q", name)
	}
	return t.checkAliasIsFree(Alias{Name: name})
}

func (t *tx) checkAliasIsFree(alias Alias) error {
	taken, err := t.has(t.aliasKey(alias))
	if taken {
		return refuse(ErrExists, "%q is an alias of a bucket", alias.Name)
	}
	return err
}

func (t *tx) hasPolicy(b id.Bucket) (bool, error) {
	return t.get(t.documentKey(b, "policy"), new(catalogpb.Document))
}

func (t *tx) removeAlias(c *catalogpb.ChangeAlias) (*catalogpb.Result, error) {
	b, err := t.bucket(id.Bucket(c.GetBucket()))
	if err != nil {
		return nil, err
	}
	alias := Alias{Name: c.GetName(), Key: c.GetKey()}
	isOwnName := alias == Alias{Name: b.Name} && !IsUnnamedBucket(b.Name)
	switch {
	case !isOwnName && (IsHexID(alias.Name) || !slices.Contains(b.Aliases, alias)):
		return nil, refuse(ErrNotFound, "alias %q of bucket %q", shorten(alias.Name), b.Name)
	case b.NameCount() == 1:
		return nil, refuse(ErrInUse, "%q is the last name of its bucket: delete the bucket instead", alias.Name)
	case isOwnName:
		return t.replaceBucketName(b, c.GetPlaceholder())
	}
	t.dropAlias(&b, alias)
	t.set(t.bucketKey(b.ID), toBucket(b))
	return done()
}

// replaceBucketName makes the first global alias the bucket's name, or else the placeholder.
func (t *tx) replaceBucketName(b Bucket, placeholder string) (*catalogpb.Result, error) {
	if hasPolicy, err := t.hasPolicy(b.ID); err != nil {
		return nil, err
	} else if hasPolicy {
		return nil, refuse(ErrInUse, "the policy of bucket %q refers to that name: delete the policy first", b.Name)
	}
	if names := b.GlobalNames(); len(names) > 1 {
		t.dropAlias(&b, Alias{Name: names[1]})
		t.setBucketName(b, names[1])
		return done()
	}
	if !IsUnnamedBucket(placeholder) {
		return nil, refuse(ErrInvalid, "placeholder name %q", shorten(placeholder))
	}
	if err := t.checkNameIsFree(placeholder); err != nil {
		return nil, err
	}
	t.setBucketName(b, placeholder)
	return done()
}

// dropAlias deletes the record of an alias and takes it out of b, which the caller stores.
func (t *tx) dropAlias(b *Bucket, alias Alias) {
	b.Aliases = slices.DeleteFunc(b.Aliases, func(a Alias) bool { return a == alias })
	t.delete(t.aliasKey(alias))
}

// setBucketName stores the bucket under a name that is free.
func (t *tx) setBucketName(b Bucket, name string) {
	t.delete(t.bucketNameKey(b.Name))
	t.delete(t.accountBucketKey(b.Account, b.Name))
	b.Name = name
	ref := &catalogpb.Reference{Version: recordVersion, Bucket: uint64(b.ID)}
	t.set(t.bucketKey(b.ID), toBucket(b))
	t.set(t.bucketNameKey(b.Name), ref)
	t.set(t.accountBucketKey(b.Account, b.Name), ref)
}
