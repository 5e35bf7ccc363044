package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ImportLedger is the bucket in whose items a migration records what it has copied. Of the cluster's own buckets it is
// the only one that the operations on items accept.
const ImportLedger = "_migration"

// LedgerKeyOfBucket names a bucket in the ledger's partitions, by its id at the source and its creation time here.
func LedgerKeyOfBucket(sourceID string, created time.Time) string {
	sum := sha256.Sum256(fmt.Append(nil, sourceID, " ", created.UnixMilli()))
	return hex.EncodeToString(sum[:12])
}

// BucketDetails is everything about a bucket but its contents.
type BucketDetails struct {
	Bucket
	// Aliases are its further names. One of 64 hexadecimal digits is the ID that it had in Garage.
	Aliases []BucketAlias `json:"aliases,omitempty"`
	// Rights are those of all access keys that name the bucket, of its own account too.
	Rights []KeyGrant `json:"rights,omitempty"`
	// Settings are the documents that it has.
	Settings map[Setting]string `json:"settings,omitempty"`
	// ACL is absent from the answers of older nodes.
	ACL *BucketACL `json:"acl,omitempty"`
	// OtherSettings name the documents that it has and that Settings lacks, such as "acl".
	OtherSettings []string `json:"other_settings,omitempty"`
	// WebDomain is the domain below which every site of the cluster has a name.
	WebDomain string `json:"web_domain"`
	// Domains, PasswordHash and Frozen are those of the site that the bucket is.
	Domains      []string `json:"domains,omitempty"`
	PasswordHash string   `json:"password_hash,omitempty"`
	Frozen       string   `json:"frozen,omitempty"`
}

// ACLGrant is one entry of an S3 access control list.
type ACLGrant struct {
	// The grantee is an account, by its canonical ID, or one of S3's groups, by its URI.
	Account    string `json:"account,omitempty"`
	Group      string `json:"group,omitempty"`
	Permission string `json:"permission"` // such as READ or FULL_CONTROL
}

// BucketACL is a bucket's access control list, with the setting that enables it and those of the objects.
type BucketACL struct {
	// Ownership is ObjectWriter or BucketOwnerPreferred. Empty: ACLs are disabled, and there are no Grants.
	Ownership string     `json:"ownership,omitempty"`
	Grants    []ACLGrant `json:"grants,omitempty"`
}

// ObjectACL is an object's owner and access control list.
type ObjectACL struct {
	Owner  string     `json:"owner,omitempty"` // a canonical ID; empty: the bucket's account
	Grants []ACLGrant `json:"grants,omitempty"`
}

// BucketAlias is a further name of a bucket.
type BucketAlias struct {
	Name string `json:"name"`
	Key  string `json:"key,omitempty"` // the only access key for which it holds; empty: it is global
}

// SitePasswordHash is a site's password in the form of BucketDetails.PasswordHash. Empty: there is none.
type SitePasswordHash struct {
	Hash string `json:"hash"`
}

// ObjectEntry is a current object in a listing.
type ObjectEntry struct {
	Key      string    `json:"key"`
	Size     int64     `json:"size"`
	ETag     string    `json:"etag"` // without quotes
	Modified time.Time `json:"modified"`
	// Imported reports that a migration wrote this version.
	Imported bool `json:"imported,omitempty"`
}

// ObjectPage is a page of objects, in the byte order of their keys.
type ObjectPage struct {
	Objects []ObjectEntry `json:"objects"`
	More    bool          `json:"more,omitempty"`
}

// ObjectInfo is an object without its content. In a transfer it is one line of JSON, which the content follows.
type ObjectInfo struct {
	ObjectEntry
	Parts []int64 `json:"parts,omitempty"` // sizes, of a multipart object
	// Headers are content-type and the other stored headers, by lower-case name.
	Headers map[string]string `json:"headers,omitempty"`
	// Metadata is the user metadata, by lower-case name without "x-amz-meta-".
	Metadata     map[string]string `json:"metadata,omitempty"`
	Tags         map[string]string `json:"tags,omitempty"`
	Properties   map[string]string `json:"properties,omitempty"` // of WebDAV
	StorageClass string            `json:"storage_class,omitempty"`
	Retention    string            `json:"retention,omitempty"` // GOVERNANCE or COMPLIANCE
	RetainUntil  time.Time         `json:"retain_until,omitzero"`
	LegalHold    bool              `json:"legal_hold,omitempty"`
	// HasACL reports an access control list that is not private. Only one that is in ACL is transferred.
	HasACL bool       `json:"has_acl,omitempty"`
	ACL    *ObjectACL `json:"acl,omitempty"`
	// MD5 and SHA256 are digests of the content in hexadecimal, where they are known. An import checks MD5.
	MD5    string `json:"md5,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
}

// ObjectHeaders are the names that ObjectInfo.Headers may have.
var ObjectHeaders = []string{
	"cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires",
	"x-amz-website-redirect-location",
}

// PartitionPage is a page of the K2V partitions that have items, in byte order.
type PartitionPage struct {
	Partitions []string `json:"partitions"`
	Next       string   `json:"next,omitempty"` // the start of the next page; empty on the last
}

// Item is a K2V item.
type Item struct {
	Key string `json:"key"`
	// Values are its concurrent values; null is a deletion. In a write, none deletes the item.
	Values [][]byte `json:"values"`
	// Revision is that of the item's last change. In a write it is the one that the item must have; 0: there is no item.
	Revision uint64 `json:"revision,omitempty"`
}

// ItemPage is a page of the items of a partition, in the byte order of their keys. Deleted items are left out.
type ItemPage struct {
	Items []Item `json:"items"`
	Next  string `json:"next,omitempty"` // the start of the next page; empty on the last
}

// ItemWrites replace items of one partition. They have at most 1,000 values, and 16 MiB as JSON.
type ItemWrites struct {
	Partition string `json:"partition"`
	Items     []Item `json:"items"`
	// Force writes whatever the revisions of the items are.
	Force bool `json:"force,omitempty"`
}

// ItemsWritten is the answer to ItemWrites.
type ItemsWritten struct {
	// Changed are the keys that were not written because they have another revision and other values.
	Changed []string `json:"changed,omitempty"`
}

// Digest identifies the set of an item's values. It is empty for a deleted item.
func (i Item) Digest() string {
	digests := make([]string, 0, len(i.Values))
	isDeleted := true
	for _, value := range i.Values {
		if value == nil {
			digests = append(digests, "deleted")
			continue
		}
		isDeleted = false
		digests = append(digests, fmt.Sprintf("%x", sha256.Sum256(value)))
	}
	if isDeleted {
		return ""
	}
	slices.Sort(digests)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(digests), " ")))
	return hex.EncodeToString(sum[:16])
}
