package s3

import (
	"bytes"
	"crypto/rand"
	"errors"
	"net/http"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/store/lifecycle"
)

// minimumSizeHeader is what a client says of the least size for transitions, and is told again. Terraform waits until
// it is what it asked for.
const minimumSizeHeader = "x-amz-transition-default-minimum-object-size"

// minimumSizes are its values, the default first.
var minimumSizes = []string{"all_storage_classes_128K", "varies_by_storage_class"}

func getBucketLifecycle(c *call) error {
	text, ok := c.bucket.Config[lifecycle.Document]
	if !ok {
		return fail(NoSuchLifecycleConfiguration)
	}
	config, err := lifecycle.Decode(text)
	if err != nil {
		return err
	}
	c.set(minimumSizeHeader, config.MinimumSize)
	return c.send(lifecycleDocument(config))
}

func putBucketLifecycle(c *call) error {
	size := minimumSizes[0]
	if text := c.r.Header.Get(minimumSizeHeader); text == minimumSizes[1] {
		size = text
	} else if text != "" && text != size {
		return invalidArgument(minimumSizeHeader, text, "The value of the header is not valid.")
	}
	var root lifecycle.Element
	if _, err := c.requireXML(xmlBodyMax, &root); err != nil {
		return err
	}
	config, err := lifecycle.Parse(&root, rand.Text)
	if refused, ok := errors.AsType[*lifecycle.Error](err); ok {
		if refused.Code == lifecycle.Malformed {
			return fail(MalformedXML)
		}
		return failf(Code(refused.Code), "%s", refused.Message)
	}
	if err != nil {
		return err
	}
	config.MinimumSize = size
	text := config.Encode()
	if len(text) > catalog.DocumentMax {
		return failf(InvalidRequest, "The rules take %d bytes, and at most %d can be stored.", len(text), catalog.DocumentMax)
	}
	c.set(minimumSizeHeader, size)
	return c.setDocument(lifecycle.Document, text, http.StatusOK)
}

func deleteBucketLifecycle(c *call) error {
	return c.setDocument(lifecycle.Document, nil, http.StatusNoContent)
}

func lifecycleDocument(config *lifecycle.Configuration) *document {
	d := newDocument("LifecycleConfiguration")
	for i := range config.Rules {
		d.lifecycleRule(&config.Rules[i])
	}
	d.close("LifecycleConfiguration")
	return d
}

func (d *document) lifecycleRule(r *lifecycle.Rule) {
	d.open("Rule")
	d.text("ID", r.ID)
	if r.Bare {
		d.text("Prefix", *r.Filter.Prefix)
	} else {
		d.lifecycleFilter(&r.Filter)
	}
	d.text("Status", map[bool]string{true: "Enabled", false: "Disabled"}[r.Enabled])
	for i := range r.Transitions {
		d.transition("Transition", "Days", &r.Transitions[i])
	}
	d.expiration(r.Expiration)
	for i := range r.NoncurrentTransitions {
		d.transition("NoncurrentVersionTransition", "NoncurrentDays", &r.NoncurrentTransitions[i])
	}
	if n := r.Noncurrent; n != nil {
		d.open("NoncurrentVersionExpiration")
		d.int("NoncurrentDays", int64(n.Days))
		d.newer(n.Keep)
		d.close("NoncurrentVersionExpiration")
	}
	if r.AbortDays > 0 {
		d.open("AbortIncompleteMultipartUpload")
		d.int("DaysAfterInitiation", int64(r.AbortDays))
		d.close("AbortIncompleteMultipartUpload")
	}
	d.close("Rule")
}

func (d *document) lifecycleFilter(f *lifecycle.Filter) {
	d.open("Filter")
	if f.And {
		d.open("And")
	}
	if f.Prefix != nil {
		d.text("Prefix", *f.Prefix)
	}
	for _, t := range f.Tags {
		d.open("Tag")
		d.text("Key", t.Key)
		d.text("Value", t.Value)
		d.close("Tag")
	}
	if f.GreaterThan != nil {
		d.int("ObjectSizeGreaterThan", *f.GreaterThan)
	}
	if f.LessThan != nil {
		d.int("ObjectSizeLessThan", *f.LessThan)
	}
	if f.And {
		d.close("And")
	}
	d.close("Filter")
}

