package s3

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
	"grange/internal/netx/content"
	"grange/internal/store"
)

// read is a GetObject or HeadObject that was permitted and whose conditions hold.
type read struct {
	content.Span
	part  *object.PartRef // the part that was asked for
	parts int             // how many the object has; 0 unless asked for a part
}

func getObject(c *call) error {
	o, err := c.openObject()
	if err != nil {
		return err
	}
	defer o.Close()
	r, done, err := c.prepareRead(o)
	if err != nil || done {
		return err
	}
	if r.Length == 0 {
		c.w.WriteHeader(r.Status())
		return nil
	}
	body, err := o.Open(c.ctx, r.Offset, r.Length)
	if err != nil {
		c.clearObjectHeaders()
		return err
	}
	defer func() { _ = body.Close() }() // it only gives memory back
	err = content.Send(c.ctx, c.w, r.Span, body, c.server.bodyIdle)
	if err != nil && c.w.Status == 0 {
		c.clearObjectHeaders()
	}
	return err
}

func headObject(c *call) error {
	o, err := c.openObject()
	if err != nil {
		return err
	}
	defer o.Close()
	r, done, err := c.prepareRead(o)
	if err != nil || done {
		return err
	}
	c.w.WriteHeader(r.Status())
	return nil
}

// openObject looks up the version that the request names. The caller closes it.
func (c *call) openObject() (*store.Object, error) {
	version, err := c.versionParam()
	if err != nil {
		return nil, err
	}
	if o := c.takeHeld(); o != nil {
		return o, nil
	}
	o, err := c.store.Head(c.ctx, c.bucket, c.object, version)
	if err != nil {
		defer o.Close()
		return nil, c.noObject(o, version, err)
	}
	return o, nil
}

// noObject is the answer for a version that is not there or is a delete marker (S3: "Working with delete markers").
func (c *call) noObject(o *store.Object, version *id.Version, err error) error {
	if errors.Is(err, store.ErrNoObject) && c.concealed(c.bucket, c.object) {
		return fail(AccessDenied).because(err)
	}
	if o != nil && o.DeleteMarker {
		c.set("x-amz-delete-marker", "true")
		c.setVersion(&o.Version)
	}
	switch {
	case errors.Is(err, store.ErrDeleteMarker):
		c.set("Last-Modified", o.Modified.UTC().Format(http.TimeFormat))
		c.set("Allow", http.MethodDelete)
		return fail(MethodNotAllowed).with("Method", c.r.Method).with("ResourceType", "DeleteMarker")
	case errors.Is(err, store.ErrNoObject) && version != nil:
		return fail(NoSuchVersion).with("Key", c.object).with("VersionId", version.String())
	case errors.Is(err, store.ErrNoObject):
		return fail(NoSuchKey).with("Key", c.object)
	default:
		return err
	}
}

// versionParam reads ?versionId; nil if there is none.
func (c *call) versionParam() (*id.Version, error) {
	values, ok := c.query["versionId"]
	if !ok {
		return nil, nil
	}
	return parseVersion(values[0])
}

func parseVersion(text string) (*id.Version, error) {
	if text == "" {
		return nil, invalidArgument("versionId", text, "Version id cannot be the empty string")
	}
	v, err := id.ParseVersion(text)
	if err != nil {
		return nil, invalidArgument("versionId", text, "Invalid version id specified").because(err)
	}
	return &v, nil
}

// prepareRead decides the conditions and the range, and sets the headers. done says that the answer is complete.
func (c *call) prepareRead(o *store.Object) (r read, done bool, err error) {
	v := &o.Version
	customer, err := c.unlock(o)
	if err != nil {
		return r, true, err
	}
	switch outcome, failed := content.ConditionsOf(c.r.Header, "").Check(v); outcome {
	case content.ConditionFailed:
		return r, true, conditionError(failed)
	case content.NotModified:
		return r, true, c.notModified(v)
	case content.Proceed:
	}
	if r, err = c.readSpan(o); err != nil {
		return r, true, err
	}
	c.setObjectHeaders(v)
	c.setEnvelope(v.Meta.Envelope, customer)
	c.setLock(v.Lock)
	c.setExpiration(v)
	if err := c.applyOverrides(); err != nil {
		c.clearObjectHeaders()
		return r, true, err
	}
	c.set("Content-Length", strconv.FormatInt(r.Length, 10))
	if r.Partial {
		c.set("Content-Range", r.ContentRange(v.Size))
	}
	if r.parts > 0 {
		c.set("x-amz-mp-parts-count", strconv.Itoa(r.parts))
	}
	c.setReadChecksum(v, &r)
	return r, false, nil
}

// notModified sends what a cache needs to go on (RFC 9110 §15.4.5).
func (c *call) notModified(v *object.Version) error {
	c.set("Last-Modified", v.Modified.UTC().Format(http.TimeFormat))
	c.setETag(v.ETag)
	c.setVersion(v)
	for _, name := range []string{"cache-control", "expires"} {
		c.setOptional(http.CanonicalHeaderKey(name), v.Meta.Headers[name])
	}
	c.w.WriteHeader(http.StatusNotModified)
	return nil
}

// readSpan is the part of the content that the request asks for.
func (c *call) readSpan(o *store.Object) (read, error) {
	if text, ok := c.query["partNumber"]; ok {
		if c.r.Header.Get("Range") != "" {
			return read{}, failf(InvalidRequest, "Cannot specify both Range header and partNumber query parameter")
		}
		return c.readPart(o, text[0])
	}
	s, err := content.SpanOf(c.r.Header, &o.Version)
	if err != nil {
		c.set("Content-Range", content.Unsatisfied(o.Size))
		return read{}, invalidRange(c.r.Header.Get("Range"), o.Size)
	}
	return read{Span: s}, nil
}

func (c *call) readPart(o *store.Object, text string) (read, error) {
	number, err := parsePartNumber(text)
	if err != nil {
		return read{}, err
	}
	parts, err := o.Parts(c.ctx)
	if err != nil {
		return read{}, err
	}
	s, part, err := partSpan(&o.Version, parts, number)
	return read{Span: s, part: part, parts: len(parts)}, err
}

func (c *call) asksChecksum() bool {
	return strings.EqualFold(c.r.Header.Get("X-Amz-Checksum-Mode"), "ENABLED")
}

// setReadChecksum shows the checksum of what is sent, if the client asked: that of the object or of the part, and none
// for a range.
func (c *call) setReadChecksum(v *object.Version, r *read) {
	if !c.asksChecksum() {
		return
	}
	switch {
	case r.part != nil:
		sum := r.part.Checksum
		if !sum.IsZero() {
			c.set(sum.Algorithm.Header(), sum.String())
			c.set("x-amz-checksum-type", shownType(v.Checksum, sum).String())
		}
	case r.Length == v.Size:
		c.setChecksum(v.Checksum)
	}
}

// shownType is the type of the object's checksum, which AWS shows with a part's too.
func shownType(object, part checksum.Value) checksum.Type {
	if object.IsZero() {
		return part.Type
	}
	return object.Type
}

// clearObjectHeaders takes back what was said about the object: the answer has become an error.
func (c *call) clearObjectHeaders() {
	for name := range c.w.Header() {
		if name != requestIDHeader && name != hostIDHeader && name != "Server" {
			delete(c.w.Header(), name)
		}
	}
}
