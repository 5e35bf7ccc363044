package s3_test

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"grange/internal/lib/seal"
	"grange/internal/store/storetest"
)

const (
	sse         = "x-amz-server-side-encryption"
	sseCustomer = "x-amz-server-side-encryption-customer-"
	sseSource   = "x-amz-copy-source-server-side-encryption-customer-"
)

// newSealedWorld is a server of a cluster with a key.
func newSealedWorld(t *testing.T) *world {
	t.Helper()
	w := newWorldOn(t, storetest.New(t, storetest.WithRing(seal.NewRing(seal.NewKey()))))
	w.newBucket("box")
	return w
}

// customerKey are the headers of a client's own key, by the prefix of their names.
func customerKey(prefix string, key []byte) map[string]string {
	sum := md5.Sum(key)
	return map[string]string{
		prefix + "algorithm": "AES256",
		prefix + "key":       base64.StdEncoding.EncodeToString(key),
		prefix + "key-MD5":   base64.StdEncoding.EncodeToString(sum[:]),
	}
}

func randomKey() []byte {
	key := make([]byte, 32)
	_, _ = rand.Read(key)
	return key
}

// with is the union of headers.
func with(headers ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, h := range headers {
		maps.Copy(all, h)
	}
	return all
}

func md5Hex(text string) string {
	sum := md5.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

func TestObjectsUnderTheClustersKey(t *testing.T) {
	w := newSealedWorld(t)
	for name, header := range map[string]map[string]string{"asked-for": {sse: "AES256"}, "by-default": nil} {
		for size, text := range map[string]string{
			"empty": "", "small": "hello",
			"large": strings.Repeat("content!", 50_000),
		} {
			path := "/box/" + name + "-" + size
			put := w.must(query{method: "PUT", path: path, body: text, header: header})
			if put.header.Get(sse) != "AES256" || put.header.Get("ETag") != `"`+md5Hex(text)+`"` {
				t.Errorf("put %s: %v", path, put.header)
			}
			for _, method := range []string{"GET", "HEAD"} {
				got := w.must(query{method: method, path: path})
				if got.header.Get(sse) != "AES256" || got.header.Get("Content-Length") != fmt.Sprint(len(text)) ||
					method == "GET" && got.body != text {
					t.Errorf("%s %s: %d bytes, %v", method, path, len(got.body), got.header)
				}
			}
		}
	}
	got := w.do(query{
		method: "GET", path: "/box/asked-for-large",
		header: map[string]string{"Range": "bytes=65530-65545"},
	})
	if got.status != 206 || got.body != strings.Repeat("content!", 50_000)[65530:65546] ||
		got.header.Get(sse) != "AES256" {
		t.Errorf("range: %d %q %v", got.status, got.body, got.header)
	}
}

func TestObjectsUnderAClientsKey(t *testing.T) {
	w := newSealedWorld(t)
	right, wrong := customerKey(sseCustomer, randomKey()), customerKey(sseCustomer, randomKey())
	text := strings.Repeat("content!", 50_000)
	put := w.must(query{method: "PUT", path: "/box/k", body: text, header: right})
	if put.header.Get(sse) != "" || put.header.Get(sseCustomer+"algorithm") != "AES256" ||
		put.header.Get(sseCustomer+"key-MD5") != right[sseCustomer+"key-MD5"] {
		t.Errorf("put: %v", put.header)
	}
	if put.header.Get("ETag") == `"`+md5Hex(text)+`"` || put.header.Get(sseCustomer+"key") != "" {
		t.Errorf("put tells too much: %v", put.header)
	}
	w.putObject("/box/other", "not with a client's key")
	for name, c := range map[string]struct {
		path   string
		header map[string]string
		status int
		code   string
		body   string
	}{
		"with the key": {"/box/k", right, 200, "", text},
		"a range with the key": {
			"/box/k", with(right, map[string]string{"Range": "bytes=100-107"}), 206, "",
			text[100:108],
		},
		"without a key":             {"/box/k", nil, 400, "InvalidRequest", ""},
		"with another key":          {"/box/k", wrong, 403, "AccessDenied", ""},
		"a key for what needs none": {"/box/other", right, 400, "InvalidRequest", ""},
		"the header of a write":     {"/box/other", map[string]string{sse: "AES256"}, 400, "InvalidArgument", ""},
		"attributes without a key": {
			"/box/k?attributes",
			map[string]string{"x-amz-object-attributes": "ObjectSize"},
			400, "InvalidRequest", "",
		},
		"attributes with another key": {
			"/box/k?attributes",
			with(wrong, map[string]string{"x-amz-object-attributes": "ObjectSize"}), 403, "AccessDenied", "",
		},
		"tags need no key": {"/box/k?tagging", nil, 200, "", ""},
		"a condition is not asked without": {
			"/box/k",
			map[string]string{"If-None-Match": put.header.Get("ETag")},
			400,
			"InvalidRequest", "",
		},
		"a condition that holds, with a key": {
			"/box/k",
			with(right, map[string]string{"If-None-Match": put.header.Get("ETag")}), 304, "", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := w.do(query{method: "GET", path: c.path, header: c.header})
			if got.status != c.status || got.code() != c.code || c.body != "" && got.body != c.body {
				t.Errorf("got %d %s, %d bytes", got.status, got.code(), len(got.body))
			}
			if got.status >= 400 && (got.header.Get("ETag") != "" || strings.Contains(got.body, "content!")) {
				t.Errorf("the refusal tells of the object: %v", got.header)
			}
			if !strings.Contains(c.path, "?") {
				head := w.do(query{method: "HEAD", path: c.path, header: c.header})
				if head.status != c.status {
					t.Errorf("HEAD got %d", head.status)
				}
			}
		})
	}
	attributes := w.must(query{
		method: "GET", path: "/box/k?attributes",
		header: with(right, map[string]string{"x-amz-object-attributes": "ObjectSize"}),
	})
	if attributes.element("ObjectSize") != fmt.Sprint(len(text)) {
		t.Errorf("attributes: %s", attributes.body)
	}
	w.must(query{method: "DELETE", path: "/box/k"})
}

