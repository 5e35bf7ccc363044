package garageapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store"
)

// bucketFacts are shown both in the list of buckets and for one bucket.
type bucketFacts struct {
	ID            string   `json:"id"`
	Created       *string  `json:"created"`
	GlobalAliases []string `json:"globalAliases"`
}

type bucketListItem struct {
	bucketFacts
	LocalAliases []localAlias `json:"localAliases"`
}

type localAlias struct {
	AccessKeyID string `json:"accessKeyId"`
	Alias       string `json:"alias"`
}

type bucketInfo struct {
	bucketFacts
	WebsiteAccess     bool          `json:"websiteAccess"`
	WebsiteConfig     *websitePages `json:"websiteConfig"`
	Keys              []keyOfBucket `json:"keys"`
	Objects           int64         `json:"objects"`
	Bytes             int64         `json:"bytes"`
	UnfinishedUploads int64         `json:"unfinishedUploads"`
	MultipartUploads  int64         `json:"unfinishedMultipartUploads"`
	MultipartParts    int64         `json:"unfinishedMultipartUploadParts"` // the index does not count them: always 0
	MultipartBytes    int64         `json:"unfinishedMultipartUploadBytes"`
	Quotas            bucketQuotas  `json:"quotas"`
}

type keyOfBucket struct {
	AccessKeyID  string       `json:"accessKeyId"`
	Name         string       `json:"name"`
	Permissions  bucketRights `json:"permissions"`
	LocalAliases []string     `json:"bucketLocalAliases"`
}

// bucketQuotas are nil for no limit.
type bucketQuotas struct {
	MaxSize    *int64 `json:"maxSize"`
	MaxObjects *int64 `json:"maxObjects"`
}

// isInternal tells whether a bucket holds the cluster's own records or a service's, such as mail. This API never shows
// or changes one.
func isInternal(b *catalog.Bucket) bool {
	return store.IsServiceBucket(b.Name) || strings.HasPrefix(b.Name, catalog.SystemBucket)
}

func globalAliases(b *catalog.Bucket) []string {
	names := b.GlobalNames()
	slices.Sort(names)
	return names
}

func localAliases(b *catalog.Bucket, keyID string) []string {
	names := []string{}
	for _, alias := range b.Aliases {
		if alias.Key == keyID {
			names = append(names, alias.Name)
		}
	}
	slices.Sort(names)
	return names
}

// resolveBucket finds a bucket by any global name or by its ID, and accepts it if isMeant does.
func resolveBucket(v catalog.View, name string, isMeant func(*catalog.Bucket) bool) (*catalog.Bucket, error) {
	b, err := v.ResolveBucket(name, "")
	if errors.Is(err, catalog.ErrNotFound) || err == nil && (isInternal(b) || !isMeant(b)) {
		return nil, noSuchBucket(name)
	}
	return b, err
}

func findByGlobalAlias(v catalog.View, name string) (*catalog.Bucket, error) {
	return resolveBucket(v, name, func(b *catalog.Bucket) bool { return slices.Contains(b.GlobalNames(), name) })
}

func findByID(v catalog.View, hexID string) (*catalog.Bucket, error) {
	hexID = strings.ToLower(hexID)
	if !catalog.IsHexID(hexID) {
		return nil, badRequest("Invalid bucket id")
	}
	return resolveBucket(v, hexID, func(b *catalog.Bucket) bool { return b.HexID() == hexID })
}

// searchBucket finds a bucket by a global alias, or else the only one whose ID begins with the pattern.
func searchBucket(v catalog.View, pattern string) (*catalog.Bucket, error) {
	b, err := findByGlobalAlias(v, pattern)
	if _, isMissing := errors.AsType[*apiError](err); !isMissing {
		return b, err
	}
	buckets, err := listAll(v.Buckets)
	if err != nil {
		return nil, err
	}
	buckets = slices.DeleteFunc(buckets, func(b catalog.Bucket) bool {
		return isInternal(&b) || !strings.HasPrefix(b.HexID(), pattern)
	})
	switch len(buckets) {
	case 0:
		return nil, noSuchBucket(pattern)
	case 1:
		return &buckets[0], nil
	}
	return nil, badRequest("Several matching buckets: %s", pattern)
}

