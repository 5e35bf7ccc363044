package s3

import (
	"bytes"
	"errors"
	"net/http"
	"strings"

	"grange/internal/netx/cors"
	"grange/internal/store"
)

func getBucketCors(c *call) error {
	text, ok := c.bucket.Config[cors.Document]
	if !ok {
		return fail(NoSuchCORSConfiguration)
	}
	return c.sendStored(text)
}

// sendStored answers with a document as it was stored.
func (c *call) sendStored(text []byte) error {
	c.set("Content-Type", "application/xml")
	c.set("Content-Length", itoa(len(text)))
	c.w.WriteHeader(http.StatusOK)
	_, _ = c.w.Write(text) // a client that is gone needs no error
	return nil
}

func putBucketCors(c *call) error {
	config := new(cors.Config)
	if _, err := c.requireXML(xmlBodyMax, config); err != nil {
		return err
	}
	err := config.Check()
	if invalid, ok := errors.AsType[*cors.InvalidError](err); ok {
		return failf(InvalidRequest, "%s", invalid.Message)
	}
	if err != nil {
		return fail(MalformedXML)
	}
	return c.setDocument(cors.Document, corsText(config), http.StatusOK)
}

// corsText is the document as it is stored, and given back.
func corsText(config *cors.Config) []byte {
	d := newDocument("CORSConfiguration")
	defer d.free()
	for _, r := range config.Rules {
		d.open("CORSRule")
		if r.ID != "" {
			d.text("ID", r.ID)
		}
		for _, list := range []struct {
			name   string
			values []string
		}{
			{"AllowedHeader", r.AllowedHeaders},
			{"AllowedMethod", r.AllowedMethods},
			{"AllowedOrigin", r.AllowedOrigins},
			{"ExposeHeader", r.ExposeHeaders},
		} {
			for _, v := range list.values {
				d.text(list.name, v)
			}
		}
		if r.MaxAgeSeconds != nil {
			d.int("MaxAgeSeconds", int64(*r.MaxAgeSeconds))
		}
		d.close("CORSRule")
	}
	d.close("CORSConfiguration")
	return bytes.Clone(d.b)
}

func deleteBucketCors(c *call) error { return c.setDocument(cors.Document, nil, http.StatusNoContent) }

// preflight answers a browser that asks whether a page may send a request.
func preflight(c *call) error {
	q, err := cors.Preflight(c.r.Header)
	if invalid, ok := errors.AsType[*cors.InvalidError](err); ok {
		return failf(BadRequest, "%s", invalid.Message)
	}
	var documents map[string][]byte
	if c.bucketName != "" {
		b, err := c.store.ResolveBucket(c.ctx, c.bucketName, presignedKeyID(c.r))
		if err != nil && !errors.Is(err, store.ErrNoBucket) {
			return err
		}
		if err == nil {
			documents = b.Config
		}
	}
	headers, err := q.Answer(documents)
	if refused, ok := errors.AsType[*cors.RefusedError](err); ok {
		kind := "OBJECT"
		if c.object == "" {
			kind = "BUCKET"
		}
		return failf(AccessForbidden, "%s", refused.Message).with("Method", q.Method).with("ResourceType", kind)
	}
	if err != nil {
		return err
	}
	for _, h := range headers {
		c.set(h.Name, h.Value)
	}
	return c.empty(http.StatusOK)
}

// presignedKeyID is the access key that a presigned URL names, unverified. It lets a preflight, which nobody signs,
// find the CORS rules of a bucket that the URL calls by a local alias.
func presignedKeyID(r *http.Request) string {
	keyID, _, _ := strings.Cut(r.URL.Query().Get("X-Amz-Credential"), "/")
	return keyID
}

// allowOrigin tells a browser that a page of another site may see the answer. It is done just before the header is
// sent, so that errors can be seen too. One of them is the end of a presigned URL, which comes before the bucket is
// looked up: uploaders that read it get a new one.
func (c *call) allowOrigin() {
	b := c.bucket
	if b == nil && c.r.Header["Origin"] != nil {
		name, _ := c.server.apparent(c.r)
		b = c.store.RememberedBucket(name)
	}
	if b == nil {
		return
	}
	for _, h := range cors.Headers(b.Config, c.r) {
		c.set(h.Name, h.Value)
	}
}