func TestEncryptionThatIsNotWellAskedForIsRefused(t *testing.T) {
	w := newSealedWorld(t)
	good := customerKey(sseCustomer, randomKey())
	without := func(name string) map[string]string {
		h := maps.Clone(good)
		delete(h, sseCustomer+name)
		return h
	}
	change := func(name, value string) map[string]string {
		return with(good, map[string]string{sseCustomer + name: value})
	}
	for name, c := range map[string]struct {
		header map[string]string
		status int
		code   string
	}{
		"no algorithm":                   {without("algorithm"), 400, "InvalidArgument"},
		"no key":                         {without("key"), 400, "InvalidArgument"},
		"no MD5":                         {without("key-MD5"), 400, "InvalidArgument"},
		"another algorithm":              {change("algorithm", "AES128"), 400, "InvalidEncryptionAlgorithmError"},
		"a key that is no base64":        {change("key", "!"), 400, "InvalidArgument"},
		"a short key":                    {customerKey(sseCustomer, make([]byte, 16)), 400, "InvalidArgument"},
		"the MD5 of another key":         {change("key-MD5", "AAAAAAAAAAAAAAAAAAAAAA=="), 400, "InvalidArgument"},
		"both kinds":                     {with(good, map[string]string{sse: "AES256"}), 400, "InvalidArgument"},
		"a client's key with a KMS":      {with(good, map[string]string{sse: "aws:kms"}), 400, "InvalidArgument"},
		"an unknown method":              {map[string]string{sse: "ROT13"}, 400, "InvalidArgument"},
		"a key by name without a name":   {map[string]string{sse: "aws:kms"}, 400, "KMS.NotFoundException"},
		"a KMS twice":                    {map[string]string{sse: "aws:kms:dsse"}, 501, "NotImplemented"},
		"a KMS's key without its method": {map[string]string{sse + "-aws-kms-key-id": "id"}, 400, "InvalidArgument"},
		"a KMS's key with AES256": {
			map[string]string{sse: "AES256", sse + "-aws-kms-key-id": "id"},
			400,
			"InvalidArgument",
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, q := range []query{
				{method: "PUT", path: "/box/k", body: "content"},
				{method: "POST", path: "/box/k?uploads"},
				{method: "PUT", path: "/box/k", header: map[string]string{"x-amz-copy-source": "/box/there"}},
			} {
				w.putObject("/box/there", "there")
				q.header = with(q.header, c.header)
				got := w.do(q)
				if got.status != c.status || got.code() != c.code {
					t.Errorf("%s %s: got %d %s, want %d %s", q.method, q.path, got.status, got.code(), c.status, c.code)
				}
				if key := c.header[sseCustomer+"key"]; len(key) > 1 && strings.Contains(got.body, key) {
					t.Errorf("the answer repeats the key: %s", got.body)
				}
			}
			if got := w.getObject("/box/k"); got.status != 404 {
				t.Errorf("something was stored: %d", got.status)
			}
		})
	}
	if strings.Contains(w.log.String(), good[sseCustomer+"key"]) {
		t.Error("the log has a key")
	}
}

