package s3

import (
	"net/http"
	"slices"

	"grange/internal/store/access"
)

const (
	get     = http.MethodGet
	head    = http.MethodHead
	put     = http.MethodPut
	post    = http.MethodPost
	remove  = http.MethodDelete
	options = http.MethodOptions
)

// routes is every operation that there is. What is not in this table cannot be asked for.
var routes = newRouteTable(slices.Concat(
	bucketRoutes, objectRoutes, listingRoutes, multipartRoutes, bucketConfigRoutes, bucketListRoutes, objectConfigRoutes,
	preflightRoutes,
))

// conditionAlso are the permissions that conditions on what is stored take: who may not read must not find out by them
// what is there (S3: "Conditional writes").
var conditionAlso = []also{
	{header: "If-Match", idle: []string{"*"}, action: access.GetObject, existing: true},
	{header: "If-None-Match", idle: []string{"*"}, action: access.GetObject, existing: true},
}

// writeAlso are the permissions that the headers of a write take besides the write itself (S3: PutObject,
// "Permissions"). A list that says what holds anyway takes none.
var writeAlso = append([]also{
	{header: taggingHeader, action: access.PutObjectTagging},
	{header: http.CanonicalHeaderKey(lockModeHeader), action: access.PutObjectRetention},
	{header: http.CanonicalHeaderKey(legalHoldHeader), action: access.PutObjectLegalHold},
	{header: cannedHeader, idle: idleACLs, action: access.PutObjectAcl},
	{header: grantHeader, action: access.PutObjectAcl},
}, conditionAlso...)

// createAlso are the permissions that a bucket takes besides for what it is made with (S3: CreateBucket,
// "Permissions").
var createAlso = []also{
	{header: cannedHeader, idle: idleACLs, action: access.PutBucketAcl},
	{header: grantHeader, action: access.PutBucketAcl},
	{header: ownershipHeader, action: access.PutBucketOwnershipControls},
	{
		header: http.CanonicalHeaderKey(lockEnabledHeader), idle: []string{"false"},
		action: access.PutBucketObjectLockConfiguration,
	},
	{header: http.CanonicalHeaderKey(lockEnabledHeader), idle: []string{"false"}, action: access.PutBucketVersioning},
}

var bucketRoutes = []route{
	{name: "ListBuckets", method: get, level: aboutService, action: access.ListAllMyBuckets, handle: listBuckets},
	{
		name: "CreateBucket", method: put, level: aboutBucket, action: access.CreateBucket, also: createAlso,
		handle:      createBucket,
		makesBucket: true,
	},
	{name: "HeadBucket", method: head, level: aboutBucket, action: access.ListBucket, handle: headBucket},
	{name: "DeleteBucket", method: remove, level: aboutBucket, action: access.DeleteBucket, handle: deleteBucket},
	{
		name: "GetBucketLocation", method: get, level: aboutBucket, query: []string{"location"},
		action: access.GetBucketLocation,
		handle: getBucketLocation,
	},
}

var objectRoutes = []route{
	{name: "PutObject", method: put, level: aboutObject, action: access.PutObject, also: writeAlso, handle: putObject},
	{
		name: "GetObject", method: get, level: aboutObject, action: access.GetObject, versionAction: access.GetObjectVersion,
		handle: getObject,
	},
	{
		name: "HeadObject", method: head, level: aboutObject, action: access.GetObject,
		versionAction: access.GetObjectVersion,
		handle:        headObject,
	},
	{
		name: "DeleteObject", method: remove, level: aboutObject, action: access.DeleteObject,
		versionAction: access.DeleteObjectVersion, also: conditionAlso, handle: deleteObject,
	},
	{
		name: "DeleteObjects", method: post, level: aboutBucket, query: []string{"delete"}, action: access.DeleteObject,
		handle: deleteObjects, eachKey: true,
	},
	{
		name: "CopyObject", method: put, level: aboutObject, header: copySourceHeader, action: access.PutObject,
		also:   writeAlso,
		handle: copyObject,
	},
	{
		name: "GetObjectAttributes", method: get, level: aboutObject, query: []string{"attributes"},
		action: access.GetObjectAttributes, versionAction: access.GetObjectVersionAttributes, handle: getObjectAttributes,
	},
	{name: "PostObject", method: post, level: aboutBucket, action: access.PutObject, handle: postObject, form: true},
}

