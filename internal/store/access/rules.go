package access

import (
	"encoding/xml"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access/acl"
	"grange/internal/store/access/policy"
)

// Names of a bucket's documents that decide about access (docs/formats/acl.md). What was deleted on purpose is kept as
// removed: a document that was never there leaves the bucket closed.
const (
	PolicyDocument            = "policy"
	PublicAccessBlockDocument = "publicAccessBlock"
	OwnershipDocument         = "ownershipControls"
	ACLDocument               = "acl"
)

// PublicAccessBlock are the four settings that keep a bucket from being public, whatever its policy and lists say (S3:
// "Blocking public access").
type PublicAccessBlock struct {
	XMLName xml.Name `xml:"PublicAccessBlockConfiguration"`
	// BlockPublicACLs refuses lists that are public.
	BlockPublicACLs bool `xml:"BlockPublicAcls"`
	// IgnorePublicACLs takes what lists give to everyone for not given.
	IgnorePublicACLs bool `xml:"IgnorePublicAcls"`
	// BlockPublicPolicy refuses policies that are public.
	BlockPublicPolicy bool `xml:"BlockPublicPolicy"`
	// RestrictPublicBuckets keeps everybody but the bucket's account out while its policy is public.
	RestrictPublicBuckets bool `xml:"RestrictPublicBuckets"`
}

// Ownership says who owns objects, and whether access control lists count (S3: "Controlling ownership of objects").
type Ownership string

const (
	// BucketOwnerEnforced: the bucket's account owns every object, and lists do not count. It is the default.
	BucketOwnerEnforced Ownership = "BucketOwnerEnforced"
	// BucketOwnerPreferred: who writes an object owns it, unless it was given to the bucket's account by its canned list.
	BucketOwnerPreferred Ownership = "BucketOwnerPreferred"
	// ObjectWriter: who writes an object owns it.
	ObjectWriter Ownership = "ObjectWriter"
)

// Known tells whether there is such an ownership.
func (o Ownership) Known() bool {
	return o == BucketOwnerEnforced || o == BucketOwnerPreferred || o == ObjectWriter
}

// ownershipXML is the stored form of an Ownership.
type ownershipXML struct {
	XMLName   xml.Name  `xml:"OwnershipControls"`
	Ownership Ownership `xml:"Rule>ObjectOwnership"`
}

// removed is the stored form of a document that its owner deleted.
const removed = "<Removed/>"

// Removed is what is stored in place of a document whose deletion opens the bucket.
func Removed() []byte { return []byte(removed) }

// Rules are what the documents of a bucket say about access to it, ready for decisions. They are read-only.
type Rules struct {
	Policy    *policy.Policy // nil: none
	Block     PublicAccessBlock
	BlockSet  bool // there is a configuration, by default or by document
	Ownership Ownership
	OwnerSet  bool     // there are ownership controls, by default or by document
	ACL       acl.List // of the bucket
	// Broken says why a document cannot be read; then nobody may do anything but the bucket's account, which may repair
	// it.
	Broken error
}

// ListsCount tells whether access control lists have a say.
func (r *Rules) ListsCount() bool { return r.Ownership != BucketOwnerEnforced }

// NeedsObject tells whether a decision about the action takes the object: its owner and list, or its tags.
func (r *Rules) NeedsObject(a Action) bool {
	return r.ListsCount() && (ofObjectOwner[a] || objectPermission[a] != 0) || r.NeedsTags(a)
}

// NeedsTags tells whether the policy asks for the tags that the object has.
func (r *Rules) NeedsTags(a Action) bool {
	return r.Policy != nil && r.Policy.Mentions(existingTag) && taggedActions[a]
}

const existingTag = "s3:existingobjecttag"

// NewRules reads the documents of a bucket, through the cache if there is one. What it reads of a bucket without any of
// them closes it to everybody but its account, as a new bucket is on AWS since April 2023.
func NewRules(c *Cache, b *catalog.Bucket) *Rules {
	r := &Rules{
		Block: PublicAccessBlock{
			BlockPublicACLs: true, IgnorePublicACLs: true, BlockPublicPolicy: true, RestrictPublicBuckets: true,
		},
		BlockSet: true, Ownership: BucketOwnerEnforced, OwnerSet: true,
	}
	var errs [4]error
	if text, ok := b.Config[PolicyDocument]; ok {
		r.Policy, errs[0] = cached(c, PolicyDocument, text, policy.Parse)
	}
	if text, ok := b.Config[PublicAccessBlockDocument]; ok {
		r.Block, errs[1] = cached(c, PublicAccessBlockDocument, text, parseBlock)
		r.BlockSet = string(text) != removed
	}
	if text, ok := b.Config[OwnershipDocument]; ok {
		r.Ownership, errs[2] = cached(c, OwnershipDocument, text, parseOwnership)
		r.OwnerSet = string(text) != removed
	}
	r.ACL, errs[3] = DecodeACL(c, b.Config[ACLDocument], b.Account)
	r.Broken = errors.Join(errs[:]...)
	return r
}

// DecodeACL reads the stored list of a bucket or of an object that the account owns.
func DecodeACL(c *Cache, stored []byte, owner id.Account) (acl.List, error) {
	if len(stored) == 0 {
		return acl.Private(owner), nil
	}
	return cached(c, ACLDocument, stored, func(b []byte) (acl.List, error) { return acl.Decode(b, owner) })
}

func parseBlock(text []byte) (b PublicAccessBlock, err error) {
	if string(text) == removed {
		return b, nil
	}
	if err := xml.Unmarshal(text, &b); err != nil {
		return b, fmt.Errorf("public access block: %w", err)
	}
	return b, nil
}

func parseOwnership(text []byte) (Ownership, error) {
	if string(text) == removed {
		return ObjectWriter, nil
	}
	var x ownershipXML
	if err := xml.Unmarshal(text, &x); err != nil {
		return "", fmt.Errorf("ownership controls: %w", err)
	}
	if !x.Ownership.Known() {
		return "", fmt.Errorf("ownership controls: unknown ownership %q", x.Ownership)
	}
	return x.Ownership, nil
}

// Encode is the document of the settings.
func (b PublicAccessBlock) Encode() []byte { return encodeXML(b) }

// Encode is the document of the ownership.
func (o Ownership) Encode() []byte { return encodeXML(ownershipXML{Ownership: o}) }

func encodeXML(v any) []byte {
	b, err := xml.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("access: encode %T: %v", v, err)) // plain values cannot fail
	}
	return b
}
