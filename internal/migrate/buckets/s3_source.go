package buckets

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/migrate"
	"grange/internal/netx/s3sign"
)

// s3Source is any S3 store, read with one access key.
type s3Source struct {
	config Config
	client *signedClient
	keys   []admin.Key // those of config.Keys, in the same order
}

// unmovedSettings are the documents of a bucket that are only named, each with what to do instead.
var unmovedSettings = [][2]string{
	{"notification", `set up its targets with "grange webhook set", then the notification`},
	{"logging", "enable it again once the bucket for the logs is here"},
	{"replication", "Grange replicates every bucket within the cluster, and to no other store"},
}

func newS3Source(config Config, base migrate.Base) (*s3Source, error) {
	if config.AccessKey == "" || config.Account == "" {
		return nil, errors.New("name the access_key that reads the store, and the account that is to own the buckets")
	}
	endpoint, err := config.parseEndpoint("url", config.URL)
	if err != nil {
		return nil, err
	}
	secret, err := base.ReadSecret(config.SecretFile)
	if err != nil {
		return nil, fmt.Errorf("secret_file: %w", err)
	}
	client, err := newHTTPClient(config, base)
	if err != nil {
		return nil, err
	}
	signer := s3sign.Signer{
		AccessKey: config.AccessKey, SecretKey: strings.TrimSpace(secret), Region: cmp.Or(config.Region, "us-east-1"),
	}
	source := &s3Source{config: config, client: &signedClient{http: client, endpoint: endpoint, signer: signer}}
	for i, key := range config.Keys {
		isUnknown := func(r admin.Right) bool { return !slices.Contains(allRights, r) }
		if key.ID == "" || len(key.Rights) == 0 || slices.ContainsFunc(key.Rights, isUnknown) {
			return nil, fmt.Errorf("key %d: name its id, and its rights out of read, write and owner", i+1)
		}
		secret, err := base.ReadSecret(key.SecretFile)
		if err != nil {
			return nil, fmt.Errorf("key %s: secret_file: %w", key.ID, err)
		}
		source.keys = append(source.keys,
			admin.Key{ID: key.ID, Secret: strings.TrimSpace(secret), Account: config.Account, Narrowed: true})
	}
	return source, nil
}

func (s *s3Source) readInventory(ctx context.Context, report *migrate.Report) (*inventory, error) {
	names, err := s.bucketNames(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the buckets: %w", err)
	}
	listed := &inventory{
		Accounts: []sourceAccount{{Account: admin.Account{Name: s.config.Account}, isFromPlan: true}},
		Keys:     slices.Clone(s.keys),
	}
	for _, name := range names {
		b := &sourceBucket{ID: s.client.endpoint.String() + "/" + name, Name: name, Account: s.config.Account}
		for _, key := range s.config.Keys {
			if len(key.Buckets) == 0 || slices.Contains(key.Buckets, name) {
				b.Rights = append(b.Rights, admin.KeyGrant{Key: key.ID, Rights: key.Rights})
			}
		}
		listed.Buckets = append(listed.Buckets, b)
	}
	err = forEach(ctx, maxParallelBuckets, listed.Buckets, func(ctx context.Context, b **sourceBucket) error {
		return s.describe(ctx, report, *b)
	})
	listed.Buckets = slices.DeleteFunc(listed.Buckets, func(b *sourceBucket) bool { return b.contents == nil })
	return listed, err
}

// bucketNames lists the buckets unless the plan names them, so that a key which may not list them will do.
func (s *s3Source) bucketNames(ctx context.Context) (names []string, err error) {
	if len(s.config.Only) > 0 {
		return slices.Compact(slices.Sorted(slices.Values(s.config.Only))), nil
	}
	for query := (url.Values{}); ; {
		var page struct {
			XMLName           xml.Name `xml:"ListAllMyBucketsResult"`
			Names             []string `xml:"Buckets>Bucket>Name"`
			ContinuationToken string
		}
		if err := s.client.getXML(ctx, "/", query, &page); err != nil {
			return nil, err
		}
		names = append(names, page.Names...)
		if page.ContinuationToken == "" || page.ContinuationToken == query.Get("continuation-token") {
			return names, nil
		}
		query.Set("continuation-token", page.ContinuationToken)
	}
}

// describe reads a bucket's settings. It leaves the contents nil for a bucket that cannot be listed.
func (s *s3Source) describe(ctx context.Context, report *migrate.Report, b *sourceBucket) error {
	item := "bucket " + b.Name
	contents := &s3Bucket{client: s.client, path: "/" + b.Name}
	if _, err := s.client.get(ctx, contents.path, url.Values{"list-type": {"2"}, "max-keys": {"1"}}); err != nil {
		report.Omit(item, "it cannot be listed: "+err.Error())
		return ctx.Err()
	}
	b.contents = contents
	b.readSettings(ctx, report, contents, admin.PolicySetting, admin.PublicBlockSetting, admin.VersioningSetting,
		admin.LockSetting, admin.LifecycleSetting, admin.CORSSetting, admin.TaggingSetting, admin.WebsiteSetting)
	contents.hasVersions = b.Settings[admin.VersioningSetting] != ""
	if b.Settings[admin.PolicySetting] != "" && b.Settings[admin.PublicBlockSetting] == "" {
		b.Settings[admin.PublicBlockSetting] = noDocument
	}
	if b.Settings[admin.WebsiteSetting] != "" && !s.config.Websites {
		delete(b.Settings, admin.WebsiteSetting)
		b.unreadable = append(b.unreadable, admin.WebsiteSetting)
		report.Omit(item+": setting website", "here it makes every object of the bucket public: allow that with "+
			"websites = true")
	}
	if b.Settings[admin.WebsiteSetting] != "" && strings.Contains(b.Name, ".") {
		b.Domains = []string{b.Name}
	}
	for _, setting := range unmovedSettings {
		if document, _ := contents.setting(ctx, setting[0]); document != "" { // few keys may read these
			report.Omit(item+": setting "+setting[0], "it does not move: "+setting[1])
		}
	}
	if encryption, _ := contents.setting(ctx, "encryption"); strings.Contains(encryption, "aws:kms") {
		report.Notice(item, "its objects are encrypted with the cluster's key here, not with a KMS key")
	}
	checkACLs(ctx, report, item, contents)
	return ctx.Err()
}

// checkACLs names a bucket's access control list, and decides whether those of its objects are looked at.
func checkACLs(ctx context.Context, report *migrate.Report, item string, contents *s3Bucket) {
	if ownership, _ := contents.setting(ctx, "ownershipControls"); strings.Contains(ownership, "BucketOwnerEnforced") {
		return
	}
	isShared, err := contents.isShared(ctx, contents.path)
	contents.readsACLs.Store(err == nil)
	switch {
	case isShared:
		report.Omit(item, aclOmission)
	case err != nil && !isUnsupported(err):
		report.Notice(item, "its access control lists cannot be read, and none would move: "+err.Error())
	}
}

// readSettings reads documents of the bucket, and names those that the source refuses.
func (b *sourceBucket) readSettings(
	ctx context.Context, report *migrate.Report, from *s3Bucket, names ...admin.Setting,
) {
	if b.Settings == nil {
		b.Settings = map[admin.Setting]string{}
	}
	for _, name := range names {
		document, err := from.setting(ctx, string(name))
		if err != nil {
			b.unreadable = append(b.unreadable, name)
			report.Omit(fmt.Sprintf("bucket %s: setting %s", b.Name, name), "it cannot be read: "+err.Error())
		} else if document != "" {
			b.Settings[name] = document
		}
	}
}
