package s3

import (
	"cmp"
	"net/http"
)

// endTrace tells the request's trace what it came to. Keys of objects are no
// attributes: they can be private, and a trace goes elsewhere.
func (c *call) endTrace() {
	if !c.trace.Recording() {
		return
	}
	e := c.outcome()
	c.trace.Name("s3 " + cmp.Or(e.Operation, "request"))
	c.trace.Text("grange.request_id", e.ID)
	c.trace.Text("grange.bucket", e.Bucket)
	c.trace.Text("http.request.method", c.r.Method)
	c.trace.Number("http.response.status_code", int64(e.Status))
	c.trace.Number("http.request.body.size", e.Received)
	c.trace.Number("http.response.body.size", e.Sent)
	if e.Code != "" {
		c.trace.Text("grange.s3_code", string(e.Code))
	}
	if e.Status >= http.StatusInternalServerError || c.broken {
		c.trace.Fail(string(e.Code))
	}
	c.trace.End(nil)
}