func TestClientsKeyComesByASafeWayOnly(t *testing.T) {
	w := newSealedWorld(t)
	w.http.Close()
	for name, c := range map[string]struct {
		listener string
		tls      bool
		want     int
	}{
		"on this machine":            {"127.0.0.1", false, 200},
		"on this machine, IPv6":      {"::1", false, 200},
		"over the network":           {"192.0.2.7", false, 400},
		"over the network, IPv6":     {"2001:db8::1", false, 400},
		"over the network, with TLS": {"192.0.2.7", true, 200},
	} {
		t.Run(name, func(t *testing.T) {
			w.http = httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
				r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey,
					net.Addr(&net.TCPAddr{IP: net.ParseIP(c.listener)})))
				if c.tls {
					r.TLS = &tls.ConnectionState{Version: tls.VersionTLS13}
				}
				w.server.ServeHTTP(out, r)
			}))
			defer w.http.Close()
			got := w.do(query{method: "PUT", path: "/box/k", body: "x", header: customerKey(sseCustomer, randomKey())})
			if got.status != c.want || c.want == 400 && !strings.Contains(got.body, "secure connection") {
				t.Errorf("got %d %s", got.status, got.body)
			}
		})
	}
}

func TestWithoutAClusterKeyEncryptionIsRefused(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	for name, q := range map[string]query{
		"PutObject":             {method: "PUT", path: "/box/k", body: "x", header: map[string]string{sse: "AES256"}},
		"CreateMultipartUpload": {method: "POST", path: "/box/k?uploads", header: map[string]string{sse: "AES256"}},
		"PutBucketEncryption":   {method: "PUT", path: "/box?encryption", body: encryptionDocument("AES256", "")},
	} {
		got := w.do(q)
		if got.status != 501 || got.code() != "NotImplemented" || !strings.Contains(got.body, "encryption_key_file") {
			t.Errorf("%s: got %d %s", name, got.status, got.body)
		}
	}
	if got := w.do(query{
		method: "GET",
		path:   "/box?encryption",
	}); got.code() != "ServerSideEncryptionConfigurationNotFoundError" {
		t.Errorf("GetBucketEncryption: %d %s", got.status, got.code())
	}
	if got := w.putObject("/box/plain", "x"); got.header.Get(sse) != "" {
		t.Errorf("what is not encrypted is said to be: %v", got.header)
	}
	key := customerKey(sseCustomer, randomKey())
	w.must(query{method: "PUT", path: "/box/own", body: "x", header: key})
	if got := w.must(query{method: "GET", path: "/box/own", header: key}); got.body != "x" {
		t.Errorf("got %q", got.body)
	}
}

func encryptionDocument(algorithm, more string) string {
	return `<ServerSideEncryptionConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>` +
		algorithm + `</SSEAlgorithm>` + more +
		`</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`
}

