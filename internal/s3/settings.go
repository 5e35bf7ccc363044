package s3

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/netx/content"
	"grange/internal/netx/exchange"
	"grange/internal/store"
	"grange/internal/store/access"
)

// settings are the handlers for the documents of a bucket that an operator can change without an access key.
var settings = map[string]struct{ get, put, remove func(*call) error }{
	"policy":            {getBucketPolicy, putBucketPolicy, deleteBucketPolicy},
	"publicAccessBlock": {getPublicAccessBlock, putPublicAccessBlock, deletePublicAccessBlock},
	"lifecycle":         {getBucketLifecycle, putBucketLifecycle, deleteBucketLifecycle},
	"cors":              {getBucketCors, putBucketCors, deleteBucketCors},
	"website":           {getBucketWebsite, putBucketWebsite, deleteBucketWebsite},
	"tagging":           {getBucketTagging, putBucketTagging, deleteBucketTagging},
	"encryption":        {getBucketEncryption, putBucketEncryption, deleteBucketEncryption},
	"versioning":        {get: getBucketVersioning, put: putBucketVersioning},
	"object-lock":       {get: getObjectLockConfiguration, put: putObjectLockConfiguration},
	"notification": {getBucketNotification, putBucketNotification, func(c *call) error {
		return c.store.SetNotification(c.ctx, c.bucket, nil, false)
	}},
}

// Settings reads and writes the documents of buckets with the handlers that serve clients, so that there is one way to
// check them. It asks for no permission: that is for its caller, the admin API, to decide.
type Settings struct {
	Server *Server
	// Refused makes the error for a document that a client would be refused, of the reason in words.
	Refused func(reason string) error
}

// Setting reads a document, named as in the query of a request. It is empty if the bucket has none.
func (s Settings) Setting(ctx context.Context, b *catalog.Bucket, name string) (string, error) {
	document, err := s.run(ctx, b, settings[name].get, "")
	if e, ok := errors.AsType[*Error](err); ok && e.Status() == http.StatusNotFound {
		return "", nil
	}
	return document, err
}

// SetSetting writes a document; an empty one removes it.
func (s Settings) SetSetting(ctx context.Context, b *catalog.Bucket, name, document string) error {
	handle := settings[name].put
	if document == "" {
		handle = settings[name].remove
	}
	_, err := s.run(ctx, b, handle, document)
	if err == nil {
		return nil
	}
	if e := fromDomain(err); e.Status() < http.StatusInternalServerError || e.Code == NotImplemented {
		return s.Refused(strings.TrimPrefix(e.Error(), "s3: ")) // with the cause, which an operator may know
	}
	return err
}

func (s Settings) run(ctx context.Context, b *catalog.Bucket, handle func(*call) error, body string) (string, error) {
	if handle == nil {
		return "", fail(MethodNotAllowed)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPut, "/"+b.Name, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.RequestURI = r.URL.Path
	var answer exchange.Recorder
	c := &call{
		server: s.Server, ctx: ctx, r: r, w: &exchange.Answer{ResponseWriter: &answer}, id: exchange.NewID(),
		control: http.NewResponseController(&answer), share: s.Server.budget.Share(),
		bucket: b, bucketName: b.Name, rules: access.NewRules(&s.Server.documents, b),
	}
	defer c.share.Free()
	c.body = content.NewIncoming(c.control, s.Server.bodyIdle)
	c.store = s.Server.begin(ctx, store.RequestOptions{})
	defer c.store.End()
	if err := c.share.Enter(); err != nil {
		return "", err
	}
	c.share.Permit(ctx)
	if err := c.authenticate(ctx); err != nil { // as nobody: it says how the body is to be read
		return "", err
	}
	err = handle(c)
	return answer.String(), err
}
