package buckets

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/index/object"
	"grange/internal/migrate"
)

// s3Bucket reads a bucket through S3, and through K2V where there is that.
type s3Bucket struct {
	client *signedClient
	k2v    *signedClient // nil: items are not read
	path   string        // "/NAME"
	// isGarage says that the ETag of an object in one piece is its MD5, which S3 does not promise.
	isGarage bool
	// hasVersions says that the bucket is, or was, versioned.
	hasVersions bool
	// readsACLs is cleared once the source shows that it has no access control lists.
	readsACLs atomic.Bool
}

// setting reads a document of the bucket. It is empty if the bucket has none, or the source does not know the kind.
func (b *s3Bucket) setting(ctx context.Context, name string) (string, error) {
	text, err := b.client.get(ctx, b.path, url.Values{name: {""}})
	if isUnsupported(err) || statusOf(err) == http.StatusNotFound {
		return "", nil
	}
	var root struct {
		XMLName  xml.Name
		Children []struct{} `xml:",any"`
	}
	// Some stores answer a query that they do not know with the listing.
	if xml.Unmarshal(text, &root) == nil && (len(root.Children) == 0 || root.XMLName.Local == "ListBucketResult") {
		return "", nil
	}
	return string(text), err
}

func isUnsupported(err error) bool {
	return statusOf(err) == http.StatusNotImplemented || statusOf(err) == http.StatusMethodNotAllowed
}

// decodeKey undoes encoding-type=url, if the answer says that the source has applied it.
func decodeKey(key, encodingType string) (string, error) {
	if encodingType != "url" {
		return key, nil
	}
	return url.QueryUnescape(key)
}

func (b *s3Bucket) objects(ctx context.Context) *cursor[sourceObject] {
	query := url.Values{"list-type": {"2"}, "encoding-type": {"url"}}
	fetch := func() (page []sourceObject, more bool, err error) {
		var listed struct {
			XMLName                             xml.Name `xml:"ListBucketResult"`
			IsTruncated                         bool
			NextContinuationToken, EncodingType string
			Contents                            []struct {
				Key, ETag    string
				Size         int64
				LastModified time.Time
			}
		}
		if err := b.client.getXML(ctx, b.path, query, &listed); err != nil {
			return nil, false, fmt.Errorf("list: %w", err)
		}
		if listed.IsTruncated && listed.NextContinuationToken == "" {
			return nil, false, errors.New("list: the source does not support ListObjectsV2")
		}
		query.Set("continuation-token", listed.NextContinuationToken)
		page = make([]sourceObject, len(listed.Contents))
		for i, e := range listed.Contents {
			page[i].ObjectEntry = admin.ObjectEntry{Size: e.Size, ETag: strings.Trim(e.ETag, `"`), Modified: e.LastModified}
			if page[i].Key, err = decodeKey(e.Key, listed.EncodingType); err != nil {
				return nil, false, fmt.Errorf("list: %w", err)
			}
		}
		return page, listed.IsTruncated, nil
	}
	return &cursor[sourceObject]{fetch: fetch, keyOf: objectKey}
}

// objectError explains the refusal to send an object.
func objectError(err error) error {
	refusal, ok := errors.AsType[*refusalError](err)
	switch {
	case !ok:
		return err
	case refusal.status == http.StatusNotFound && (refusal.Code == "" || refusal.Code == "NoSuchKey"):
		return errVanished
	case refusal.status == http.StatusBadRequest:
		return fmt.Errorf("it is probably encrypted with a client's key (SSE-C), so only that client can move it: %w", err)
	default:
		return err
	}
}

func (b *s3Bucket) probe(ctx context.Context, listed *sourceObject) error {
	if len(listed.Key) > object.KeyMax {
		return fmt.Errorf("its key is longer than %d bytes", object.KeyMax)
	}
	_, err := b.client.head(ctx, b.path+"/"+listed.Key, nil) //nolint:bodyclose // head closes it
	return objectError(err)
}

func (b *s3Bucket) isGone(ctx context.Context, key string) (bool, error) {
	_, err := b.client.head(ctx, b.path+"/"+key, nil) //nolint:bodyclose // head closes it
	if statusOf(err) == http.StatusNotFound {
		return true, nil
	}
	return false, err
}