func TestBucketEncryptionIsSetAndShown(t *testing.T) {
	w := newSealedWorld(t)
	show := func() reply { t.Helper(); return w.must(query{method: "GET", path: "/box?encryption"}) }
	if got := show(); got.element("SSEAlgorithm") != "AES256" || got.element("BucketKeyEnabled") != "false" {
		t.Errorf("by default: %s", got.body)
	}
	withKey := strings.Replace(encryptionDocument("AES256", ""), "</Rule>",
		"<BucketKeyEnabled>true</BucketKeyEnabled></Rule>", 1)
	w.must(query{method: "PUT", path: "/box?encryption", body: withKey})
	if got := show(); got.element("SSEAlgorithm") != "AES256" || got.element("BucketKeyEnabled") != "true" {
		t.Errorf("after it was set: %s", got.body)
	}
	if got := w.putObject("/box/k", "x"); got.header.Get(sse) != "AES256" {
		t.Errorf("put: %v", got.header)
	}
	if got := w.must(query{method: "DELETE", path: "/box?encryption"}); got.status != 204 {
		t.Errorf("delete: %d", got.status)
	}
	if got := show(); got.element("BucketKeyEnabled") != "false" {
		t.Errorf("after it was deleted: %s", got.body)
	}
	for name, c := range map[string]struct {
		body   string
		status int
		code   string
	}{
		"a key that never was": {
			encryptionDocument("aws:kms", "<KMSMasterKeyID>id</KMSMasterKeyID>"), 400,
			"KMS.NotFoundException",
		},
		"a KMS's key with AES256": {
			encryptionDocument("AES256", "<KMSMasterKeyID>id</KMSMasterKeyID>"), 400,
			"InvalidArgument",
		},
		"an unknown algorithm": {encryptionDocument("ROT13", ""), 400, "MalformedXML"},
		"no rule": {
			`<ServerSideEncryptionConfiguration></ServerSideEncryptionConfiguration>`, 400,
			"MalformedXML",
		},
		"a rule that says nothing": {
			`<ServerSideEncryptionConfiguration><Rule></Rule></ServerSideEncryptionConfiguration>`,
			400, "MalformedXML",
		},
		"another document": {`<CORSConfiguration></CORSConfiguration>`, 400, "MalformedXML"},
		"nothing":          {"", 400, "MissingRequestBodyError"},
		"types that are to be block": {
			strings.Replace(encryptionDocument("AES256", ""), "</Rule>",
				"<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes></Rule>", 1), 501,
			"NotImplemented",
		},
	} {
		got := w.do(query{method: "PUT", path: "/box?encryption", body: c.body})
		if got.status != c.status || got.code() != c.code {
			t.Errorf("%s: got %d %s", name, got.status, got.code())
		}
	}
}

// A checksum tells whether the content is one that somebody else has in mind.
func TestChecksumsUnderAClientsKeyTakeThatKey(t *testing.T) {
	w := newSealedWorld(t)
	key, wrong := customerKey(sseCustomer, randomKey()), customerKey(sseCustomer, randomKey())
	for name, c := range map[string]struct {
		algorithm string
		without   int // status of a listing and a completion without the key
	}{"named by the upload": {"CRC32", 400}, "by default": {"", 200}} {
		t.Run(name, func(t *testing.T) {
			header := maps.Clone(key)
			if c.algorithm != "" {
				header["x-amz-checksum-algorithm"] = c.algorithm
			}
			path := "/box/k?uploadId=" + w.must(query{
				method: "POST", path: "/box/k?uploads",
				header: header,
			}).element("UploadId")
			part := w.must(query{method: "PUT", path: path + "&partNumber=1", body: "x", header: key})
			if got := w.do(query{method: "GET", path: path}); got.status != c.without ||
				strings.Contains(got.body, "<Checksum") {
				t.Errorf("parts without the key: %d %s", got.status, got.body)
			}
			if got := w.do(query{method: "GET", path: path, header: wrong}); got.status != 400 ||
				strings.Contains(got.body, "<Checksum") {
				t.Errorf("parts with another key: %d %s", got.status, got.body)
			}
			if got := w.must(query{method: "GET", path: path, header: key}); !strings.Contains(got.body, "<ChecksumCRC") {
				t.Errorf("parts with the key: %s", got.body)
			}
			complete := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + part.header.Get("ETag") +
				"</ETag></Part></CompleteMultipartUpload>"
			if got := w.do(query{method: "POST", path: path, body: complete, header: wrong}); got.status != 400 {
				t.Errorf("completed with another key: %d %s", got.status, got.body)
			}
			withChecksum := strings.Replace(complete, "</Part>", "<ChecksumCRC32>jNwWgw==</ChecksumCRC32></Part>", 1)
			if got := w.do(query{method: "POST", path: path, body: withChecksum}); got.code() != "InvalidRequest" {
				t.Errorf("completed with a checksum and without the key: %d %s", got.status, got.body)
			}
			if got := w.do(query{method: "POST", path: path, body: complete}); got.status != c.without ||
				strings.Contains(got.body, "<Checksum") {
				t.Errorf("completed without the key: %d %s", got.status, got.body)
			}
		})
	}
}

