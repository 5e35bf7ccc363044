package s3_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"grange/internal/s3"
)

// presignV2 signs a URL as boto3 and "aws s3 presign" do for us-east-1. header is what the signer knows of the request,
// in the query then.
func (w *world) presignV2(method, path, host string, header map[string]string) string {
	w.t.Helper()
	r, err := http.NewRequestWithContext(w.t.Context(), method, w.http.URL+path, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	r.Host = host
	for name, value := range header {
		r.Header.Set(name, value)
	}
	virtual := host != ""
	if virtual {
		r.URL.Host = host
	}
	u := signer.PreSignV2(*r, ownerKey, ownerSecret, 60, virtual).URL
	for name, value := range header {
		u.RawQuery += "&" + strings.ToLower(name) + "=" + strings.ReplaceAll(value, "/", "%2F")
	}
	return u.RequestURI()
}

func TestRequestsSignedByVersion2(t *testing.T) {
	w := newWorld(t)
	w.newBucket("box")
	w.putObject("/box/key", "content")
	plain := func(method, path, host, body string) reply {
		return w.do(query{method: method, path: path, host: host, body: body, key: "-"})
	}
	t.Run("a presigned read", func(t *testing.T) {
		expect{status: 200, body: "content"}.check(t, plain("GET", w.presignV2("GET", "/box/key", "", nil), "", ""))
	})
	t.Run("a presigned read of a bucket that is a host", func(t *testing.T) {
		host := "box." + rootDomain
		expect{status: 200, body: "content"}.check(t, plain("GET", w.presignV2("GET", "/key", host, nil), host, ""))
	})
	t.Run("a header of the answer", func(t *testing.T) {
		u := w.presignV2("GET", "/box/key?response-content-type=text/x", "", nil)
		expect{status: 200, header: map[string]string{"Content-Type": "text/x"}}.check(t, plain("GET", u, "", ""))
		expect{status: 403, code: "SignatureDoesNotMatch"}.check(t, plain("GET", strings.Replace(u, "text", "evil", 1), "",
			""))
		u = w.presignV2("GET", "/box/key", "", nil)
		expect{status: 403, code: "SignatureDoesNotMatch"}.check(t, plain("GET", u+"&Response-content-type=text/html", "",
			""))
	})
	t.Run("a presigned write has what it was signed with", func(t *testing.T) {
		u := w.presignV2("PUT", "/box/put", "", map[string]string{"Content-Type": "image/png", "X-Amz-Meta-Who": "ada"})
		expect{status: 200}.check(t, plain("PUT", u, "", "by URL"))
		expect{status: 200, body: "by URL", header: map[string]string{
			"Content-Type":   "image/png",
			"X-Amz-Meta-Who": "ada",
		}}.check(t, w.getObject("/box/put"))
	})
	t.Run("a URL of an object is none of its settings", func(t *testing.T) {
		w.must(query{
			method: "PUT", path: "/box?versioning",
			body: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
		})
		for _, more := range []string{
			"acl", "tagging", "retention", "legal-hold", "attributes", "versionId=null",
			"uploadId=x",
		} {
			expect{status: 403, code: "SignatureDoesNotMatch"}.check(t, plain("GET", w.presignV2("GET", "/box/key", "", nil)+"&"+
				more, "", ""))
		}
	})
	t.Run("a request signed in its header", func(t *testing.T) {
		r, err := http.NewRequestWithContext(t.Context(), "PUT", w.http.URL+"/box/header", strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Amz-Acl", "private")
		expect{status: 200}.check(t, w.send(signer.SignV2(*r, ownerKey, ownerSecret, false)))
		r.Header.Set("X-Amz-Acl", "bucket-owner-read")
		expect{status: 403, code: "SignatureDoesNotMatch"}.check(t, w.send(r))
	})
	t.Run("a form", func(t *testing.T) {
		policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
			`{"expiration": %q, "conditions": [{"bucket": "box"}, {"key": "form"}]}`,
			time.Now().Add(time.Minute).UTC().Format(time.RFC3339)))
		fields := []string{"key=form", "AWSAccessKeyId=" + ownerKey, "policy=" + policy, "signature=" +
			signer.PostPresignSignatureV2(policy, ownerSecret)}
		expect{status: 204}.check(t, w.post("box", browserForm{fields: fields, conds: "-", file: "x"}))
		fields[0] = "key=other"
		expect{status: 403, code: "AccessDenied"}.check(t, w.post("box", browserForm{fields: fields, conds: "-", file: "x"}))
	})
	t.Run("policies know it by its name, and its age by nothing", func(t *testing.T) {
		deny := func(condition string) {
			w.must(query{
				method: "PUT", path: "/box?policy",
				body: `{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetObject",` +
					`"Resource":"arn:aws:s3:::box/*","Condition":` + condition + `}}`,
			})
		}
		for _, condition := range []string{
			`{"StringEquals":{"s3:signatureversion":"AWS"}}`,
			`{"NumericGreaterThan":{"s3:signatureAge":"600000"}}`,
		} {
			deny(condition)
			expect{status: 403, code: "AccessDenied"}.check(t, plain("GET", w.presignV2("GET", "/box/key", "", nil), "", ""))
			expect{status: 200}.check(t, w.getObject("/box/key"))
		}
	})
}

func TestVersion2CanBeTurnedOff(t *testing.T) {
	w := newWorld(t, func(o *s3.Options) { o.SignatureV2 = false })
	w.newBucket("box")
	expect{status: 400, code: "InvalidRequest"}.check(t,
		w.do(query{method: "GET", path: w.presignV2("GET", "/box/key", "", nil), key: "-"}))
}