func (b *s3Bucket) open(ctx context.Context, listed *sourceObject) (admin.ObjectInfo, io.ReadCloser, error) {
	path := b.path + "/" + listed.Key
	parts, err := b.partSizes(ctx, path, listed.ObjectEntry)
	if err != nil {
		return admin.ObjectInfo{}, nil, err
	}
	resp, err := b.client.do(ctx, http.MethodGet, path, nil, nil)
	if errors.Is(objectError(err), errVanished) && b.isStillListed(ctx, listed.Key) {
		return admin.ObjectInfo{}, nil, errors.New("the source lists it but answers 404; a proxy may rewrite its path")
	}
	if err != nil {
		return admin.ObjectInfo{}, nil, objectError(err)
	}
	info := infoFromHeaders(listed.ObjectEntry, resp)
	if info.ETag == listed.ETag {
		info.Parts = parts
	}
	if b.isGarage && md5Form.MatchString(info.ETag) {
		info.MD5 = info.ETag
	}
	if err := b.readTagsAndACL(ctx, path, resp.Header, &info); err != nil {
		return info, nil, errors.Join(err, resp.Body.Close())
	}
	return info, resp.Body, nil
}

// isStillListed tells a key that cannot be read from one that was deleted during the run. On doubt it is true.
func (b *s3Bucket) isStillListed(ctx context.Context, key string) bool {
	var listed struct {
		EncodingType string
		Keys         []string `xml:"Contents>Key"`
	}
	query := url.Values{"list-type": {"2"}, "encoding-type": {"url"}, "prefix": {key}, "max-keys": {"1"}}
	if b.client.getXML(ctx, b.path, query, &listed) != nil {
		return true
	}
	return slices.ContainsFunc(listed.Keys, func(encoded string) bool {
		first, err := decodeKey(encoded, listed.EncodingType)
		return err != nil || first == key
	})
}

var md5Form = regexp.MustCompile(`^[0-9a-f]{32}$`)

// infoFromHeaders describes the object that a GET returns. The listing's date is more exact, unless the object has been
// replaced since.
func infoFromHeaders(listed admin.ObjectEntry, resp *http.Response) admin.ObjectInfo {
	h := resp.Header
	info := admin.ObjectInfo{
		ObjectEntry: listed, Headers: map[string]string{}, Metadata: map[string]string{},
		LegalHold: h.Get("X-Amz-Object-Lock-Legal-Hold") == "ON",
	}
	if etag := strings.Trim(h.Get("ETag"), `"`); etag != "" && etag != listed.ETag {
		info.ETag = etag
		if modified, err := http.ParseTime(h.Get("Last-Modified")); err == nil {
			info.Modified = modified
		}
	}
	if resp.ContentLength >= 0 {
		info.Size = resp.ContentLength
	}
	if class := h.Get("X-Amz-Storage-Class"); class != "STANDARD" {
		info.StorageClass = class
	}
	if until, err := time.Parse(time.RFC3339, h.Get("X-Amz-Object-Lock-Retain-Until-Date")); err == nil {
		info.Retention = h.Get("X-Amz-Object-Lock-Mode")
		info.RetainUntil = until
	}
	for name, values := range h {
		name = strings.ToLower(name)
		if userName, ok := strings.CutPrefix(name, "x-amz-meta-"); ok {
			info.Metadata[userName] = strings.ToValidUTF8(strings.Join(values, ","), "\uFFFD")
		} else if slices.Contains(admin.ObjectHeaders, name) && values[0] != "" {
			info.Headers[name] = strings.ToValidUTF8(strings.Join(values, ", "), "\uFFFD")
		}
	}
	return info
}

// partSizes asks for the size of each part of a multipart object. It is nil for other objects, and where the source
// does not tell: the object then keeps its ETag, but cannot be read by part number.
func (b *s3Bucket) partSizes(ctx context.Context, path string, listed admin.ObjectEntry) (sizes []int64, err error) {
	_, suffix, _ := strings.Cut(listed.ETag, "-")
	count, _ := strconv.Atoi(suffix)
	rest := listed.Size
	for number := 1; number <= min(count, object.PartNumberMax) && rest >= 0; number++ {
		part, err := b.client.head(ctx, path, url.Values{"partNumber": {strconv.Itoa(number)}}) //nolint:bodyclose // closed
		if status := statusOf(err); status/100 == 4 || status == http.StatusNotImplemented {
			return nil, nil
		}
		if err != nil || part.ContentLength < 0 {
			return nil, err
		}
		sizes = append(sizes, part.ContentLength)
		rest -= part.ContentLength
	}
	if rest != 0 || len(sizes) != count {
		return nil, nil
	}
	return sizes, nil
}