func TestMultipartUploadWithAClientsKey(t *testing.T) {
	w := newSealedWorld(t)
	key, wrong := customerKey(sseCustomer, randomKey()), customerKey(sseCustomer, randomKey())
	begun := w.must(query{method: "POST", path: "/box/k?uploads", header: key})
	if begun.header.Get(sseCustomer+"algorithm") != "AES256" {
		t.Errorf("created: %v", begun.header)
	}
	upload := begun.element("UploadId")
	parts := []string{strings.Repeat("first...", 5<<17), "second"}
	complete := "<CompleteMultipartUpload>"
	for i, text := range parts {
		path := fmt.Sprintf("/box/k?partNumber=%d&uploadId=%s", i+1, upload)
		for name, header := range map[string]map[string]string{
			"no key": nil, "another key": wrong,
			"the cluster's": {sse: "AES256"},
		} {
			if got := w.do(query{method: "PUT", path: path, body: "x", header: header}); got.status != 400 {
				t.Errorf("part with %s: %d", name, got.status)
			}
		}
		got := w.must(query{method: "PUT", path: path, body: text, header: key})
		if got.header.Get(sseCustomer+"key-MD5") != key[sseCustomer+"key-MD5"] || got.header.Get("ETag") == `"`+md5Hex(text)+
			`"` {
			t.Errorf("part: %v", got.header)
		}
		complete += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, got.header.Get("ETag"))
	}
	w.must(query{
		method: "POST", path: "/box/k?uploadId=" + upload, body: complete + "</CompleteMultipartUpload>",
		header: key,
	})
	all := strings.Join(parts, "")
	if got := w.must(query{method: "GET", path: "/box/k", header: key}); got.body != all {
		t.Errorf("got %d bytes, want %d", len(got.body), len(all))
	}
	if got := w.do(query{method: "GET", path: "/box/k?partNumber=2", header: key}); got.status != 206 ||
		got.body != "second" {
		t.Errorf("part 2: %d %q", got.status, got.body)
	}
	border := len(parts[0])
	if got := w.do(query{
		method: "GET", path: "/box/k",
		header: with(key, map[string]string{"Range": fmt.Sprintf("bytes=%d-%d", border-4,
			border+1)}),
	}); got.body != all[border-4:border+2] {
		t.Errorf("range: %d %q", got.status, got.body)
	}
	if got := w.do(query{method: "GET", path: "/box/k", header: wrong}); got.code() != "AccessDenied" {
		t.Errorf("another key: %d %s", got.status, got.code())
	}
	plain := w.must(query{method: "POST", path: "/box/p?uploads"}).element("UploadId")
	if got := w.do(query{
		method: "PUT", path: "/box/p?partNumber=1&uploadId=" + plain, body: "x",
		header: key,
	}); got.code() != "InvalidRequest" {
		t.Errorf("a key for an upload without: %d %s", got.status, got.code())
	}
	copied := w.do(query{
		method: "PUT", path: "/box/p?partNumber=1&uploadId=" + plain,
		header: with(customerKeyOf(key), map[string]string{"x-amz-copy-source": "/box/k"}),
	})
	if copied.status != 200 || copied.header.Get(sse) != "AES256" {
		t.Errorf("UploadPartCopy: %d %s", copied.status, copied.body)
	}
}

// customerKeyOf turns the headers of a key into those for the source of a copy.
func customerKeyOf(key map[string]string) map[string]string {
	out := map[string]string{}
	for name, value := range key {
		out[sseSource+strings.TrimPrefix(name, sseCustomer)] = value
	}
	return out
}