var listingRoutes = []route{
	{name: "ListObjects", method: get, level: aboutBucket, action: access.ListBucket, handle: listObjects},
	{
		name: "ListObjectsV2", method: get, level: aboutBucket, query: []string{"list-type=2"}, action: access.ListBucket,
		handle: listObjectsV2,
	},
	{
		name: "ListObjectVersions", method: get, level: aboutBucket, query: []string{"versions"},
		action: access.ListBucketVersions, handle: listObjectVersions,
	},
}

var multipartRoutes = []route{
	{
		name: "CreateMultipartUpload", method: post, level: aboutObject, query: []string{"uploads"}, action: access.PutObject,
		also: writeAlso, handle: createMultipartUpload,
	},
	{
		name: "UploadPart", method: put, level: aboutObject, query: []string{"partNumber", "uploadId"},
		action: access.PutObject,
		handle: uploadPart,
	},
	{
		name: "UploadPartCopy", method: put, level: aboutObject, query: []string{"partNumber", "uploadId"},
		header: copySourceHeader, action: access.PutObject, handle: uploadPartCopy,
	},
	{
		name: "CompleteMultipartUpload", method: post, level: aboutObject, query: []string{"uploadId"},
		action: access.PutObject,
		also:   conditionAlso, handle: completeMultipartUpload,
	},
	{
		name: "AbortMultipartUpload", method: remove, level: aboutObject, query: []string{"uploadId"},
		action: access.AbortMultipartUpload, handle: abortMultipartUpload,
	},
	{
		name: "ListParts", method: get, level: aboutObject, query: []string{"uploadId"},
		action: access.ListMultipartUploadParts,
		handle: listParts,
	},
	{
		name: "ListMultipartUploads", method: get, level: aboutBucket, query: []string{"uploads"},
		action: access.ListBucketMultipartUploads, handle: listMultipartUploads,
	},
}

// on is a route of a bucket's sub-resource.
func on(method, query, name string, action access.Action, handle func(*call) error) route {
	return route{name: name, method: method, level: aboutBucket, query: []string{query}, action: action, handle: handle}
}

