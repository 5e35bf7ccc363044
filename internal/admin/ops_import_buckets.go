package admin

import (
	"grange/internal/identity/audit"
	"grange/internal/store/access"
)

// Import and export of buckets.
var (
	OpAddBucketAlias = declare[BucketAlias, NoBody](bucketSection, Endpoint{
		Name: "AddBucketAlias", Method: "POST", Path: "/v1/buckets/{bucket}/aliases",
		Summary:    "Give a bucket a further name, globally or for one access key.",
		Permission: access.AdminManageBuckets, Audit: audit.BucketAliasesChanged,
	})
	OpRemoveBucketAlias = declare[NoBody, NoBody](bucketSection, Endpoint{
		Name: "RemoveBucketAlias", Method: "DELETE", Path: "/v1/buckets/{bucket}/aliases/{alias}", Query: []string{"key"},
		Summary:    "Remove a global alias of a bucket, or that of one access key.",
		Permission: access.AdminManageBuckets, Audit: audit.BucketAliasesChanged,
	})
	OpBucketDetails = declare[NoBody, BucketDetails](bucketSection, Endpoint{
		Name: "BucketDetails", Method: "GET", Path: "/v1/import/buckets/{bucket}",
		Summary:    "Get a bucket by any global name, with its aliases, rights, S3 configuration and site settings.",
		Permission: access.AdminReadSecrets,
		Discloses:  audit.BucketRead,
	})
	OpImportSitePassword = declare[SitePasswordHash, NoBody](bucketSection, Endpoint{
		Name: "ImportSitePassword", Method: "PUT", Path: "/v1/import/buckets/{bucket}/site-password",
		Summary:    "Set a web site's password by its exported hash.",
		Permission: access.AdminManageBuckets, Audit: audit.BucketImported,
	})
	OpImportBucketACL = declare[BucketACL, NoBody](bucketSection, Endpoint{
		Name: "ImportBucketACL", Method: "PUT", Path: "/v1/import/buckets/{bucket}/acl",
		Summary:    "Set a bucket's access control list and object ownership.",
		Permission: access.AdminManageBuckets, Audit: audit.BucketImported,
	})
	OpBucketObjects = declare[NoBody, ObjectPage](bucketSection, Endpoint{
		Name: "BucketObjects", Method: "GET", Path: "/v1/import/buckets/{bucket}/objects", Query: []string{"after"},
		Summary:    "List a bucket's current objects by key.",
		Permission: access.AdminReadSecrets,
		Discloses:  audit.BucketRead,
	})
	OpExportObject = declare[NoBody, RawBody](bucketSection, Endpoint{
		Name: "ExportObject", Method: "GET", Path: "/v1/import/buckets/{bucket}/object", Query: []string{"key", "digest"},
		Summary: "Read an object: one line of JSON, then the content. With digest=true, the line has the SHA-256 of the " +
			"content and nothing follows.",
		Permission: access.AdminReadSecrets, NoTimeout: true,
		Discloses: audit.BucketRead,
	})
	OpImportObject = declare[ObjectInfo, NoBody](bucketSection, Endpoint{
		Name: "ImportObject", Method: "PUT", Path: "/v1/import/buckets/{bucket}/object",
		Summary: "Write an object with its date, ETag and parts. The body is one line of JSON, then the content. It " +
			"replaces only an object that was imported too.",
		Permission: access.AdminManageBuckets, NoTimeout: true,
		AuditsItself: true,
	})
	OpDeleteImportedObject = declare[NoBody, NoBody](bucketSection, Endpoint{
		Name: "DeleteImportedObject", Method: "DELETE", Path: "/v1/import/buckets/{bucket}/object", Query: []string{"key"},
		Summary:      "Delete an object, unless a client has written it since its import.",
		Permission:   access.AdminManageBuckets,
		AuditsItself: true,
	})
	OpBucketPartitions = declare[NoBody, PartitionPage](bucketSection, Endpoint{
		Name: "BucketPartitions", Method: "GET", Path: "/v1/import/buckets/{bucket}/partitions", Query: []string{"start"},
		Summary:    "List a bucket's K2V partitions.",
		Permission: access.AdminReadSecrets,
		Discloses:  audit.BucketRead,
	})
	OpBucketItems = declare[NoBody, ItemPage](bucketSection, Endpoint{
		Name: "BucketItems", Method: "GET", Path: "/v1/import/buckets/{bucket}/items",
		Query:      []string{"partition", "start"},
		Summary:    "Read the K2V items of a partition.",
		Permission: access.AdminReadSecrets,
		Discloses:  audit.BucketRead,
	})
	OpImportItems = declare[ItemWrites, ItemsWritten](bucketSection, Endpoint{
		Name: "ImportItems", Method: "POST", Path: "/v1/import/buckets/{bucket}/items",
		Summary:    "Write K2V items with their concurrent values.",
		Permission: access.AdminManageBuckets, NoTimeout: true,
		AuditsItself: true,
	})
	OpDeleteImportLedger = declare[NoBody, NoBody](bucketSection, Endpoint{
		Name: "DeleteImportLedger", Method: "DELETE", Path: "/v1/import/bucket-ledger",
		Summary:    "Delete the record of which buckets, keys, objects and items were imported. No later run can catch up.",
		Permission: access.AdminManageBuckets, NoTimeout: true,
	})
)
