package s3

import (
	"context"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/access"
)

// On gives the store for each request: Options.Begin.
func On(s *store.Store) func(context.Context, store.RequestOptions) Backend {
	return func(ctx context.Context, o store.RequestOptions) Backend { return s.Begin(ctx, o) }
}

// Backend is what the S3 frontend needs of a *store.Store for one request. The comments there say what each method
// promises.
type Backend interface {
	store.Request
	End()
	Repeatable() bool

	Bucket(ctx context.Context, name string) (*catalog.Bucket, error)
	ResolveBucket(ctx context.Context, name, keyID string) (*catalog.Bucket, error)
	RemoveBucketName(ctx context.Context, b *catalog.Bucket, name, keyID string) error
	RememberedBucket(name string) *catalog.Bucket
	BucketNamesOf(ctx context.Context, who *access.Principal, prefix, after string, limit int) (page []store.BucketName,
		next string, err error)
	NewBuckets(ctx context.Context, a id.Account) (access.NewBuckets, error)
	CreateBucket(ctx context.Context, o store.BucketOptions) (*catalog.Bucket, error)
	DeleteBucket(ctx context.Context, b *catalog.Bucket) error
	FreeBytes(ctx context.Context, b *catalog.Bucket) (free int64, limited bool, err error)

	Rules(ctx context.Context, b *catalog.Bucket) (engine.BucketRules, error)
	SetVersioning(ctx context.Context, b *catalog.Bucket, mode engine.Versioning) error
	SetObjectLock(ctx context.Context, b *catalog.Bucket, rule engine.LockRule) error
	SetDocument(ctx context.Context, b *catalog.Bucket, name string, content []byte) error

	Notification(ctx context.Context, b *catalog.Bucket) (object.Notification, error)
	SetNotification(ctx context.Context, b *catalog.Bucket, rules []object.NotificationRule, test bool) error

	Encrypts() bool
	CanUse(key string, by id.Account) error

	Identity(ctx context.Context, accessKeyID, token string) (*access.Identity, error)
	User(ctx context.Context, account id.Account, name string) (*catalog.User, error)
	Account(ctx context.Context, account id.Account) (*catalog.Account, error)

	Head(ctx context.Context, b *catalog.Bucket, key string, version *id.Version) (*store.Object, error)
	PutObject(ctx context.Context, b *catalog.Bucket, o store.PutOptions) (object.Version, error)
	CopyObject(ctx context.Context, dst *catalog.Bucket, o store.CopyOptions) (object.Version, error)
	DeleteObject(ctx context.Context, b *catalog.Bucket, o store.DeleteOptions) (store.DeleteResult, error)
	DeleteObjects(ctx context.Context, b *catalog.Bucket, o []store.DeleteOptions) ([]store.DeleteResult, error)

	SetTags(ctx context.Context, b *catalog.Bucket, key string, version *id.Version, tags []object.Tag) (object.Version,
		error)
	SetACL(ctx context.Context, b *catalog.Bucket, key string, version *id.Version, acl []byte) (object.Version, error)
	SetRetention(ctx context.Context, b *catalog.Bucket, o store.RetentionOptions) (object.Version, error)
	SetLegalHold(ctx context.Context, b *catalog.Bucket, key string, version *id.Version, on bool) (object.Version, error)

	CreateUpload(ctx context.Context, b *catalog.Bucket, o store.UploadOptions) (object.Upload, error)
	Upload(ctx context.Context, b *catalog.Bucket, key string, upload id.Upload) (object.Upload, error)
	PutPart(ctx context.Context, b *catalog.Bucket, o store.PartOptions) (store.Part, error)
	CopyPart(ctx context.Context, b *catalog.Bucket, o store.PartCopyOptions) (store.Part, error)
	CompleteUpload(ctx context.Context, b *catalog.Bucket, o store.CompleteOptions) (object.Version, error)
	AbortUpload(ctx context.Context, b *catalog.Bucket, key string, upload id.Upload) error

	List(ctx context.Context, b *catalog.Bucket, o store.ListOptions) (object.ListPage, error)
	ListVersions(ctx context.Context, b *catalog.Bucket, q object.VersionsQuery) (object.VersionsPage, error)
	Uploads(ctx context.Context, b *catalog.Bucket, q object.UploadsQuery) (object.UploadsPage, error)
	CheckUploadKey(u *object.Upload, by store.Opener) error
	Parts(ctx context.Context, b *catalog.Bucket, key string, upload id.Upload, after, max int) (object.PartsPage, error)
}
