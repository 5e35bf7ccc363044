package buckets

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/migrate"
)

// inventory is what a source has besides contents. As JSON it is the manifest of an export.
type inventory struct {
	Version  int             `json:"version"`
	Accounts []sourceAccount `json:"accounts"`
	// Keys have their secrets, and no Scope: their rights stand with the buckets.
	Keys    []admin.Key     `json:"keys"`
	Buckets []*sourceBucket `json:"buckets"`
}

type sourceAccount struct {
	admin.Account
	// Member marks the account of a person or a group, which comes with them and is never made here.
	Member bool         `json:"member,omitempty"`
	Users  []sourceUser `json:"users,omitempty"`
	// isFromPlan marks an account that the operator named, and that may therefore exist already.
	isFromPlan bool
	// isDefault marks a name that the plan left open. It must not be that of a person or a group.
	isDefault bool
}

type sourceUser struct {
	Name     string                     `json:"name"`
	Policies map[string]json.RawMessage `json:"policies,omitempty"`
}

// noDocument in sourceBucket.Settings removes a setting that new buckets have by default.
const noDocument = "none"

type sourceBucket struct {
	// ID identifies the bucket from run to run, among those of all sources.
	ID           string                   `json:"id"`
	Name         string                   `json:"name"`
	Account      string                   `json:"account"`
	Aliases      []admin.BucketAlias      `json:"aliases,omitempty"`
	Rights       []admin.KeyGrant         `json:"rights,omitempty"`
	Quota        admin.Quota              `json:"quota,omitzero"`
	Settings     map[admin.Setting]string `json:"settings,omitempty"`
	Domains      []string                 `json:"domains,omitempty"`
	PasswordHash string                   `json:"password_hash,omitempty"`
	Frozen       string                   `json:"frozen,omitempty"`
	// ACL is nil if the source does not tell it. The bucket then keeps what it has here.
	ACL *admin.BucketACL `json:"acl,omitempty"`
	// ObjectCount and ItemCount are the lines of an export's lists, by which one that was cut short is noticed.
	ObjectCount int64 `json:"object_count"`
	ItemCount   int64 `json:"item_count"`

	// aclAccounts are the IDs that an export has met in access control lists.
	aclAccounts map[string]bool
	// unreadable are the settings that the source did not tell. They stay as they are here.
	unreadable []admin.Setting
	contents   bucketContents // nil: they cannot be read, which the report says
}

// garageID is the ID that the bucket has or had in Garage, or empty.
func (b *sourceBucket) garageID() string {
	for _, alias := range b.Aliases {
		if catalog.IsHexID(alias.Name) {
			return alias.Name
		}
	}
	return ""
}

func (b *sourceBucket) names() []string {
	names := []string{b.Name}
	for _, alias := range b.Aliases {
		names = append(names, alias.Name)
	}
	return names
}

// narrow applies an entry's only and rename. With only, keys and accounts that have no part in those buckets stay
// behind.
func (in *inventory) narrow(config Config, report *migrate.Report) {
	for _, name := range config.Only {
		if !slices.ContainsFunc(in.Buckets, func(b *sourceBucket) bool { return slices.Contains(b.names(), name) }) {
			report.Omit("bucket "+name, "the plan names it, but the source has no such bucket")
		}
	}
	in.Buckets = slices.DeleteFunc(in.Buckets, func(b *sourceBucket) bool { return !config.selects(b.names()...) })
	usedKeys := map[string]bool{}
	usedAccounts := map[string]bool{}
	for _, b := range in.Buckets {
		b.Name = cmp.Or(config.Rename[b.Name], b.Name)
		usedAccounts[b.Account] = true
		for i, alias := range b.Aliases {
			usedKeys[alias.Key] = true
			if alias.Key == "" {
				b.Aliases[i].Name = cmp.Or(config.Rename[alias.Name], alias.Name)
			}
		}
		for _, grant := range b.Rights {
			usedKeys[grant.Key] = true
		}
	}
	if len(config.Only) == 0 {
		return
	}
	in.Keys = slices.DeleteFunc(in.Keys, func(k admin.Key) bool {
		return !usedKeys[k.ID] && (k.Narrowed || !usedAccounts[k.Account])
	})
	for _, key := range in.Keys {
		usedAccounts[key.Account] = true
	}
	in.Accounts = slices.DeleteFunc(in.Accounts, func(a sourceAccount) bool { return !usedAccounts[a.Name] })
}

// errVanished reports that the source no longer has an object.
var errVanished = errors.New("it was deleted at the source")

// sourceObject is an object as a source lists it. As JSON it is a line of an export's list of objects; a store fills in
// only the ObjectEntry.
type sourceObject struct {
	admin.ObjectInfo
	// File is the content's path below the bucket's folder. It is empty for an empty object whose key ends with a slash.
	File string `json:"file,omitempty"`
}

// sourcePartition is a K2V partition.
type sourcePartition struct {
	key string
	// offset is where its items begin in an export's list; negative: the source did not list it.
	offset int64
}

// bucketContents reads the objects and items of one bucket at a source. Its methods may be called concurrently.
type bucketContents interface {
	objects(ctx context.Context) *cursor[sourceObject]
	// open reads an object as it is now, which may be newer than listed, or returns errVanished.
	open(ctx context.Context, listed *sourceObject) (admin.ObjectInfo, io.ReadCloser, error)
	// probe returns the error that open would return, without the content.
	probe(ctx context.Context, listed *sourceObject) error
	// isGone asks again about a key that the listing lacked, before it is deleted here.
	isGone(ctx context.Context, key string) (bool, error)
	// partitions is nil if the source's K2V items are not read.
	partitions(ctx context.Context) *cursor[sourcePartition]
	items(ctx context.Context, partition sourcePartition) *cursor[admin.Item]
	// reportLeftovers names what the bucket has besides current objects and items.
	reportLeftovers(ctx context.Context, report *migrate.Report, bucket string) error
}
