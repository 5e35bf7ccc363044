package buckets

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/migrate"
	"grange/internal/netx/s3sign"
)

// garageSource is a Garage cluster. Its admin API tells the keys with their secrets, and each bucket is read with one
// of its own keys: the token cannot read objects, and making a key would change the source.
type garageSource struct {
	config         Config
	http           *http.Client
	token          string
	admin, s3, k2v *url.URL // k2v may be nil
}

// garageAPI has the paths of one version of the admin API. The answers have the same fields, but v1 has no expiry.
type garageAPI struct{ listKeys, key, listBuckets, bucket string }

var (
	garageV1 = garageAPI{"/v1/key", "/v1/key", "/v1/bucket", "/v1/bucket"}
	garageV2 = garageAPI{"/v2/ListKeys", "/v2/GetKeyInfo", "/v2/ListBuckets", "/v2/GetBucketInfo"}
)

type garageKey struct {
	ID                    string // in lists
	Name, SecretAccessKey string
	Expiration            *time.Time
	Permissions           struct{ CreateBucket bool }
}

type garageBucket struct {
	ID            string
	GlobalAliases []string
	LocalAliases  []struct{ AccessKeyID, Alias string } // in lists
	WebsiteConfig *struct{ IndexDocument, ErrorDocument string }
	Keys          []struct {
		AccessKeyID string
		Permissions struct{ Read, Write, Owner bool }
	}
	Objects int64
	Quotas  struct{ MaxSize, MaxObjects *int64 }
}

func newGarageSource(config Config, base migrate.Base) (g *garageSource, err error) {
	g = &garageSource{config: config}
	if g.admin, err = config.parseEndpoint("garage_admin", config.GarageAdmin); err != nil {
		return nil, err
	}
	if g.s3, err = config.parseEndpoint("url", config.URL); err != nil {
		return nil, err
	}
	if config.K2VURL != "" {
		if g.k2v, err = config.parseEndpoint("k2v_url", config.K2VURL); err != nil {
			return nil, err
		}
	}
	token, err := base.ReadSecret(config.TokenFile)
	if err != nil {
		return nil, fmt.Errorf("token_file: %w", err)
	}
	g.token = strings.TrimSpace(token)
	g.http, err = newHTTPClient(config, base)
	return g, err
}

func (g *garageSource) get(ctx context.Context, path string, query url.Values, into any) error {
	link := strings.TrimSuffix(g.admin.String()+path+"?"+query.Encode(), "?")
	//nolint:bodyclose // readDocument closes it
	text, err := readDocument(send(ctx, g.http, func() (*http.Request, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, link, nil)
		if err == nil {
			req.Header.Set("Authorization", "Bearer "+g.token)
		}
		return req, err
	}))
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("ask Garage's admin API for %s: %w", path, err)
	}
	return nil
}

func (g *garageSource) readInventory(ctx context.Context, report *migrate.Report) (*inventory, error) {
	api := garageV2
	var keys []garageKey
	err := g.get(ctx, api.listKeys, nil, &keys)
	if status := statusOf(err); status == http.StatusBadRequest || status == http.StatusNotFound { // before Garage 2
		api = garageV1
		err = g.get(ctx, api.listKeys, nil, &keys)
	}
	if err != nil {
		return nil, err
	}
	err = forEach(ctx, maxParallelBuckets, keys, func(ctx context.Context, k *garageKey) error {
		return g.get(ctx, api.key, url.Values{"id": {k.ID}, "showSecretKey": {"true"}}, k)
	})
	if err != nil {
		return nil, err
	}
	var buckets []garageBucket
	if err := g.get(ctx, api.listBuckets, nil, &buckets); err != nil {
		return nil, err
	}
	account := sourceAccount{
		Account:    admin.Account{Name: g.accountName()},
		isFromPlan: true, isDefault: g.config.Account == "",
	}
	listed := &inventory{Accounts: []sourceAccount{account}}
	byID := make(map[string]garageKey, len(keys))
	for _, k := range keys {
		byID[k.ID] = k
		listed.Keys = append(listed.Keys, admin.Key{
			ID: k.ID, Secret: k.SecretAccessKey, Name: keyName(k.Name), Account: g.accountName(), Expires: k.Expiration,
			CreateBuckets: k.Permissions.CreateBucket, Narrowed: true,
		})
	}
	for _, b := range buckets {
		if !catalog.IsHexID(b.ID) {
			return nil, fmt.Errorf("the admin API lists a bucket with the ID %.80q, which is none of Garage's", b.ID)
		}
		if named := g.nameBucket(&b, byID); g.config.selects(named.names()...) {
			listed.Buckets = append(listed.Buckets, named)
		}
	}
	if g.k2v == nil {
		report.Notice("K2V", "no items are read, since the entry has no k2v_url")
	}
	err = forEach(ctx, maxParallelBuckets, listed.Buckets, func(ctx context.Context, b **sourceBucket) error {
		var info garageBucket
		if err := g.get(ctx, api.bucket, url.Values{"id": {(*b).garageID()}}, &info); err != nil {
			return err
		}
		g.describe(ctx, report, *b, &info, byID)
		return ctx.Err()
	})
	return listed, err
}

// keyName fits the free text that Garage allows into the name of a key here.
func keyName(name string) string {
	name = strings.Join(strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) || r == ' ' }), " ")
	return strings.TrimSpace(strings.ToValidUTF8(name[:min(len(name), catalog.NameMax)], ""))
}