var bucketConfigRoutes = []route{
	on(get, "versioning", "GetBucketVersioning", access.GetBucketVersioning, getBucketVersioning),
	on(put, "versioning", "PutBucketVersioning", access.PutBucketVersioning, putBucketVersioning),
	on(get, "acl", "GetBucketAcl", access.GetBucketAcl, getBucketACL),
	on(put, "acl", "PutBucketAcl", access.PutBucketAcl, putBucketACL),
	on(get, "tagging", "GetBucketTagging", access.GetBucketTagging, getBucketTagging),
	on(put, "tagging", "PutBucketTagging", access.PutBucketTagging, putBucketTagging),
	on(remove, "tagging", "DeleteBucketTagging", access.PutBucketTagging, deleteBucketTagging),
	on(get, "object-lock", "GetObjectLockConfiguration", access.GetBucketObjectLockConfiguration,
		getObjectLockConfiguration),
	on(put, "object-lock", "PutObjectLockConfiguration", access.PutBucketObjectLockConfiguration,
		putObjectLockConfiguration),
	on(get, "policy", "GetBucketPolicy", access.GetBucketPolicy, getBucketPolicy),
	on(put, "policy", "PutBucketPolicy", access.PutBucketPolicy, putBucketPolicy),
	on(remove, "policy", "DeleteBucketPolicy", access.DeleteBucketPolicy, deleteBucketPolicy),
	on(get, "policyStatus", "GetBucketPolicyStatus", access.GetBucketPolicyStatus, getBucketPolicyStatus),
	on(get, "encryption", "GetBucketEncryption", access.GetEncryptionConfiguration, getBucketEncryption),
	on(put, "encryption", "PutBucketEncryption", access.PutEncryptionConfiguration, putBucketEncryption),
	on(remove, "encryption", "DeleteBucketEncryption", access.PutEncryptionConfiguration, deleteBucketEncryption),
	on(get, "website", "GetBucketWebsite", access.GetBucketWebsite, getBucketWebsite),
	on(put, "website", "PutBucketWebsite", access.PutBucketWebsite, putBucketWebsite),
	on(remove, "website", "DeleteBucketWebsite", access.DeleteBucketWebsite, deleteBucketWebsite),
	on(get, "cors", "GetBucketCors", access.GetBucketCORS, getBucketCors),
	on(put, "cors", "PutBucketCors", access.PutBucketCORS, putBucketCors),
	on(remove, "cors", "DeleteBucketCors", access.PutBucketCORS, deleteBucketCors),
	on(get, "lifecycle", "GetBucketLifecycleConfiguration", access.GetLifecycleConfiguration, getBucketLifecycle),
	on(put, "lifecycle", "PutBucketLifecycleConfiguration", access.PutLifecycleConfiguration, putBucketLifecycle),
	on(remove, "lifecycle", "DeleteBucketLifecycle", access.PutLifecycleConfiguration, deleteBucketLifecycle),
	on(get, "replication", "GetBucketReplication", access.GetReplicationConfiguration,
		absent(ReplicationConfigurationNotFound)),
	on(put, "replication", "PutBucketReplication", access.PutReplicationConfiguration, unavailable),
	on(remove, "replication", "DeleteBucketReplication", access.PutReplicationConfiguration, nothingToDelete),
	on(get, "notification", "GetBucketNotificationConfiguration", access.GetBucketNotification, getBucketNotification),
	on(put, "notification", "PutBucketNotificationConfiguration", access.PutBucketNotification, putBucketNotification),
	on(get, "logging", "GetBucketLogging", access.GetBucketLogging, getBucketLogging),
	on(put, "logging", "PutBucketLogging", access.PutBucketLogging, putBucketLogging),
	on(get, "accelerate", "GetBucketAccelerateConfiguration", access.GetAccelerateConfiguration,
		emptyDocument("AccelerateConfiguration")),
	on(put, "accelerate", "PutBucketAccelerateConfiguration", access.PutAccelerateConfiguration,
		acceptFixed("AccelerateConfiguration", "Status", "Suspended")),
	on(get, "requestPayment", "GetBucketRequestPayment", access.GetBucketRequestPayment,
		fixed("RequestPaymentConfiguration", "Payer", "BucketOwner")),
	on(put, "requestPayment", "PutBucketRequestPayment", access.PutBucketRequestPayment,
		acceptFixed("RequestPaymentConfiguration", "Payer", "BucketOwner")),
	on(get, "ownershipControls", "GetBucketOwnershipControls", access.GetBucketOwnershipControls, getOwnershipControls),
	on(put, "ownershipControls", "PutBucketOwnershipControls", access.PutBucketOwnershipControls, putOwnershipControls),
	on(remove, "ownershipControls", "DeleteBucketOwnershipControls", access.PutBucketOwnershipControls,
		deleteOwnershipControls),
	on(get, "publicAccessBlock", "GetPublicAccessBlock", access.GetBucketPublicAccessBlock, getPublicAccessBlock),
	on(put, "publicAccessBlock", "PutPublicAccessBlock", access.PutBucketPublicAccessBlock, putPublicAccessBlock),
	on(remove, "publicAccessBlock", "DeletePublicAccessBlock", access.PutBucketPublicAccessBlock, deletePublicAccessBlock),
}