func (d *document) expiration(x *lifecycle.Expiration) {
	if x == nil {
		return
	}
	d.open("Expiration")
	switch {
	case x.Days > 0:
		d.int("Days", int64(x.Days))
	case !x.Date.IsZero():
		d.time("Date", x.Date)
	default:
		d.bool("ExpiredObjectDeleteMarker", *x.Markers)
	}
	d.close("Expiration")
}

func (d *document) transition(name, days string, t *lifecycle.Transition) {
	d.open(name)
	if t.Days != nil {
		d.int(days, int64(*t.Days))
	} else {
		d.time("Date", t.Date)
	}
	d.newer(t.Keep)
	d.text("StorageClass", t.Class)
	d.close(name)
}

func (d *document) newer(keep int) {
	if keep > 0 {
		d.int("NewerNoncurrentVersions", int64(keep))
	}
}

// lifecyclesMax bounds the configurations that are kept ready.
const lifecyclesMax = 256

// lifecycles keeps the rules of buckets as they were parsed, with the text that they are of.
type lifecycles struct {
	calendar lifecycle.Calendar
	ready    *lru.Cache[id.Bucket, readyLifecycle]
}

func newLifecycles(c lifecycle.Calendar) lifecycles {
	return lifecycles{c, &lru.Cache[id.Bucket, readyLifecycle]{MaxCost: lifecyclesMax}}
}

type readyLifecycle struct {
	text  []byte
	rules *lifecycle.Configuration
}

// of are the rules of the bucket, nil when it has none. Those that cannot be read say nothing here; the worker tells
// the operator.
func (l *lifecycles) of(b *catalog.Bucket) *lifecycle.Configuration {
	text, ok := b.Config[lifecycle.Document]
	if !ok {
		return nil
	}
	if r, ok := l.ready.Get(b.ID); ok && bytes.Equal(r.text, text) {
		return r.rules
	}
	rules, err := lifecycle.Decode(text)
	if err != nil {
		return nil
	}
	l.ready.Put(b.ID, readyLifecycle{text, rules})
	return rules
}

// setExpiration tells when an object expires, if a rule says so (S3: x-amz-expiration). Of other versions than the
// latest nothing is told.
func (c *call) setExpiration(v *object.Version) {
	if v.Latest && !v.DeleteMarker {
		c.setExpirationOf(v, v.Meta.Tags)
	}
}

// setExpirationOf does so for a version of the request's key that was just written, with these tags.
func (c *call) setExpirationOf(v *object.Version, tags []object.Tag) {
	rules := c.server.lifecycle.of(c.bucket)
	if rules == nil {
		return
	}
	object := lifecycle.Version{Key: c.object, Size: v.Size, Modified: v.Modified}
	for _, t := range tags {
		object.Tags = append(object.Tags, lifecycle.Tag(t))
	}
	if due, ok := rules.Expiry(&object, c.server.lifecycle.calendar); ok {
		c.set("x-amz-expiration", `expiry-date="`+ruleDate(due.At)+`", rule-id="`+shownRule(due.Rule)+`"`)
	}
}

// setAbort tells when an upload is aborted, if a rule says so (S3: x-amz-abort-date).
func (c *call) setAbort(u *object.Upload) {
	rules := c.server.lifecycle.of(c.bucket)
	if rules == nil {
		return
	}
	if due, ok := rules.Abort(u.Key, u.Initiated, c.server.lifecycle.calendar); ok {
		c.set("x-amz-abort-date", ruleDate(due.At))
		c.set("x-amz-abort-rule-id", shownRule(due.Rule))
	}
}

func ruleDate(t time.Time) string { return t.UTC().Format(http.TimeFormat) }

// shownRule is the id of a rule as headers carry it, encoded as in URLs.
func shownRule(r *lifecycle.Rule) string { return string(appendURLEncoded(nil, r.ID)) }
