package s3_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/s3"
	"grange/internal/store/accesslog"
)

func loggingTo(target, more string) string {
	return "<BucketLoggingStatus><LoggingEnabled><TargetBucket>" + target +
		"</TargetBucket><TargetPrefix>logs/</TargetPrefix>" + more + "</LoggingEnabled></BucketLoggingStatus>"
}

// logFields splits a line as S3's manual shows it to be done.
var logFields = regexp.MustCompile(`"[^"]*"|\[[^]]*\]|\S+`)

func TestRequestsAreInTheLogOfTheirBucket(t *testing.T) {
	log := accesslog.New("here", func() {})
	w := newWorld(t, func(o *s3.Options) { o.AccessLog = log })
	w.newBucket("box")
	w.newBucket("vault")
	w.must(query{method: "PUT", path: "/box/before", body: "x"})
	w.must(query{method: "PUT", path: "/box?logging", body: loggingTo("vault", "")})
	w.must(query{method: "PUT", path: "/box/a%20b", body: "four"})
	w.must(query{method: "GET", path: "/box/a%20b", header: map[string]string{
		"Range":      "bytes=0-1",
		"User-Agent": `me "and" you`, "Referer": "http://page",
	}})
	w.do(query{method: "GET", path: "/box/none"})
	w.do(query{method: "GET", path: "/box/a%20b", key: "-"})
	w.must(query{method: "PUT", path: "/vault/copy", header: map[string]string{"x-amz-copy-source": "/box/a%20b"}})
	w.must(query{
		method: "POST", path: "/box?delete", header: map[string]string{"Content-MD5": md5Text(deletion)},
		body: deletion,
	})
	w.must(query{method: "PUT", path: "/vault/other", body: "x"})

	want := []string{
		// operation, key, URI, status, code, sent, size, version
		`REST.PUT.OBJECT a%20b "PUT /box/a%20b HTTP/1.1" 200 - - 4`,
		`REST.GET.OBJECT a%20b "GET /box/a%20b HTTP/1.1" 206 - 2 4`,
		`REST.GET.OBJECT none "GET /box/none HTTP/1.1" 404 NoSuchKey`,
		`REST.GET.OBJECT a%20b "GET /box/a%20b HTTP/1.1" 403 AccessDenied`,
		`REST.COPY.OBJECT_GET a%20b "PUT /vault/copy HTTP/1.1" 200 - - 4`,
		`REST.POST.MULTI_OBJECT_DELETE - "POST /box?delete HTTP/1.1" 200 -`,
		`BATCH.DELETE.OBJECT before - 204 - - -`,
	}
	var lines []string
	for end := time.Now().Add(10 * time.Second); len(lines) < len(want) &&
		time.Now().Before(end); time.Sleep(time.Millisecond) {
		for _, b := range log.Take() { // a line comes after its answer
			lines = append(lines, strings.Split(strings.TrimSpace(string(b.Lines)), "\n")...)
		}
	}
	if len(lines) != len(want) {
		t.Fatalf("got %d lines:\n%s", len(lines), strings.Join(lines, "\n"))
	}
	for i, line := range lines {
		f := logFields.FindAllString(line, -1)
		if len(f) != 27 || f[1] != "box" || f[3] != "127.0.0.1" || f[26] != "here" {
			t.Errorf("%d fields in %s", len(f), line)
			continue
		}
		if got := strings.Join(f[6:13], " "); !strings.HasPrefix(got, want[i]) {
			t.Errorf("got  %s\nwant %s", got, want[i])
		}
		anonymous := f[4] == "-" && f[19] == "-" && f[21] == "-"
		if anonymous != (i == 3) {
			t.Errorf("who asked: %s", line)
		}
	}
	if f := logFields.FindAllString(lines[1], -1); f[15] != `"http://page"` || f[16] != `"me %22and%22 you"` {
		t.Errorf("referer and agent: %s", lines[1])
	}
}