// bucketListRoutes are the sub-resources that hold any number of named configurations.
var bucketListRoutes = []route{
	on(get, "inventory", "ListBucketInventoryConfigurations", access.GetInventoryConfiguration,
		emptyList("ListInventoryConfigurationsResult")),
	on(put, "inventory", "PutBucketInventoryConfiguration", access.PutInventoryConfiguration, unavailable),
	on(remove, "inventory", "DeleteBucketInventoryConfiguration", access.PutInventoryConfiguration,
		absent(NoSuchConfiguration)),
	on(get, "analytics", "ListBucketAnalyticsConfigurations", access.GetAnalyticsConfiguration,
		emptyList("ListBucketAnalyticsConfigurationResult")),
	on(put, "analytics", "PutBucketAnalyticsConfiguration", access.PutAnalyticsConfiguration, unavailable),
	on(remove, "analytics", "DeleteBucketAnalyticsConfiguration", access.PutAnalyticsConfiguration,
		absent(NoSuchConfiguration)),
	on(get, "metrics", "ListBucketMetricsConfigurations", access.GetMetricsConfiguration,
		emptyList("ListMetricsConfigurationsResult")),
	on(put, "metrics", "PutBucketMetricsConfiguration", access.PutMetricsConfiguration, unavailable),
	on(remove, "metrics", "DeleteBucketMetricsConfiguration", access.PutMetricsConfiguration, absent(NoSuchConfiguration)),
	on(get, "intelligent-tiering", "ListBucketIntelligentTieringConfigurations", access.GetIntelligentTieringConfiguration,
		emptyList("ListBucketIntelligentTieringConfigurationsOutput")),
	on(put, "intelligent-tiering", "PutBucketIntelligentTieringConfiguration", access.PutIntelligentTieringConfiguration,
		unavailable),
	on(remove, "intelligent-tiering", "DeleteBucketIntelligentTieringConfiguration",
		access.PutIntelligentTieringConfiguration, absent(NoSuchConfiguration)),
}

// of is a route of an object's sub-resource.
func of(method, query, name string, action access.Action, handle func(*call) error) route {
	return route{name: name, method: method, level: aboutObject, query: []string{query}, action: action, handle: handle}
}

// ofVersion names the action for one version of the object.
func (r route) ofVersion(action access.Action) route {
	r.versionAction = action
	return r
}

var objectConfigRoutes = []route{
	of(get, "acl", "GetObjectAcl", access.GetObjectAcl, getObjectACL).ofVersion(access.GetObjectVersionAcl),
	of(put, "acl", "PutObjectAcl", access.PutObjectAcl, putObjectACL).ofVersion(access.PutObjectVersionAcl),
	of(get, "tagging", "GetObjectTagging", access.GetObjectTagging,
		getObjectTagging).ofVersion(access.GetObjectVersionTagging),
	of(put, "tagging", "PutObjectTagging", access.PutObjectTagging,
		putObjectTagging).ofVersion(access.PutObjectVersionTagging),
	of(remove, "tagging", "DeleteObjectTagging", access.DeleteObjectTagging,
		deleteObjectTagging).ofVersion(access.DeleteObjectVersionTagging),
	of(get, "retention", "GetObjectRetention", access.GetObjectRetention, getObjectRetention),
	of(put, "retention", "PutObjectRetention", access.PutObjectRetention, putObjectRetention),
	of(get, "legal-hold", "GetObjectLegalHold", access.GetObjectLegalHold, getObjectLegalHold),
	of(put, "legal-hold", "PutObjectLegalHold", access.PutObjectLegalHold, putObjectLegalHold),
	of(post, "restore", "RestoreObject", access.RestoreObject, onObject(restoreObject)),
}

// preflightRoutes are those of browsers, who ask without credentials.
var preflightRoutes = []route{
	{name: "OptionsService", method: options, level: aboutService, handle: preflight, public: true},
	{name: "OptionsBucket", method: options, level: aboutBucket, handle: preflight, public: true},
	{name: "OptionsObject", method: options, level: aboutObject, handle: preflight, public: true},
}