func (b *s3Bucket) readTagsAndACL(ctx context.Context, path string, h http.Header, info *admin.ObjectInfo) (err error) {
	if count := h.Get("X-Amz-Tagging-Count"); count != "" && count != "0" {
		var tagging struct {
			Tags []struct{ Key, Value string } `xml:"TagSet>Tag"`
		}
		if err := b.client.getXML(ctx, path, url.Values{"tagging": {""}}, &tagging); err != nil {
			return fmt.Errorf("read its tags: %w", err)
		}
		info.Tags = map[string]string{}
		for _, tag := range tagging.Tags {
			info.Tags[tag.Key] = tag.Value
		}
	}
	if !b.readsACLs.Load() {
		return nil
	}
	info.HasACL, err = b.isShared(ctx, path)
	if isUnsupported(err) {
		b.readsACLs.Store(false)
		return nil
	}
	if err != nil {
		return fmt.Errorf("read its access control list: %w", err)
	}
	return nil
}

// isShared reports whether the access control list of the bucket or an object names anybody but its owner.
func (b *s3Bucket) isShared(ctx context.Context, path string) (bool, error) {
	type grantee struct{ ID, URI, EmailAddress string }
	var list struct {
		Owner    string    `xml:"Owner>ID"`
		Grantees []grantee `xml:"AccessControlList>Grant>Grantee"`
	}
	err := b.client.getXML(ctx, path, url.Values{"acl": {""}}, &list)
	return slices.ContainsFunc(list.Grantees, func(g grantee) bool {
		return g.ID != "" && g.ID != list.Owner || g.ID == "" && g.URI+g.EmailAddress != ""
	}), err
}

func (b *s3Bucket) reportLeftovers(ctx context.Context, report *migrate.Report, bucket string) error {
	var uploads struct {
		IsTruncated  bool
		EncodingType string
		Keys         []string `xml:"Upload>Key"`
	}
	err := b.client.getXML(ctx, b.path, url.Values{"uploads": {""}, "encoding-type": {"url"}}, &uploads)
	if err != nil && !isUnsupported(err) {
		return fmt.Errorf("list the unfinished uploads: %w", err)
	}
	for _, key := range uploads.Keys {
		if decoded, err := decodeKey(key, uploads.EncodingType); err == nil {
			key = decoded
		}
		report.Omit(fmt.Sprintf("%s: upload of %q", bucket, key), "it is unfinished: complete or abort it at the source")
	}
	if uploads.IsTruncated {
		report.Omit(bucket+": further uploads", "they are unfinished too")
	}
	if !b.hasVersions {
		return nil
	}
	count, err := b.countOldVersions(ctx)
	if err != nil {
		return fmt.Errorf("list the old versions: %w", err)
	}
	if count > 0 {
		report.Omit(fmt.Sprintf("%s: old versions (%d)", bucket, count), "only the current version of an object moves")
	}
	return nil
}

func (b *s3Bucket) countOldVersions(ctx context.Context) (count int64, err error) {
	query := url.Values{"versions": {""}, "encoding-type": {"url"}}
	for {
		var page struct {
			IsTruncated                                      bool
			EncodingType, NextKeyMarker, NextVersionIdMarker string //nolint:revive // the names of the XML
			AreLatest                                        []bool `xml:"Version>IsLatest"`
		}
		if err := b.client.getXML(ctx, b.path, query, &page); err != nil {
			return 0, err
		}
		for _, isLatest := range page.AreLatest {
			if !isLatest {
				count++
			}
		}
		key, err := decodeKey(page.NextKeyMarker, page.EncodingType)
		if err != nil || !page.IsTruncated {
			return count, err
		}
		if key == query.Get("key-marker") && page.NextVersionIdMarker == query.Get("version-id-marker") {
			return 0, errors.New("the listing does not advance")
		}
		query.Set("key-marker", key)
		query.Set("version-id-marker", page.NextVersionIdMarker)
	}
}
