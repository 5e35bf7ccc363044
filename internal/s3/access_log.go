package s3

import (
	"net/http"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store/accesslog"
)

// copied is the source of a copy, for the log of its bucket.
type copied struct {
	bucket *catalog.Bucket
	copySource
	size int64
}

// logAccess tells of the request in the log of its bucket, if that has one, and of a copy in that of its source, too. A
// request that was refused before its bucket was looked up is in none.
func (c *call) logAccess() {
	if c.server.accessLog == nil || c.bucket == nil {
		return
	}
	own, source := logged(c.bucket), c.copied != nil && logged(c.copied.bucket)
	if !own && !source {
		return
	}
	r := c.accessRecord()
	if source {
		c.logLine(c.copied.bucket, c.sourceRecord(r))
	}
	if !own {
		return
	}
	c.logLine(c.bucket, r)
	for i := range c.deleted {
		c.logLine(c.bucket, deletionRecord(&r, &c.deleted[i]))
	}
}

func logged(b *catalog.Bucket) bool { return b.Config[accesslog.Document] != nil }

func (c *call) logLine(b *catalog.Bucket, r accesslog.Record) {
	c.server.accessLog.Add(b.ID, b.Account, b.Name, b.Config[accesslog.Document], &r)
}

// sourceRecord is the line of the read that a copy is.
func (c *call) sourceRecord(r accesslog.Record) accesslog.Record {
	r.Operation += "_GET"
	r.Key, r.Size, r.Sent, r.Version = string(appendURLEncoded(nil, c.copied.key)), c.copied.size, 0, ""
	if v := c.copied.version; v != nil {
		r.Version = v.String()
	}
	return r
}

func (c *call) accessRecord() accesslog.Record {
	now := time.Now()
	r := c.origin().Record()
	r.Time, r.Total, r.TurnAround = c.server.now().Add(c.began.Sub(now)), now.Sub(c.began), -1
	r.RequestID, r.HostID, r.Operation = c.id, c.server.hostID, c.route.logged()
	r.Key, r.Size = string(appendURLEncoded(nil, c.object)), c.size
	r.Status, r.Code, r.Sent = c.w.Status, string(c.code), c.w.Sent
	if !c.w.Began.IsZero() {
		from := c.began
		if c.body.Ended.After(from) {
			from = c.body.Ended
		}
		r.TurnAround = max(0, c.w.Began.Sub(from))
	}
	if v, ok := c.query["versionId"]; ok {
		r.Version = v[0]
	}
	return r
}

// deletionRecord is the line of one key of a DeleteObjects, which tells of no request of its own.
func deletionRecord(of *accesslog.Record, d *deleted) accesslog.Record {
	r := accesslog.Record{
		Time: of.Time, Address: of.Address, Requester: of.Requester, RequestID: of.RequestID,
		Operation: "BATCH.DELETE.OBJECT",
		Key:       string(appendURLEncoded(nil, d.target.Key)), Status: http.StatusNoContent, Total: -1, TurnAround: -1,
		HostID: of.HostID, Signature: of.Signature, Cipher: of.Cipher, Auth: of.Auth, Host: of.Host, TLS: of.TLS,
	}
	if d.err != nil {
		r.Status, r.Code = d.err.Status(), string(d.err.Code)
	}
	if d.target.VersionID != nil {
		r.Version = *d.target.VersionID
	}
	return r
}

// loggedOperations are the names in logs of operations that are not named by their method and what they are about.
var loggedOperations = map[string]string{
	"CopyObject":              "REST.COPY.OBJECT",
	"DeleteObjects":           "REST.POST.MULTI_OBJECT_DELETE",
	"UploadPart":              "REST.PUT.PART",
	"UploadPartCopy":          "REST.COPY.PART",
	"CreateMultipartUpload":   "REST.POST.UPLOADS",
	"CompleteMultipartUpload": "REST.POST.UPLOAD",
	"AbortMultipartUpload":    "REST.DELETE.UPLOAD",
	"ListParts":               "REST.GET.UPLOAD",
	"ListObjectsV2":           "REST.GET.BUCKET",
	"ListObjectVersions":      "REST.GET.BUCKETVERSIONS",
	"PostObject":              "REST.POST.OBJECT",
	"GetObjectAttributes":     "REST.GET.OBJECT_ATTRIBUTES",
	"GetObjectTagging":        "REST.GET.OBJECT_TAGGING",
	"PutObjectTagging":        "REST.PUT.OBJECT_TAGGING",
	"DeleteObjectTagging":     "REST.DELETE.OBJECT_TAGGING",
	"GetBucketLogging":        "REST.GET.LOGGING_STATUS",
	"PutBucketLogging":        "REST.PUT.LOGGING_STATUS",
	"GetBucketPolicy":         "REST.GET.BUCKETPOLICY",
	"PutBucketPolicy":         "REST.PUT.BUCKETPOLICY",
	"DeleteBucketPolicy":      "REST.DELETE.BUCKETPOLICY",
}

// logged is the name of the operation in logs: REST, the method, and what it is about.
func (r *route) logged() string {
	if name := loggedOperations[r.name]; name != "" {
		return name
	}
	about := [...]string{aboutService: "SERVICE", aboutBucket: "BUCKET", aboutObject: "OBJECT"}[r.level]
	if len(r.query) > 0 {
		about = strings.ToUpper(strings.ReplaceAll(r.query[0], "-", "_"))
	}
	return "REST." + r.method + "." + about
}
