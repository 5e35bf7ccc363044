package s3_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
)

// browserForm is an upload form: fields "name=value" in their order, and then the file.
type browserForm struct {
	fields   []string
	conds    string // of the policy, as JSON; "-": the form has no policy and no signature
	expires  time.Time
	key      string // access key; "": the owner's
	secret   string
	file     string
	filename string
	noFile   bool
	noBucket bool // the policy does not speak of the bucket
}

// signedFields are the conditions on the signature's own fields.
const signedFields = `["starts-with", "$x-amz-algorithm", ""], ["starts-with", "$x-amz-credential", ""], ["starts-with", "$x-amz-date", ""]`

func (f *browserForm) sign(now time.Time) []string {
	if f.key == "" {
		f.key, f.secret = ownerKey, ownerSecret
	}
	if f.expires.IsZero() {
		f.expires = now.Add(time.Hour)
	}
	conditions := signedFields
	if !f.noBucket {
		conditions += `, ["starts-with", "$bucket", ""]`
	}
	if f.conds != "" {
		conditions += ", " + f.conds
	}
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration": %q, "conditions": [%s]}`,
		f.expires.UTC().Format(time.RFC3339), conditions))
	day := now.UTC().Format("20060102")
	k := []byte("AWS4" + f.secret)
	for _, part := range []string{day, "grange", "s3", "aws4_request", policy} {
		m := hmac.New(sha256.New, k)
		m.Write([]byte(part))
		k = m.Sum(nil)
	}
	return []string{
		"policy=" + policy, "x-amz-algorithm=AWS4-HMAC-SHA256", "x-amz-credential=" + f.key + "/" + day +
			"/grange/s3/aws4_request",
		"x-amz-date=" + now.UTC().Format("20060102T150405Z"), "x-amz-signature=" + hex.EncodeToString(k),
	}
}

// post sends the form as a browser does, without credentials beside it.
func (w *world) post(bucket string, f browserForm) reply {
	w.t.Helper()
	return w.postAs(query{key: "-"}, bucket, f)
}

// postAs sends the form in a request that has the credentials of q.
func (w *world) postAs(q query, bucket string, f browserForm) reply {
	w.t.Helper()
	fields := f.fields
	if f.conds != "-" {
		fields = append(f.sign(time.Now()), fields...)
	}
	var body bytes.Buffer
	m := multipart.NewWriter(&body)
	for _, field := range fields {
		name, value, _ := strings.Cut(field, "=")
		_ = m.WriteField(name, value)
	}
	if !f.noFile {
		name := f.filename
		if name == "" {
			name = "holiday.txt"
		}
		part, _ := m.CreateFormFile("file", name)
		_, _ = part.Write([]byte(f.file))
		_ = m.WriteField("submit", "after the file")
	}
	_ = m.Close()
	q.method, q.path, q.body, q.header = "POST", "/"+bucket, body.String(),
		map[string]string{"Content-Type": m.FormDataContentType()}
	return w.do(q)
}

func TestABrowserUploadsByAForm(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	const anyKey = `["starts-with", "$key", ""], {"bucket": "box"}`
	big := strings.Repeat("0123456789abcdef", 20_000)
	cases := map[string]struct {
		form browserForm
		want expect
		path string // of the object that is there then
		head map[string]string
	}{
		"a small file": {
			browserForm{fields: []string{"key=a"}, conds: anyKey, file: "hello"},
			expect{status: 204},
			"/box/a",
			nil,
		},
		"a file in blocks, under its own name": {
			browserForm{
				fields: []string{"key=user/${filename}"}, conds: `["starts-with", "$key", "user/"]`, file: big,
				filename: "x.bin",
			}, expect{status: 204}, "/box/user/x.bin", nil,
		},
		"with what an object can have": {
			browserForm{
				fields: []string{
					"key=b", "Content-Type=text/plain", "x-amz-meta-colour=red", "Cache-Control=no-cache", "success_action_status=201",
					"tagging=<Tagging><TagSet><Tag><Key>a</Key><Value>1</Value></Tag></TagSet></Tagging>",
				},
				conds: anyKey +
					`, ["starts-with", "$Content-Type", "text/"], {"x-amz-meta-colour": "red"}, ["starts-with", "$cache-control", ""], {"success_action_status": "201"}, ["starts-with", "$tagging", ""]`,
				file: "hello",
			},
			expect{status: 201, fields: map[string]string{"Bucket": "box", "Key": "b"}},
			"/box/b",
			map[string]string{
				"Content-Type": "text/plain", "x-amz-meta-colour": "red", "Cache-Control": "no-cache",
				"x-amz-tagging-count": "1",
			},
		},
		"of an allowed size": {browserForm{
			fields: []string{"key=c"}, conds: anyKey + `, ["content-length-range", 5, 5]`,
			file: "hello",
		}, expect{status: 204}, "/box/c", nil},
		"an empty file": {browserForm{fields: []string{"key=d"}, conds: anyKey}, expect{status: 204}, "/box/d", nil},
		"with its checksum": {
			browserForm{fields: []string{"key=e", "x-amz-checksum-crc32=NhCmhg=="}, conds: anyKey +
				`, ["starts-with", "$x-amz-checksum-crc32", ""]`, file: "hello"}, expect{status: 204}, "/box/e", nil,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r := w.post("box", c.form)
			c.want.check(t, r)
			if r.header.Get("ETag") == "" || !strings.HasSuffix(r.header.Get("Location"), c.path) {
				t.Errorf("headers: got %v", r.header)
			}
			got := w.getObject(c.path)
			if got.status != 200 || got.body != c.form.file {
				t.Errorf("the object: status %d, %d bytes", got.status, len(got.body))
			}
			for name, value := range c.head {
				if got.header.Get(name) != value {
					t.Errorf("%s: got %q, want %q", name, got.header.Get(name), value)
				}
			}
		})
	}
	r := w.post("box", browserForm{
		fields: []string{"key=f", "success_action_redirect=https://app.example.org/done?x=1"},
		conds:  anyKey + `, ["starts-with", "$success_action_redirect", ""]`, file: "hello",
	})
	if at := r.header.Get("Location"); r.status != 303 || at != "https://app.example.org/done?x=1&bucket=box&key=f&etag="+
		url.QueryEscape(etag("hello")) {
		t.Errorf("a redirection: got %d to %q", r.status, at)
	}
}

