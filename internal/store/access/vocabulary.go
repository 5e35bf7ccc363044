package access

import (
	"strings"

	"grange/internal/store/access/acl"
	"grange/internal/store/access/policy"
)

// onObjects are the actions that are about objects; all other actions of S3 are about the bucket, or about none.
var onObjects = setOf(
	GetObject, GetObjectVersion, GetObjectAttributes, GetObjectVersionAttributes, GetObjectTagging,
	GetObjectVersionTagging,
	GetObjectAcl, GetObjectVersionAcl, GetObjectRetention, GetObjectLegalHold, GetObjectTorrent, GetObjectVersionTorrent,
	GetObjectVersionForReplication, PutObject, PutObjectTagging, PutObjectVersionTagging, DeleteObject,
	DeleteObjectVersion,
	DeleteObjectTagging, DeleteObjectVersionTagging, PutObjectAcl, PutObjectVersionAcl, PutObjectRetention,
	PutObjectLegalHold,
	BypassGovernanceRetention, ObjectOwnerOverrideToBucketOwner, RestoreObject, ReplicateObject, ReplicateDelete,
	ReplicateTags,
	AbortMultipartUpload, ListMultipartUploadParts,
)

// Vocabulary are the actions that a bucket policy may name: ours, and those that only AWS has, so that its policies can
// be put here.
var Vocabulary = newVocabulary()

func newVocabulary() policy.Vocabulary {
	v := policy.Vocabulary{
		"s3:initiatereplication": policy.OnObject, "s3:updateobjectencryption": policy.OnObject,
		"s3:getbucketmetadatatableconfiguration":    policy.OnBucket,
		"s3:createbucketmetadatatableconfiguration": policy.OnBucket,
		"s3:deletebucketmetadatatableconfiguration": policy.OnBucket, "s3:listtagsforresource": policy.OnBucket,
		"s3:tagresource": policy.OnBucket, "s3:untagresource": policy.OnBucket,
	}
	for a, n := range needs {
		name := strings.ToLower(string(a))
		switch {
		case !strings.HasPrefix(name, "s3:"):
		case n == anyKey || n == toCreateBuckets:
			v[name] = policy.OnAccount
		case onObjects[a]:
			v[name] = policy.OnObject
		default:
			v[name] = policy.OnBucket
		}
	}
	return v
}

// keepsPolicy are the actions that a bucket's own account can always do, lest its policy lock it out (S3:
// PutBucketPolicy).
var keepsPolicy = setOf(GetBucketPolicy, PutBucketPolicy, DeleteBucketPolicy)

// accountOnly are the actions that a policy gives to nobody outside of the bucket's account.
var accountOnly = setOf(
	GetBucketPolicy, PutBucketPolicy, DeleteBucketPolicy, GetBucketPolicyStatus, GetBucketPublicAccessBlock,
	PutBucketPublicAccessBlock,
	GetBucketOwnershipControls, PutBucketOwnershipControls,
)

// repairs are the actions that remain to the bucket's account when a document that decides about access cannot be read.
var repairs = setOf(
	GetBucketPolicy, PutBucketPolicy, DeleteBucketPolicy, GetBucketPublicAccessBlock, PutBucketPublicAccessBlock,
	GetBucketOwnershipControls, PutBucketOwnershipControls, GetBucketAcl, PutBucketAcl,
)

// ofObjectOwner are the actions on an object that are its owner's to give, also in another account's bucket, while
// lists count.
var ofObjectOwner = setOf(
	GetObject, GetObjectVersion, GetObjectAttributes, GetObjectVersionAttributes, GetObjectTorrent,
	GetObjectVersionTorrent,
	GetObjectTagging, GetObjectVersionTagging, PutObjectTagging, PutObjectVersionTagging, DeleteObjectTagging,
	DeleteObjectVersionTagging,
	GetObjectAcl, GetObjectVersionAcl, PutObjectAcl, PutObjectVersionAcl,
)

// bucketPermission and objectPermission are what a grant in the list of the bucket, or of the object, allows to do (S3:
// "Mapping of ACL permissions and access policy permissions").
var (
	bucketPermission = map[Action]acl.Permission{
		ListBucket: acl.Read, ListBucketVersions: acl.Read, ListBucketMultipartUploads: acl.Read,
		PutObject:    acl.Write,
		GetBucketAcl: acl.ReadACP,
		PutBucketAcl: acl.WriteACP,
	}
	objectPermission = map[Action]acl.Permission{
		GetObject: acl.Read, GetObjectVersion: acl.Read, GetObjectTorrent: acl.Read, GetObjectVersionTorrent: acl.Read,
		GetObjectAcl: acl.ReadACP, GetObjectVersionAcl: acl.ReadACP,
		PutObjectAcl: acl.WriteACP, PutObjectVersionAcl: acl.WriteACP,
	}
)

// taggedActions are those of policy.TaggedActions.
var taggedActions = func() map[Action]bool {
	set := make(map[Action]bool)
	for a := range needs {
		for _, name := range policy.TaggedActions {
			if strings.EqualFold(string(a), name) {
				set[a] = true
			}
		}
	}
	return set
}()

func setOf(actions ...Action) map[Action]bool {
	set := make(map[Action]bool, len(actions))
	for _, a := range actions {
		set[a] = true
	}
	return set
}