func (a *API) readBucket(ctx context.Context, hexID string) (*catalog.Bucket, error) {
	v, err := a.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	return findByID(v, hexID)
}

// keysOfBucket lists the keys that have rights on a bucket. As in Garage 2.2, a local alias alone is not enough.
func keysOfBucket(v catalog.View, b *catalog.Bucket) ([]keyOfBucket, error) {
	keys, err := listAll(func(p catalog.Page) ([]catalog.AccessKey, string, error) { return v.AccountKeys(b.Account, p) })
	if err != nil {
		return nil, err
	}
	for _, g := range b.Grants {
		k, err := v.AccessKey(g.AccessKeyID)
		if err == nil {
			keys = append(keys, *k)
		} else if !errors.Is(err, catalog.ErrNotFound) {
			return nil, err
		}
	}
	shown := []keyOfBucket{}
	for _, k := range keys {
		entry := keyOfBucket{k.ID, k.Name, rightsOf(&k, b), localAliases(b, k.ID)}
		if entry.Permissions != (bucketRights{}) {
			shown = append(shown, entry)
		}
	}
	slices.SortFunc(shown, func(x, y keyOfBucket) int { return strings.Compare(x.AccessKeyID, y.AccessKeyID) })
	return shown, nil
}

// describeBucket shows a bucket as it is after all acknowledged changes.
func (a *API) describeBucket(ctx context.Context, number id.Bucket) (any, error) {
	v, err := a.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	b, err := v.Bucket(number)
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, noSuchBucket("it was deleted just now")
	}
	if err != nil {
		return nil, err
	}
	stats, err := a.Store.Stats(ctx, b)
	if err != nil {
		return nil, fmt.Errorf("count the objects of %s: %w", b.Name, err)
	}
	info := bucketInfo{
		bucketFacts: bucketFacts{b.HexID(), formatTime(b.Created), globalAliases(b)},
		Objects:     stats.Objects, Bytes: stats.Bytes,
		UnfinishedUploads: stats.Uploads, MultipartUploads: stats.Uploads, MultipartBytes: stats.UploadBytes,
		Quotas: bucketQuotas{MaxSize: nonZero(b.Limits.Bytes), MaxObjects: nonZero(b.Limits.Objects)},
	}
	if info.WebsiteConfig, err = websitePagesOf(b); err != nil {
		return nil, err
	}
	info.WebsiteAccess = info.WebsiteConfig != nil
	if info.Keys, err = keysOfBucket(v, b); err != nil {
		return nil, fmt.Errorf("list the keys of %s: %w", b.Name, err)
	}
	return info, nil
}

func (a *API) listBuckets(r *http.Request) (any, error) {
	v, err := a.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	buckets, err := listAll(v.Buckets)
	list := []bucketListItem{}
	for _, b := range buckets {
		if isInternal(&b) {
			continue
		}
		item := bucketListItem{bucketFacts{b.HexID(), formatTime(b.Created), globalAliases(&b)}, []localAlias{}}
		for _, alias := range b.Aliases {
			if alias.Key != "" {
				item.LocalAliases = append(item.LocalAliases, localAlias{alias.Key, alias.Name})
			}
		}
		list = append(list, item)
	}
	return list, err
}

func (a *API) getBucket(r *http.Request) (any, error) {
	v, err := a.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	query := r.URL.Query()
	hexID, alias, pattern := query.Get("id"), query.Get("globalAlias"), query.Get("search")
	var b *catalog.Bucket
	switch {
	case countIf(hexID != "")+countIf(alias != "")+countIf(pattern != "") != 1:
		err = badRequest("Either id, globalAlias or search must be provided (but not several of them)")
	case hexID != "":
		b, err = findByID(v, hexID)
	case alias != "":
		b, err = findByGlobalAlias(v, alias)
	default:
		b, err = searchBucket(v, pattern)
	}
	if err != nil {
		return nil, err
	}
	return a.describeBucket(r.Context(), b.ID)
}