func TestCopiesBetweenKinds(t *testing.T) {
	w := newSealedWorld(t)
	w.newBucket("elsewhere")
	one, two := customerKey(sseCustomer, randomKey()), customerKey(sseCustomer, randomKey())
	text := strings.Repeat("content!", 20_000)
	w.must(query{method: "PUT", path: "/box/cluster", body: text})
	w.must(query{method: "PUT", path: "/box/client", body: text, header: one})
	for name, c := range map[string]struct {
		source string
		header map[string]string
		read   map[string]string
		status int
		code   string
	}{
		"cluster to cluster":             {"cluster", nil, nil, 200, ""},
		"cluster to client":              {"cluster", two, two, 200, ""},
		"client to cluster":              {"client", customerKeyOf(one), nil, 200, ""},
		"client to another client's key": {"client", with(customerKeyOf(one), two), two, 200, ""},
		"client without the source key":  {"client", two, nil, 400, "InvalidRequest"},
		"client with the wrong key":      {"client", customerKeyOf(two), nil, 403, "AccessDenied"},
		"cluster with a source key":      {"cluster", customerKeyOf(one), nil, 400, "InvalidRequest"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, target := range []string{"/box/copy", "/elsewhere/copy"} {
				got := w.do(query{
					method: "PUT", path: target,
					header: with(c.header, map[string]string{"x-amz-copy-source": "/box/" + c.source}),
				})
				if got.status != c.status || got.code() != c.code {
					t.Fatalf("copy to %s: %d %s", target, got.status, got.body)
				}
				if c.status != 200 {
					continue
				}
				read := w.must(query{method: "GET", path: target, header: c.read})
				if read.body != text || (read.header.Get(sse) == "AES256") != (c.read == nil) {
					t.Errorf("%s: %d bytes, %v", target, len(read.body), read.header)
				}
			}
		})
	}
	onto := with(customerKeyOf(one), two, map[string]string{"x-amz-copy-source": "/box/client"})
	w.must(query{method: "PUT", path: "/box/client", header: onto})
	if got := w.must(query{method: "GET", path: "/box/client", header: two}); got.body != text {
		t.Error("the key of an object cannot be changed by a copy onto itself")
	}
}

func TestMinioClientUsesEncryption(t *testing.T) {
	w := newSealedWorld(t)
	// The client refuses to send its key without TLS, as it should.
	w.http.Close()
	w.http = httptest.NewTLSServer(w.server)
	t.Cleanup(w.http.Close)
	c, err := minio.New(strings.TrimPrefix(w.http.URL, "https://"), &minio.Options{
		Creds: credentials.NewStaticV4(ownerKey, ownerSecret, ""), Secure: true, Transport: w.http.Client().Transport,
		BucketLookup: minio.BucketLookupPath,
	})
	if err != nil {
		t.Fatal(err)
	}
	own, err := encrypt.NewSSEC(randomKey())
	if err != nil {
		t.Fatal(err)
	}
	for name, side := range map[string]encrypt.ServerSide{"own": own, "cluster": encrypt.NewSSE()} {
		data := randomBytes(12 << 20)
		if _, err := c.PutObject(t.Context(), "box", name, bytes.NewReader(data), int64(len(data)),
			minio.PutObjectOptions{ServerSideEncryption: side, PartSize: 5 << 20}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		get := minio.GetObjectOptions{}
		if side == own {
			get.ServerSideEncryption = side
		}
		o, err := c.GetObject(t.Context(), "box", name, get)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(o)
		if err != nil || !bytes.Equal(got, data) {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
	}
}

func TestFormsAskForEncryption(t *testing.T) {
	w := newSealedWorld(t)
	key := customerKey(sseCustomer, randomKey())
	for name, c := range map[string]struct {
		asked, read map[string]string
		status      int
	}{
		"the cluster's key":         {map[string]string{sse: "AES256"}, nil, 204},
		"the client's key":          {key, key, 204},
		"a key without its name":    {map[string]string{sse: "aws:kms"}, nil, 400},
		"half of the client's key":  {map[string]string{sseCustomer + "algorithm": "AES256"}, nil, 400},
		"nothing, which is the key": {nil, nil, 204},
	} {
		t.Run(name, func(t *testing.T) {
			path := "/box/" + strings.ReplaceAll(name, " ", "-")
			form := browserForm{
				fields: []string{"key=" + strings.TrimPrefix(path, "/box/")},
				conds:  `["starts-with", "$key", ""], {"bucket": "box"}`, file: "from a form",
			}
			for field, value := range c.asked {
				form.fields = append(form.fields, field+"="+value)
				form.conds += fmt.Sprintf(`, ["starts-with", "$%s", ""]`, field)
			}
			if got := w.post("box", form); got.status != c.status {
				t.Fatalf("got %d %s", got.status, got.body)
			}
			if c.status != 204 {
				return
			}
			got := w.do(query{method: "GET", path: path, header: c.read})
			if got.status != 200 || got.body != "from a form" || (got.header.Get(sse) == "AES256") != (c.read == nil) {
				t.Errorf("got %d %q %v", got.status, got.body, got.header)
			}
		})
	}
}
