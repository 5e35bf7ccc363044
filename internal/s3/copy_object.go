package s3

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
	"grange/internal/netx/content"
	"grange/internal/store"
	"grange/internal/store/access"
)

const copySourceHeader = "X-Amz-Copy-Source"

// copySource is what x-amz-copy-source names.
type copySource struct {
	bucketName string
	key        string
	version    *id.Version
}

// decodeCopySource decodes x-amz-copy-source as S3 does, like a value of an HTML form: a "+" is a blank.
func decodeCopySource(text string) (string, error) { return url.QueryUnescape(text) }

// parseCopySource reads "bucket/key" or "/bucket/key", URL-encoded, with "?versionId=…" behind it for a version.
func parseCopySource(header string) (copySource, error) {
	malformed := invalidArgument("x-amz-copy-source", header,
		"Copy Source must mention the source bucket and key: sourcebucket/sourcekey")
	raw, versionText, hasVersion := strings.Cut(header, "?versionId=")
	path, err := decodeCopySource(raw)
	if err != nil {
		return copySource{}, malformed.because(err)
	}
	var s copySource
	s.bucketName, s.key, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch {
	case s.bucketName == "" || s.key == "":
		return copySource{}, malformed
	case !plausibleBucketName(s.bucketName):
		return copySource{}, fail(InvalidBucketName)
	case len(s.key) > object.KeyMax:
		return copySource{}, keyTooLong(s.key)
	}
	if hasVersion {
		versionText, _, _ = strings.Cut(versionText, "&")
		s.version, err = parseVersion(versionText)
	}
	return s, err
}

// openSource permits the read of the source, looks it up and decides its conditions. The caller closes the object.
func (c *call) openSource() (*catalog.Bucket, *store.Object, error) {
	source, err := parseCopySource(c.r.Header.Get(copySourceHeader))
	if err != nil {
		return nil, nil, err
	}
	b, err := c.resolveBucket(source.bucketName)
	if err != nil {
		return nil, nil, fromDomain(err).with("BucketName", source.bucketName)
	}
	if err := checkOwner(c.r.Header.Get("X-Amz-Source-Expected-Bucket-Owner"), b); err != nil {
		return nil, nil, err
	}
	o, err := c.readSource(b, source)
	if err != nil {
		return nil, nil, err
	}
	c.copied = &copied{b, source, o.Size}
	if err := c.unlockSource(o); err != nil {
		o.Close()
		return nil, nil, err
	}
	// A source that was not modified fails the copy like any other condition.
	conditions := content.ConditionsOf(c.r.Header, "X-Amz-Copy-Source-")
	if outcome, failed := conditions.Check(&o.Version); outcome != content.Proceed {
		o.Close()
		return nil, nil, conditionError("x-amz-copy-source-" + failed)
	}
	return b, o, nil
}

// unlockSource gives the source of a copy the key that the request brings for it.
func (c *call) unlockSource(o *store.Object) error {
	customer, err := c.customerKey(sourceCustomerPrefix)
	if err != nil {
		return err
	}
	return o.Unlock(c.opener(customer))
}

// readSource permits the read of the source and looks it up; with what the decision takes of the object when the
// bucket's rules ask for it.
func (c *call) readSource(b *catalog.Bucket, source copySource) (*store.Object, error) {
	q := &question{action: access.GetObject, bucket: b, key: source.key, rules: access.NewRules(&c.server.documents, b)}
	if source.version != nil {
		text := source.version.String()
		q.action, q.version = access.GetObjectVersion, &text
	}
	needsObject := q.rules.NeedsObject(q.action) || c.who.Policies.NeedsTags(q.action)
	if !needsObject {
		if denied := c.ask(q); denied != nil {
			return nil, c.refuseSource(b, source, denied)
		}
	}
	o, err := c.store.Head(c.ctx, b, source.key, source.version)
	if err == nil && needsObject {
		facts := c.server.factsOf(&o.Version)
		q.held, q.tags = &facts, o.Meta.Tags
	}
	if needsObject {
		if denied := c.ask(q); denied != nil {
			o.Close()
			return nil, c.refuseSource(b, source, denied)
		}
	}
	if err != nil {
		defer o.Close()
		if errors.Is(err, store.ErrNoObject) && c.concealed(b, source.key) {
			return nil, fail(AccessDenied).because(err)
		}
		return nil, noSource(source, err)
	}
	return o, nil
}

// refuseSource turns the refusal to read a source into NoSuchKey where the caller may learn that it is missing.
func (c *call) refuseSource(b *catalog.Bucket, source copySource, denied error) error {
	if source.version != nil || !c.mayLearnMissing(b, source.key, denied) {
		return denied
	}
	o, err := c.store.Head(c.ctx, b, source.key, nil)
	defer o.Close() //nolint:staticcheck // a delete marker comes with an error, and nil may be closed
	if errors.Is(err, store.ErrNoObject) {
		return noSource(source, err)
	}
	return denied
}

func noSource(source copySource, err error) error {
	switch {
	case errors.Is(err, store.ErrDeleteMarker):
		return failf(InvalidRequest,
			"The source of a copy request may not specifically refer to a delete marker by version id.")
	case errors.Is(err, store.ErrNoObject) && source.version != nil:
		return fail(NoSuchVersion).with("Key", source.key).with("VersionId", source.version.String())
	case errors.Is(err, store.ErrNoObject):
		return fail(NoSuchKey).with("Key", source.key)
	default:
		return err
	}
}