func TestFormsThatAreRefusedStoreNothing(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	w.addKey("AKSTRANGER", "stranger-secret-1234", catalog.KeyOptions{Account: "stranger"})
	const anyKey = `["starts-with", "$key", ""]`
	one := []string{"key=k"}
	cases := map[string]struct {
		form browserForm
		want expect
	}{
		"no file": {
			browserForm{fields: one, conds: anyKey, noFile: true},
			expect{status: 400, code: "InvalidArgument"},
		},
		"no key": {browserForm{conds: anyKey, file: "x"}, expect{status: 400, code: "InvalidArgument"}},
		"an empty key": {
			browserForm{fields: []string{"key="}, conds: anyKey, file: "x"},
			expect{status: 400, code: "UserKeyMustBeSpecified"},
		},
		"a key that is too long": {browserForm{
			fields: []string{"key=" + strings.Repeat("k", 1025)}, conds: anyKey,
			file: "x",
		}, expect{status: 400, code: "KeyTooLongError"}},
		"a key twice": {
			browserForm{fields: []string{"key=k", "key=l"}, conds: anyKey, file: "x"},
			expect{status: 400, code: "MalformedPOSTRequest"},
		},
		"no signature": {
			browserForm{fields: one, conds: "-", file: "x"},
			expect{status: 403, code: "AccessDenied"},
		},
		"a stranger's": {browserForm{
			fields: one, conds: anyKey, key: "AKSTRANGER",
			secret: "stranger-secret-1234", file: "x",
		}, expect{status: 403, code: "AccessDenied"}},
		"another secret": {
			browserForm{fields: one, conds: anyKey, key: ownerKey, secret: "wrong", file: "x"},
			expect{status: 403, code: "SignatureDoesNotMatch"},
		},
		"another prefix": {
			browserForm{fields: one, conds: `["starts-with", "$key", "user/"]`, file: "x"},
			expect{status: 403, code: "AccessDenied"},
		},
		"another bucket": {
			browserForm{fields: one, conds: anyKey + `, {"bucket": "crate"}`, file: "x"},
			expect{status: 403, code: "AccessDenied"},
		},
		"a policy for any bucket": {
			browserForm{fields: one, conds: anyKey, noBucket: true, file: "x"},
			expect{status: 403, code: "AccessDenied"},
		},
		"a field nobody spoke of": {
			browserForm{fields: []string{"key=k", "x-amz-meta-a=b"}, conds: anyKey, file: "x"},
			expect{status: 403, code: "AccessDenied"},
		},
		"too late": {browserForm{
			fields: one, conds: anyKey, expires: time.Now().Add(-time.Minute),
			file: "x",
		}, expect{status: 403, code: "AccessDenied"}},
		"a policy that is none": {
			browserForm{fields: one, conds: anyKey + `, 7`, file: "x"},
			expect{status: 400, code: "InvalidPolicyDocument"},
		},
		"too small": {browserForm{
			fields: one, conds: anyKey + `, ["content-length-range", 6, 9]`,
			file: "hello",
		}, expect{status: 400, code: "EntityTooSmall"}},
		"too large": {browserForm{
			fields: one, conds: anyKey + `, ["content-length-range", 1, 4]`,
			file: "hello",
		}, expect{status: 400, code: "EntityTooLarge"}},
		"much too large": {browserForm{
			fields: one, conds: anyKey + `, ["content-length-range", 1, 100000]`,
			file: strings.Repeat("x", 200_000),
		}, expect{status: 400, code: "EntityTooLarge"}},
		"too much before the file": {browserForm{
			fields: []string{"key=k", "x-ignore-a=" + strings.Repeat("a", 21<<10)},
			conds:  anyKey, file: "x",
		}, expect{status: 400, code: "MaxPostPreDataLengthExceeded"}},
		"another checksum": {browserForm{fields: []string{"key=k", "x-amz-checksum-crc32=AAAAAA=="}, conds: anyKey +
			`, ["starts-with", "$x-amz-checksum-crc32", ""]`, file: "x"}, expect{status: 400, code: "BadDigest"}},
		"tags that are none": {browserForm{fields: []string{"key=k", "tagging=<Tag"}, conds: anyKey +
			`, ["starts-with", "$tagging", ""]`, file: "x"}, expect{status: 400, code: "MalformedXML"}},
		"an old kind of signature": {browserForm{
			fields: []string{"key=k", "AWSAccessKeyId=a", "signature=b"}, conds: "-",
			file: "x",
		}, expect{status: 400, code: "InvalidArgument"}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			c.want.check(t, w.post("box", c.form))
			if r := w.getObject("/box/?list-type=2"); strings.Contains(r.body, "<Key>") {
				t.Errorf("something was stored: %s", r.body)
			}
		})
	}
	for name, kind := range map[string]string{
		"no form": "text/plain", "no boundary": "multipart/form-data",
		"another kind of multipart": "multipart/mixed; boundary=a",
	} {
		t.Run(name, func(t *testing.T) {
			expect{status: 412, code: "PreconditionFailed"}.check(t,
				w.do(query{method: "POST", path: "/box", key: "-", body: "x", header: map[string]string{"Content-Type": kind}}))
		})
	}
	t.Run("a form that breaks off", func(t *testing.T) {
		body := "--b\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nk"
		expect{status: 400, code: "MalformedPOSTRequest"}.check(t,
			w.do(query{
				method: "POST", path: "/box", key: "-", body: body,
				header: map[string]string{"Content-Type": "multipart/form-data; boundary=b"},
			}))
	})
	t.Run("a bucket that is not there", func(t *testing.T) {
		expect{status: 404, code: "NoSuchBucket"}.check(t,
			w.post("nothing", browserForm{fields: one, conds: anyKey, file: "x"}))
	})
}

