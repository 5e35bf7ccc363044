package s3

import (
	"net/http"
	"strconv"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
)

// set sets a header under exactly this name, as S3 spells it.
func (c *call) set(name, value string) { c.w.Header()[name] = []string{value} }

// setOptional sets the header unless the value is empty.
func (c *call) setOptional(name, value string) {
	if value != "" {
		c.set(name, value)
	}
}

// empty answers with a status and no body.
func (c *call) empty(status int) error {
	if status != http.StatusNoContent {
		c.set("Content-Length", "0")
	}
	c.w.WriteHeader(status)
	return nil
}

// send answers 200 with the document and frees it.
func (c *call) send(d *document) error {
	defer d.free()
	c.set("Content-Type", "application/xml")
	c.set("Content-Length", strconv.Itoa(len(d.b)))
	c.w.WriteHeader(http.StatusOK)
	if c.r.Method == http.MethodHead {
		return nil
	}
	// A client that is gone needs no answer; the operation has succeeded either way.
	_, _ = c.w.Write(d.b)
	return nil
}

// setVersion names the version that the request is about in the header, unless its bucket never had versioning.
func (c *call) setVersion(v *object.Version) {
	c.size = v.Size
	if v.Versioned {
		c.set("x-amz-version-id", v.ID.String())
	}
}

// setNewVersion is setVersion for the version that the request made. S3 does not name it while versioning is suspended
// (S3: PutObject, "Examples").
func (c *call) setNewVersion(v *object.Version) {
	c.size = v.Size
	if v.Versioned && v.ID != (id.Version{}) {
		c.set("x-amz-version-id", v.ID.String())
	}
}

func (c *call) setETag(etag string) { c.set("ETag", `"`+etag+`"`) }

// setChecksum shows a checksum with its type.
func (c *call) setChecksum(v checksum.Value) {
	if !v.IsZero() {
		c.set(v.Algorithm.Header(), v.String())
		c.set("x-amz-checksum-type", v.Type.String())
	}
}

// setObjectHeaders shows what is known about a version, as GetObject and HeadObject do.
func (c *call) setObjectHeaders(v *object.Version) {
	c.set("Accept-Ranges", "bytes")
	c.set("Last-Modified", v.Modified.UTC().Format(http.TimeFormat))
	c.setETag(v.ETag)
	c.setVersion(v)
	c.setMeta(&v.Meta)
}

func (c *call) setMeta(m *object.Meta) {
	if _, ok := m.Headers["content-type"]; !ok {
		c.set("Content-Type", defaultContentType)
	}
	for name, value := range m.Headers {
		if name == redirectHeader {
			c.set(name, value)
		} else {
			c.set(http.CanonicalHeaderKey(name), value)
		}
	}
	for name, value := range m.User {
		c.set("x-amz-meta-"+name, encodeHeaderText(value))
	}
	c.setOptional(storageClassHeader, m.StorageClass)
	if len(m.Tags) > 0 {
		c.set("x-amz-tagging-count", strconv.Itoa(len(m.Tags)))
	}
}

// responseOverrides are the query parameters by which a signed read replaces headers of the answer.
var responseOverrides = map[string]string{
	"response-cache-control":       "Cache-Control",
	"response-content-disposition": "Content-Disposition",
	"response-content-encoding":    "Content-Encoding",
	"response-content-language":    "Content-Language",
	"response-content-type":        "Content-Type",
	"response-expires":             "Expires",
}

// applyOverrides does so. An anonymous reader may not: it could make others' browsers see content as something else.
func (c *call) applyOverrides() error {
	for name, values := range c.query {
		header, ok := responseOverrides[strings.ToLower(name)]
		if !ok {
			continue
		}
		if c.who.IsAnonymous() {
			return failf(InvalidRequest, "Request specific response headers cannot be used for anonymous GET requests.")
		}
		c.set(header, values[0])
	}
	return nil
}