func TestLogsHoldNoURLThatStillWorks(t *testing.T) {
	log := accesslog.New("here", func() {})
	w := newWorld(t, func(o *s3.Options) { o.AccessLog = log })
	w.newBucket("box")
	w.must(query{method: "PUT", path: "/box?logging", body: loggingTo("box", "")})
	u, err := w.minio(ownerKey, ownerSecret).PresignedGetObject(t.Context(), "box", "a", time.Minute, nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, u.String(), http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Referer",
		"http://page/a?Signature=secret&Expires=1&X%2DAmz-Security-Token=secret&x-amz-signature=secret&x-amz-server-side-encryption-customer-key=secret")
	if got := w.send(r); got.code() != "NoSuchKey" {
		t.Fatalf("got %d %s", got.status, got.body)
	}
	var line string
	w.wait("the line", func() bool {
		for _, b := range log.Take() {
			line += string(b.Lines)
		}
		return line != ""
	})
	const referer = `"http://page/a?Signature=REDACTED&Expires=1&X%2DAmz-Security-Token=REDACTED&x-amz-signature=REDACTED&x-amz-server-side-encryption-customer-key=REDACTED"`
	if strings.Contains(line, u.Query().Get("X-Amz-Signature")) || !strings.Contains(line, "X-Amz-Signature=REDACTED") ||
		!strings.Contains(line, referer) {
		t.Errorf("got %s", line)
	}
}

const deletion = "<Delete><Object><Key>before</Key></Object></Delete>"

func TestLogGoesOnlyWhereItsOwnerMayWrite(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"box", "vault"} {
		w.newBucket(name)
	}
	w.addKey("stranger-key", "stranger-secret", catalog.KeyOptions{Account: "stranger", CreateBuckets: true})
	w.must(query{method: "PUT", path: "/strange", key: "stranger-key", secret: "stranger-secret"})
	b, err := w.Store.Bucket(t.Context(), "box")
	if err != nil {
		t.Fatal(err)
	}
	w.addKey("narrow-key", "narrow-secret", catalog.KeyOptions{
		Account: "owner", Narrowed: true,
		Scope: []catalog.Grant{{Bucket: b.ID, Rights: catalog.AllRights}},
	})
	partitioned := "<TargetObjectKeyFormat><PartitionedPrefix><PartitionDateSource>DeliveryTime</PartitionDateSource></PartitionedPrefix></TargetObjectKeyFormat>"
	cases := map[string]struct {
		body, key, secret string
		code              string
	}{
		"its own bucket":                    {body: loggingTo("box", "")},
		"another bucket, with names by day": {body: loggingTo("vault", partitioned)},
		"a bucket that is not there":        {body: loggingTo("nowhere", ""), code: "InvalidTargetBucketForLogging"},
		"a bucket of somebody else":         {body: loggingTo("strange", ""), code: "InvalidTargetBucketForLogging"},
		"a bucket that the key may not fill": {
			body: loggingTo("vault", ""), key: "narrow-key", secret: "narrow-secret",
			code: "InvalidTargetBucketForLogging",
		},
		"no bucket": {
			body: "<BucketLoggingStatus><LoggingEnabled/></BucketLoggingStatus>",
			code: "MalformedXML",
		},
		"names by something else": {body: loggingTo("vault", strings.Replace(partitioned, "DeliveryTime", "Size",
			1)), code: "MalformedXML"},
		"readers by a list": {body: loggingTo("vault",
			"<TargetGrants><Grant><Permission>READ</Permission></Grant></TargetGrants>"), code: "AccessControlListNotSupported"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r := w.do(query{method: "PUT", path: "/box?logging", body: c.body, key: c.key, secret: c.secret})
			if r.code() != c.code {
				t.Fatalf("got %d %s, want %q", r.status, r.body, c.code)
			}
			shown := w.must(query{method: "GET", path: "/box?logging"}).body
			if inner := strings.TrimSuffix(strings.TrimPrefix(c.body, "<BucketLoggingStatus>"),
				"</BucketLoggingStatus>"); c.code == "" && !strings.Contains(shown, inner) {
				t.Errorf("shown is %s", shown)
			}
		})
	}
	w.must(query{method: "PUT", path: "/box?logging", body: "<BucketLoggingStatus/>"})
	if shown := w.must(query{method: "GET", path: "/box?logging"}).body; strings.Contains(shown, "LoggingEnabled") {
		t.Errorf("after its end: %s", shown)
	}
}