// nameBucket makes the first global alias that is valid here the bucket's name.
func (g *garageSource) nameBucket(b *garageBucket, keys map[string]garageKey) *sourceBucket {
	named := &sourceBucket{
		ID: "garage/" + b.ID, Account: g.accountName(), Aliases: []admin.BucketAlias{{Name: b.ID}},
		Settings: map[admin.Setting]string{},
	}
	for _, name := range slices.Sorted(slices.Values(b.GlobalAliases)) {
		if named.Name == "" && catalog.ValidBucketName(cmp.Or(g.config.Rename[name], name)) == nil {
			named.Name = name
		} else {
			named.Aliases = append(named.Aliases, admin.BucketAlias{Name: name})
		}
	}
	named.Name = cmp.Or(named.Name, catalog.UnnamedBucket(b.ID))
	for _, local := range b.LocalAliases {
		if _, exists := keys[local.AccessKeyID]; exists {
			named.Aliases = append(named.Aliases, admin.BucketAlias{Name: local.Alias, Key: local.AccessKeyID})
		}
	}
	return named
}

// describe fills in a bucket's rights, quota, settings and contents.
func (g *garageSource) describe(
	ctx context.Context, report *migrate.Report, b *sourceBucket, info *garageBucket, keys map[string]garageKey,
) {
	item := "bucket " + b.Name
	var reader, owner *s3Bucket
	for _, listed := range info.Keys {
		key, exists := keys[listed.AccessKeyID]
		may := listed.Permissions
		grant := admin.KeyGrant{Key: key.ID}
		for i, has := range []bool{may.Read, may.Write, may.Owner} {
			if has {
				grant.Rights = append(grant.Rights, allRights[i])
			}
		}
		if !exists || len(grant.Rights) == 0 {
			continue
		}
		b.Rights = append(b.Rights, grant)
		if key.Expiration != nil && key.Expiration.Before(time.Now()) {
			continue
		}
		if may.Read && (reader == nil || key.Expiration == nil) {
			reader = g.openBucket(info.ID, key)
		}
		if may.Owner {
			owner = g.openBucket(info.ID, key)
		}
	}
	b.Quota = admin.Quota{Bytes: quotaOf(info.Quotas.MaxSize), Objects: quotaOf(info.Quotas.MaxObjects)}
	g.describeSite(b, info)

	if owner == nil {
		b.unreadable = append(b.unreadable, admin.CORSSetting)
		report.Notice(item, "no key owns it, so CORS and website redirect rules cannot be read, if it has any")
	} else {
		b.readSettings(ctx, report, owner, admin.CORSSetting, admin.WebsiteSetting)
	}
	const advice = `no valid key may read it: run "garage bucket allow --read --key KEY" for it at the source`
	switch {
	case reader != nil:
		b.contents = reader
		b.readSettings(ctx, report, reader, admin.LifecycleSetting)
		return
	case info.Objects > 0:
		report.Omit(fmt.Sprintf("%s: objects (%d)", item, info.Objects), advice)
	default:
		report.Notice(item, "it has no objects; K2V items and lifecycle rules are not looked for, since "+advice)
	}
	b.unreadable = append(b.unreadable, admin.LifecycleSetting)
}

// quotaOf turns Garage's limit into one of Grange, where 0 means none.
func quotaOf(limit *int64) int64 {
	if limit == nil {
		return 0
	}
	return max(1, *limit)
}

// describeSite gives a site the host names under which Garage shows it: each global alias, as it is and below the root
// domain.
func (g *garageSource) describeSite(b *sourceBucket, info *garageBucket) {
	if info.WebsiteConfig == nil {
		return
	}
	type errorDocument struct{ Key string }
	website := struct {
		XMLName       xml.Name `xml:"WebsiteConfiguration"`
		Suffix        string   `xml:"IndexDocument>Suffix"`
		ErrorDocument *errorDocument
	}{Suffix: info.WebsiteConfig.IndexDocument}
	if key := info.WebsiteConfig.ErrorDocument; key != "" {
		website.ErrorDocument = &errorDocument{key}
	}
	document, _ := xml.Marshal(website) // texts always encode
	b.Settings[admin.WebsiteSetting] = string(document)
	root := strings.ToLower(strings.Trim(g.config.WebDomain, "."))
	for _, name := range info.GlobalAliases {
		if strings.Contains(name, ".") {
			b.Domains = append(b.Domains, name)
		}
		if root != "" {
			b.Domains = append(b.Domains, name+"."+root)
		}
	}
}

// openBucket addresses a bucket by its ID, which no alias of the key can hide.
func (g *garageSource) openBucket(id string, key garageKey) *s3Bucket {
	signer := s3sign.Signer{AccessKey: key.ID, SecretKey: key.SecretAccessKey, Region: cmp.Or(g.config.Region, "garage")}
	client := &signedClient{http: g.http, endpoint: g.s3, signer: signer, trimsKeys: true}
	b := &s3Bucket{client: client, path: "/" + id, isGarage: true}
	if g.k2v != nil {
		signer.Service = "k2v"
		b.k2v = &signedClient{http: g.http, endpoint: g.k2v, signer: signer}
	}
	return b
}

// accountName names the account that gets all buckets and keys.
func (g *garageSource) accountName() string { return cmp.Or(g.config.Account, catalog.GarageAccount) }
