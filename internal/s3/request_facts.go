package s3

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/netx/exchange"
	"grange/internal/store/access"
	"grange/internal/store/kms"
)

// requestFacts are the values of the condition keys that are about the request itself (S3: "Bucket policy examples
// using condition keys"; Service Authorization Reference: "Condition keys for Amazon S3"). It implements
// policy.Context.
type requestFacts struct {
	c *call
	q *question
}

// Values implements policy.Context.
func (f *requestFacts) Values(key string) []string {
	name, tag, tagged := strings.Cut(key, "/")
	switch {
	case tagged:
		return f.tag(name, tag)
	case strings.HasPrefix(key, "s3:x-amz-"):
		return f.header(strings.TrimPrefix(key, "s3:"))
	case strings.HasPrefix(key, "s3:object-lock-"):
		return f.lock(key)
	}
	switch key {
	case "s3:prefix":
		if f.q.prefix != nil {
			return []string{*f.q.prefix}
		}
		return f.parameter("prefix")
	case "s3:delimiter", "s3:max-keys":
		return f.parameter(strings.TrimPrefix(key, "s3:"))
	case "s3:versionid":
		if f.q.version != nil {
			return []string{*f.q.version}
		}
		return f.parameter("versionId")
	case "s3:if-match", "s3:if-none-match":
		return f.header(strings.TrimPrefix(key, "s3:"))
	case "s3:objectcreationoperation":
		return f.creation()
	case "s3:requestobjecttagkeys":
		return f.requestTagKeys()
	default:
		return f.c.origin().Values(key)
	}
}

// origin is how the request came and who sent it.
func (c *call) origin() *exchange.Origin {
	return &exchange.Origin{
		Request: c.r, Who: c.who, Signed: c.auth, ByForm: c.form, Region: c.server.region, Now: c.server.now(),
	}
}

// eventOrigin is what events tell of the request.
func (c *call) eventOrigin() engine.Origin {
	o := engine.Origin{Principal: "Anonymous", Address: exchange.Address(c.r), Request: c.id}
	if !c.who.IsAnonymous() {
		o.Principal = c.who.Credential.ID
	}
	if c.route.form {
		o.Way = engine.ByForm
	}
	return o
}

// parameter is a parameter of the query.
func (f *requestFacts) parameter(name string) []string {
	values, ok := f.c.query[name]
	if !ok {
		return nil
	}
	return values[:1]
}

// header is a header of the request. The source of a copy is shown decoded and without a slash in front, and a key by
// its ARN, so that no other spelling goes round a policy.
func (f *requestFacts) header(name string) []string {
	canonical := http.CanonicalHeaderKey(name)
	values := f.c.r.Header[canonical]
	if len(values) == 0 {
		return nil
	}
	text := strings.Join(values, ",") // one of x-amz-…: see refuseTwofold
	if canonical == copySourceHeader {
		if decoded, err := decodeCopySource(text); err == nil {
			text = decoded
		}
		text = strings.TrimPrefix(text, "/")
	}
	if name == keyIDHeader {
		text = kms.ARN(kms.ParseID(text))
	}
	return []string{text}
}

// creation tells whether a PutObject permission is for what makes an object at once, rather than for a step of a
// multipart upload.
func (f *requestFacts) creation() []string {
	if f.q.action != access.PutObject {
		return nil
	}
	switch f.c.route.name {
	case "CreateMultipartUpload", "UploadPart", "UploadPartCopy":
		return []string{"false"}
	default:
		return []string{"true"}
	}
}

// tag is the value of one tag.
func (f *requestFacts) tag(name, key string) []string {
	var tags []object.Tag
	switch name {
	case "s3:existingobjecttag":
		tags = f.q.tags
	case "s3:requestobjecttag":
		tags = f.c.requestTags()
	}
	for _, t := range tags {
		if t.Key == key {
			return []string{t.Value}
		}
	}
	return nil
}

func (f *requestFacts) requestTagKeys() (keys []string) {
	for _, t := range f.c.requestTags() {
		keys = append(keys, t.Key)
	}
	return keys
}

// lock are the keys about the lock that a write asks for, by its headers or its document.
func (f *requestFacts) lock(key string) []string {
	l := f.c.requestLock()
	switch {
	case key == "s3:object-lock-mode" && l.Mode != engine.NoRetention:
		return []string{lockModeName(l.Mode)}
	case key == "s3:object-lock-legal-hold" && l.Hold != object.HoldUnset:
		return []string{holdStatus(l.Hold)}
	case l.Until.IsZero():
		return nil
	case key == "s3:object-lock-retain-until-date":
		return []string{l.Until.UTC().Format(time.RFC3339)}
	case key == "s3:object-lock-remaining-retention-days":
		return []string{strconv.FormatFloat(l.Until.Sub(f.c.server.now()).Hours()/24, 'f', 4, 64)}
	default:
		return nil
	}
}

// sent is what a policy may ask of the document that a request sends: it is read before the permission then.
type sent struct {
	tags      *sentTags
	retention *sentRetention
	hold      *sentHold
}

type sentTags struct {
	tags []object.Tag
	err  error
}

type sentRetention struct {
	mode  engine.LockMode
	until time.Time
	err   error
}

type sentHold struct {
	on  bool
	err error
}

// documentKeys are the condition keys whose value is in the document of the request, by operation.
var documentKeys = map[string][]string{
	"PutObjectTagging": {"s3:requestobjecttag", "s3:requestobjecttagkeys"},
	"PutObjectRetention": {
		"s3:object-lock-mode", "s3:object-lock-retain-until-date",
		"s3:object-lock-remaining-retention-days",
	},
	"PutObjectLegalHold": {"s3:object-lock-legal-hold"},
}

// readForPolicy reads the document of the request if the policy of the bucket asks what is in it. What is wrong with it
// is told after the decision.
func (c *call) readForPolicy() {
	if !slices.ContainsFunc(documentKeys[c.route.name], c.mentions) {
		return
	}
	switch c.route.name {
	case "PutObjectTagging":
		c.sent.tags = c.readSentTags()
	case "PutObjectRetention":
		c.sent.retention = c.readSentRetention()
	case "PutObjectLegalHold":
		c.sent.hold = c.readSentHold()
	}
}

// requestTags are the tags that the request gives to an object. Those that are none count as none: the request is
// refused later.
func (c *call) requestTags() []object.Tag {
	if c.sent.tags != nil {
		return c.sent.tags.tags
	}
	tags, err := tagsHeader(c.r.Header.Get(taggingHeader))
	if err != nil {
		return nil
	}
	return tags
}

// requestLock is the lock that the request gives to an object; as with tags, what is none counts as none.
func (c *call) requestLock() (l object.Lock) {
	switch {
	case c.sent.retention != nil:
		l.Mode, l.Until = c.sent.retention.mode, c.sent.retention.until
	case c.sent.hold != nil:
		l.Hold = holdOf(c.sent.hold.on)
	default:
		if mode, until, err := c.retentionHeaders(); err == nil {
			l.Mode, l.Until = mode, until
		}
		switch c.r.Header.Get(legalHoldHeader) {
		case "ON":
			l.Hold = object.HoldOn
		case "OFF":
			l.Hold = object.HoldOff
		}
	}
	return l
}

func holdOf(on bool) object.Hold {
	if on {
		return object.HoldOn
	}
	return object.HoldOff
}