func copyObject(c *call) error {
	condition, err := writeCondition(c.r.Header)
	if err != nil {
		return err
	}
	sourceBucket, source, err := c.openSource()
	if err != nil {
		return err
	}
	defer source.Close()
	o := store.CopyOptions{Source: source, SourceBucket: sourceBucket, Key: c.object, Condition: condition}
	if o.Meta, o.Lock, err = c.copyMeta(sourceBucket, source); err != nil {
		return err
	}
	if o.Sum, err = checksumAlgorithm(c.r.Header); err != nil {
		return err
	}
	if o.Encryption, err = c.newEncryption(); err != nil {
		return err
	}
	if err := c.checkCopy(sourceBucket, source); err != nil {
		return err
	}
	if source.Versioned {
		c.set("x-amz-copy-source-version-id", source.ID.String())
	}
	return c.keepAlive(func() (func() *document, error) {
		v, err := c.store.CopyObject(c.ctx, c.bucket, o)
		if err != nil {
			return nil, c.writeFailed(condition, err)
		}
		return func() *document {
			c.setNewVersion(&v)
			c.setEnvelope(v.Meta.Envelope, o.Encryption.Customer)
			c.setExpirationOf(&v, o.Meta.Tags)
			return copyDocument(&v)
		}, nil
	})
}

// copyMeta is what the copy says about itself: what the source says, or what the request says. A lock is not copied.
func (c *call) copyMeta(sourceBucket *catalog.Bucket, source *store.Object) (object.Meta, object.Lock, error) {
	replace, err := directive(c.r.Header, "X-Amz-Metadata-Directive")
	if err != nil {
		return object.Meta{}, object.Lock{}, err
	}
	replaceTags, err := directive(c.r.Header, "X-Amz-Tagging-Directive")
	if err != nil {
		return object.Meta{}, object.Lock{}, err
	}
	meta, lock, err := c.newVersion()
	if err != nil {
		return object.Meta{}, object.Lock{}, err
	}
	if !replaceTags {
		if meta.Tags, err = c.copyTags(sourceBucket, source); err != nil {
			return object.Meta{}, object.Lock{}, err
		}
	}
	if !replace {
		redirect := meta.Headers[redirectHeader]
		meta.User = source.Meta.User
		meta.Headers = copiedHeaders(source.Meta.Headers, redirect)
	}
	return meta, lock, nil
}

// copyTags are the tags of the source, for those who may read them there and write them here.
func (c *call) copyTags(sourceBucket *catalog.Bucket, source *store.Object) ([]object.Tag, error) {
	if len(source.Meta.Tags) == 0 {
		return nil, nil
	}
	facts := c.server.factsOf(&source.Version)
	err := c.ask(&question{
		action: access.GetObjectTagging, bucket: sourceBucket, key: source.Key, rules: access.NewRules(&c.server.documents,
			sourceBucket),
		held: &facts, tags: source.Meta.Tags,
	})
	if err != nil {
		return nil, err
	}
	return source.Meta.Tags, c.allowed(access.PutObjectTagging, c.bucket, c.object)
}

// copiedHeaders are the source's, but for the redirect: that is never copied (S3: CopyObject).
func copiedHeaders(source map[string]string, redirect string) map[string]string {
	headers := make(map[string]string, len(source))
	for name, value := range source {
		if name != redirectHeader {
			headers[name] = value
		}
	}
	if redirect != "" {
		headers[redirectHeader] = redirect
	}
	return headers
}

// directive reads COPY, which is the default, or REPLACE, which is true.
func directive(h http.Header, name string) (bool, error) {
	switch text := h.Get(name); text {
	case "", "COPY":
		return false, nil
	case "REPLACE":
		return true, nil
	default:
		return false, invalidArgument(strings.ToLower(name), text, "Unknown directive.")
	}
}

// checkCopy refuses what S3 refuses: a copy of an object onto itself that changes nothing, and too large a source.
func (c *call) checkCopy(sourceBucket *catalog.Bucket, source *store.Object) error {
	if source.Size > store.PutSizeMax {
		return failf(InvalidRequest,
			"The specified copy source is larger than the maximum allowable size for a copy source: %d", int64(store.PutSizeMax))
	}
	h := c.r.Header
	onto := sourceBucket.ID == c.bucket.ID && source.Key == c.object && !strings.Contains(h.Get(copySourceHeader),
		"?versionId=")
	changes := h.Get("X-Amz-Metadata-Directive") == "REPLACE" || h.Get("X-Amz-Tagging-Directive") == "REPLACE" ||
		h.Get(storageClassHeader) != "" || h.Get(redirectHeader) != "" || h.Get("X-Amz-Checksum-Algorithm") != "" ||
		changesEncryption(h)
	if onto && !changes {
		return failf(InvalidRequest,
			"This copy request is illegal because it is trying to copy an object to itself without changing the object's "+
				"metadata, storage class, website redirect location or encryption attributes.")
	}
	return nil
}

// checksumAlgorithm reads x-amz-checksum-algorithm; None if there is none.
func checksumAlgorithm(h http.Header) (checksum.Algorithm, error) {
	text := h.Get("X-Amz-Checksum-Algorithm")
	if text == "" {
		return checksum.None, nil
	}
	a, err := checksum.Parse(text)
	if err != nil {
		return a,
			failf(InvalidRequest, "Checksum algorithm provided is unsupported. Please try again with any of the valid types: "+
				"[CRC32, CRC32C, CRC64NVME, MD5, SHA1, SHA256, SHA512, XXHASH128, XXHASH3, XXHASH64]").because(err)
	}
	return a, nil
}

func copyDocument(v *object.Version) *document {
	d := newDocument("CopyObjectResult")
	d.time("LastModified", v.Modified)
	d.etag(v.ETag)
	d.checksumWithType(v.Checksum)
	d.close("CopyObjectResult")
	return d
}
