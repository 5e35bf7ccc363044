package s3

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
)

// level is what a request is about.
type level int

const (
	aboutService level = iota
	aboutBucket
	aboutObject
)

// findPlace finds the bucket and the key that the request names, by its host and its path. The path was decoded once,
// when the request was authenticated; nothing is cleaned, since keys may hold anything.
func (c *call) findPlace() error {
	path, ok := strings.CutPrefix(c.auth.Path, "/")
	if !ok {
		return fail(InvalidURI)
	}
	if name := c.server.hostBucket(c.r.Host); name != "" {
		c.bucketName, c.object = name, path
	} else {
		c.bucketName, c.object, _ = strings.Cut(path, "/")
		if c.bucketName == "" && path != "" {
			return fail(InvalidBucketName)
		}
	}
	if len(c.object) > object.KeyMax {
		return keyTooLong(c.object)
	}
	if c.bucketName != "" && !plausibleBucketName(c.bucketName) {
		return fail(InvalidBucketName)
	}
	return nil
}

// expect is what the request seems to be about before it is authenticated, so that the store can begin to look. Nothing
// is decided on it. speculative says that the request suits store.Attempt.
func (s *Server) expect(r *http.Request) (h store.RequestOptions, speculative bool) {
	h.Reads = true
	h.Bucket, h.Key = s.apparent(r)
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return store.RequestOptions{}, h.Key != "" && writesLittle(r)
	}
	speculative = h.Key != "" && only(r, readsObject) || h.Key == "" && h.Bucket != "" && r.Method == http.MethodGet &&
		only(r, listsObjects)
	h.Latest = h.Key != "" && !strings.Contains(r.URL.RawQuery, "versionId") &&
		!strings.Contains(r.URL.RawQuery, "uploadId")
	return h, speculative
}

// apparent are the bucket and the key that a request seems to name before it is authenticated.
func (s *Server) apparent(r *http.Request) (bucket, key string) {
	path := strings.TrimPrefix(r.URL.Path, "/")
	if bucket = s.hostBucket(r.Host); bucket != "" {
		return bucket, path
	}
	bucket, key, _ = strings.Cut(path, "/")
	return bucket, key
}

// The query parameters of requests whose answer comes from one question to an index or one command: it is the index
// that then refuses what an old catalog allowed. SDKs add x-id, which says nothing.
var (
	readsObject  = parameters("x-id versionId partNumber response-")
	listsObjects = parameters("x-id list-type prefix delimiter max-keys marker continuation-token start-after " +
		"encoding-type fetch-owner")
	writesObject = parameters("x-id versionId")
)

// parameters are names of query parameters; one with "-" at its end stands for all that begin so.
func parameters(names string) []string { return strings.Fields(names) }

// only tells whether a query has none but the given parameters. One of which package url leaves out a part, such as
// "policy=;", may have others.
func only(r *http.Request, names []string) bool {
	if r.URL.RawQuery == "" {
		return true
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return false
	}
	for name := range query {
		known := func(n string) bool { return n == name || strings.HasSuffix(n, "-") && strings.HasPrefix(name, n) }
		if !slices.ContainsFunc(names, known) {
			return false
		}
	}
	return true
}

// writesLittle tells a PutObject or DeleteObject with a body that can be kept to read it again.
func writesLittle(r *http.Request) bool {
	return (r.Method == http.MethodPut || r.Method == http.MethodDelete) && r.ContentLength >= 0 &&
		r.ContentLength <= replayMax &&
		r.Header["X-Amz-Copy-Source"] == nil && only(r, writesObject)
}

func keyTooLong(key string) *Error {
	return fail(KeyTooLong).with("Size", itoa(len(key))).with("MaxSizeAllowed", itoa(object.KeyMax))
}

// hostBucket is the bucket that a virtual-host style request names; "" for the path style.
func (s *Server) hostBucket(host string) string {
	if len(s.rootDomains) == 0 {
		return ""
	}
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	for _, root := range s.rootDomains {
		if host == root[1:] {
			return ""
		}
		if name, ok := strings.CutSuffix(host, root); ok {
			return name
		}
	}
	return ""
}

// plausibleBucketName tells a name from garbage. The catalog holds the full rules, for those who create buckets.
func plausibleBucketName(name string) bool {
	if len(name) < 3 || len(name) > 255 {
		return false
	}
	for i := range len(name) {
		c := name[i]
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '.' && c != '-' && c != '_' {
			return false
		}
	}
	return true
}

func (c *call) level() level {
	switch {
	case c.bucketName == "":
		return aboutService
	case c.object == "":
		return aboutBucket
	default:
		return aboutObject
	}
}