// The signature of a request does not cover the form in its body when the client leaves that unsigned.
func TestAFormIsAllowedByItsOwnSignatureOnly(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	w.addKey("AKSTRANGER", "stranger-secret-1234", catalog.KeyOptions{Account: "stranger"})
	const anyKey = `["starts-with", "$key", ""]`
	cases := map[string]browserForm{
		"no signature": {fields: []string{"key=k"}, conds: "-", file: "x"},
		"a signature of somebody else": {
			fields: []string{"key=k"}, conds: anyKey, key: "AKSTRANGER",
			secret: "stranger-secret-1234", file: "x",
		},
	}
	for name, form := range cases {
		t.Run(name, func(t *testing.T) {
			expect{status: 403, code: "AccessDenied"}.check(t, w.postAs(query{}, "box", form))
		})
	}
}

// The headers of the request are not covered by the form's signature.
func TestHeadersBesideAFormDoNotCount(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	var body bytes.Buffer
	m := multipart.NewWriter(&body)
	f := browserForm{conds: `["starts-with", "$key", ""]`}
	for _, field := range append(f.sign(time.Now()), "key=k") {
		name, value, _ := strings.Cut(field, "=")
		_ = m.WriteField(name, value)
	}
	part, _ := m.CreateFormFile("file", "f")
	_, _ = part.Write([]byte("hello"))
	_ = m.Close()
	r := w.do(query{method: http.MethodPost, path: "/box", key: "-", body: body.String(), header: map[string]string{
		"Content-Type": m.FormDataContentType(), "x-amz-meta-smuggled": "yes", "Cache-Control": "no-store",
		"x-amz-tagging": "a=b",
	}})
	expect{status: 204}.check(t, r)
	got := w.getObject("/box/k")
	for _, name := range []string{"x-amz-meta-smuggled", "Cache-Control", "x-amz-tagging-count"} {
		if v := got.header.Get(name); v != "" {
			t.Errorf("%s: got %q", name, v)
		}
	}
	if kind := got.header.Get("Content-Type"); strings.HasPrefix(kind, "multipart/") {
		t.Errorf("the object has the type of the form: %q", kind)
	}
}
