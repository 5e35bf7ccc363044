package sigv4_test

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"grange/internal/netx/sigv4"
)

// version2Verifier lives at the given time, and knows the buckets of s3.amazonaws.com as hosts.
func version2Verifier(now time.Time) *sigv4.Verifier {
	signed := map[string]bool{"acl": true, "versionId": true, "response-content-type": true}
	return sigv4.New(sigv4.Settings{
		Now: func() time.Time { return now },
		Version2: &sigv4.Version2{
			HostBucket: func(host string) string {
				bucket, _, _ := strings.Cut(host, ".s3.amazonaws.com")
				return strings.TrimSuffix(bucket, host)
			},
			Signed: func(parameter string) bool { return signed[parameter] },
		},
	})
}

// TestVersion2Examples are those of the S3 user guide, "Signing and authenticating REST requests (AWS Signature Version
// 2)".
func TestVersion2Examples(t *testing.T) {
	const host = "Host: johnsmith.s3.amazonaws.com\n"
	examples := map[string]struct{ at, head string }{
		"a get": {"19:36:42", "GET /photos/puppy.jpg HTTP/1.1\n" + host +
			"Date: Tue, 27 Mar 2007 19:36:42 +0000\nAuthorization: AWS " + exampleKey + ":bWq2s1WEIj+Ydj0vQ697zp+IXMU="},
		"a put": {"21:15:45", "PUT /photos/puppy.jpg HTTP/1.1\n" + host +
			"Content-Type: image/jpeg\nContent-Length: 94328\nDate: Tue, 27 Mar 2007 21:15:45 +0000\nAuthorization: AWS " +
			exampleKey + ":MyyxeRY7whkBe+bq8fHCL/2kKUg="},
		"a listing": {"19:42:41", "GET /?prefix=photos&max-keys=50&marker=puppy HTTP/1.1\n" + host +
			"Date: Tue, 27 Mar 2007 19:42:41 +0000\nAuthorization: AWS " + exampleKey + ":htDYFYduRNen8P9ZfE/s9SuKy0U="},
		"a sub-resource": {"19:44:46", "GET /?acl HTTP/1.1\n" + host +
			"Date: Tue, 27 Mar 2007 19:44:46 +0000\nAuthorization: AWS " + exampleKey + ":c2WLPFtWHVgbEmeEG93a4cG37dM="},
		"a presigned get": {"19:44:46", "GET /photos/puppy.jpg?AWSAccessKeyId=" + exampleKey +
			"&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D&Expires=1175139620 HTTP/1.1\n" + host},
	}
	for name, e := range examples {
		t.Run(name, func(t *testing.T) {
			now, err := time.Parse("2006-01-02 15:04:05", "2007-03-27 "+e.at)
			if err != nil {
				t.Fatal(err)
			}
			got, err := version2Verifier(now).Verify(t.Context(), parse(t, e.head, ""), secrets)
			if err != nil {
				t.Fatal(err)
			}
			if !got.Version2 || got.Anonymous || got.AccessKeyID != exampleKey || got.Presigned != (name == "a presigned get") {
				t.Errorf("got %+v", got)
			}
			checkRefused(t, second(version2Verifier(now).Verify(t.Context(),
				parse(t, strings.Replace(e.head, "GET", "DELETE", 1)+"\nX-Amz-Acl: x", ""), secrets)), sigv4.SignatureDoesNotMatch)
			checkRefused(t, second(exampleVerifier(0).Verify(t.Context(), parse(t, e.head, ""), secrets)), sigv4.InvalidRequest)
		})
	}
}

func second[T any](_ T, err error) error { return err }

// TestVersion2URLIsGoodForItsRequestOnly changes URLs that another implementation signed.
func TestVersion2URLIsGoodForItsRequestOnly(t *testing.T) {
	now := time.Now()
	presign := func(target string, seconds int64) string {
		r, err := http.NewRequestWithContext(t.Context(), "GET", "http://storage.example"+target, nil)
		if err != nil {
			t.Fatal(err)
		}
		return signer.PreSignV2(*r, exampleKey, exampleSecret, seconds, false).URL.RequestURI()
	}
	plain, version := presign("/box/key", 60), presign("/box/key?response-content-type=a/b&versionId=1", 60)
	// What clients sign as headers they put into the query: botocore.auth.HmacV1QueryAuth, lib/signers/presign.js of
	// aws-sdk-js v2.
	withHeaders := func() string {
		r, err := http.NewRequestWithContext(t.Context(), "PUT", "http://storage.example/box/key", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "image/png")
		r.Header.Set("X-Amz-Meta-Who", "ada")
		return signer.PreSignV2(*r, exampleKey, exampleSecret, 60, false).URL.RequestURI() +
			"&content-type=image%2Fpng&x-amz-meta-who=ada"
	}()
	cases := map[string]struct {
		request string
		after   time.Duration
		code    sigv4.Code
	}{
		"as it is":                           {"GET " + plain, 0, ""},
		"with a parameter that nobody signs": {"GET " + plain + "&prefix=a", 0, ""},
		"after its time":                     {"GET " + plain, 2 * time.Minute, sigv4.AccessDenied},
		"of a week":                          {"GET " + presign("/box/key", 7*24*3600), 0, ""},
		"of a year":                          {"GET " + presign("/box/key", 365*24*3600), 0, sigv4.AccessDenied},
		"for another method":                 {"DELETE " + plain, 0, sigv4.SignatureDoesNotMatch},
		"for another key": {
			"GET " + strings.Replace(plain, "/key", "/kez", 1), 0,
			sigv4.SignatureDoesNotMatch,
		},
		"for another version": {"GET " + plain + "&versionId=1", 0, sigv4.SignatureDoesNotMatch},
		"for its list":        {"GET " + plain + "&acl", 0, sigv4.SignatureDoesNotMatch},
		"with a longer time": {
			"GET " + strings.Replace(plain, "Expires=", "Expires=0", 1), 0,
			sigv4.SignatureDoesNotMatch,
		},
		"with two times":            {"GET " + plain + "&Expires=1", 0, sigv4.InvalidArgument},
		"with another header of S3": {"GET " + plain + "&x-amz-acl=public-read", 0, sigv4.SignatureDoesNotMatch},
		"with a session": {
			"GET " + plain + "&x-amz-security-token=x", 0,
			sigv4.SignatureDoesNotMatch,
		},
		"with signed parameters": {"GET " + version, 0, ""},
		"with one parameter inside another": {
			"GET " + strings.Replace(version, "&versionId=1", "%26versionId=1", 1), 0,
			sigv4.InvalidArgument,
		},
		"with signed headers in the query": {"PUT " + withHeaders, 0, ""},
		"with signed headers that were changed": {
			"PUT " + strings.Replace(withHeaders, "ada", "eve", 1), 0,
			sigv4.SignatureDoesNotMatch,
		},
		"with signed headers that are missing": {
			"PUT " + strings.Replace(withHeaders, "&x-amz-meta-who=ada", "", 1), 0,
			sigv4.SignatureDoesNotMatch,
		},
		"with two lines in one parameter": {
			"PUT " + strings.Replace(withHeaders, "ada", "ada%0Ax-amz-meta-x:y", 1), 0,
			sigv4.InvalidArgument,
		},
		"with parameters of version four beside": {"GET " + plain + "&X-Amz-Signature=x", 0, sigv4.InvalidArgument},
		"without its key":                        {"GET /box/key?Signature=x&Expires=1", 0, sigv4.AccessDenied},
		"of an unknown key": {
			"GET " + strings.Replace(plain, exampleKey, "nobody", 1), 0,
			sigv4.InvalidAccessKeyID,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			_, err := version2Verifier(now.Add(c.after)).Verify(t.Context(),
				parse(t, c.request+" HTTP/1.1\nHost: storage.example", ""), secrets)
			if c.code == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			checkRefused(t, err, c.code)
		})
	}
}

func TestVersion2HeadersAreRefused(t *testing.T) {
	now := time.Date(2007, 3, 27, 19, 36, 42, 0, time.UTC)
	const date = "Date: Tue, 27 Mar 2007 19:36:42 +0000\n"
	for name, c := range map[string]struct {
		headers string
		after   time.Duration
		code    sigv4.Code
	}{
		"after a quarter of an hour": {
			date + "Authorization: AWS " + exampleKey + ":bWq2s1WEIj+Ydj0vQ697zp+IXMU=",
			16 * time.Minute, sigv4.RequestTimeTooSkewed,
		},
		"without a date": {
			"Authorization: AWS " + exampleKey + ":bWq2s1WEIj+Ydj0vQ697zp+IXMU=", 0,
			sigv4.AccessDenied,
		},
		"without a signature":     {date + "Authorization: AWS " + exampleKey, 0, sigv4.InvalidArgument},
		"with an empty signature": {date + "Authorization: AWS " + exampleKey + ":", 0, sigv4.SignatureDoesNotMatch},
		"without a key":           {date + "Authorization: AWS :x", 0, sigv4.InvalidAccessKeyID},
		"with signed chunks": {
			date +
				"X-Amz-Content-Sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD\nAuthorization: AWS " + exampleKey + ":x", 0,
			sigv4.InvalidArgument,
		},
		"with a key of a client's": {
			date + "X-Amz-Server-Side-Encryption-Customer-Key: " + exampleSecret + "\nAuthorization: AWS " + exampleKey + ":x",
			0,
			sigv4.SignatureDoesNotMatch,
		}, // whose error must not show it
	} {
		t.Run(name, func(t *testing.T) {
			r := parse(t, "GET /photos/puppy.jpg HTTP/1.1\nHost: johnsmith.s3.amazonaws.com\n"+c.headers, "")
			checkRefused(t, second(version2Verifier(now.Add(c.after)).Verify(t.Context(), r, secrets)), c.code)
		})
	}
}

func TestVersion2Forms(t *testing.T) {
	policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration": "2030-01-01T00:00:00Z", "conditions": []}`))
	signature := signer.PostPresignSignatureV2(policy, exampleSecret)
	v := version2Verifier(time.Now())
	form := func(pairs ...string) map[string]string {
		fields := map[string]string{"policy": policy, "awsaccesskeyid": exampleKey, "signature": signature}
		for i := 0; i < len(pairs); i += 2 {
			fields[pairs[i]] = pairs[i+1]
		}
		return fields
	}
	got, err := v.VerifyPostPolicy(t.Context(), form(), secrets)
	if err != nil || got.Anonymous || got.AccessKeyID != exampleKey || !got.Version2 {
		t.Errorf("got %+v, %v", got, err)
	}
	checkRefused(t, second(v.VerifyPostPolicy(t.Context(), form("policy", "e30="), secrets)), sigv4.SignatureDoesNotMatch)
	checkRefused(t, second(v.VerifyPostPolicy(t.Context(), form("signature", ""), secrets)), sigv4.InvalidArgument)
	checkRefused(t, second(v.VerifyPostPolicy(t.Context(), form("x-amz-signature", "x"), secrets)), sigv4.InvalidRequest)
	checkRefused(t, second(exampleVerifier(0).VerifyPostPolicy(t.Context(), form(), secrets)), sigv4.InvalidRequest)
}

// TestDatesInTheFormsThatClientsSend: RFC 5322 knows zones in numbers, and "-0000" for one that is not known.
func TestDatesInTheFormsThatClientsSend(t *testing.T) {
	now := time.Now()
	for _, layout := range []string{
		http.TimeFormat, "Mon, 02 Jan 2006 15:04:05 +0000", "Mon, 02 Jan 2006 15:04:05 -0000",
		"20060102T150405Z",
	} {
		r := &http.Request{
			Method: "GET", Host: "storage.example", Header: http.Header{},
			URL: &url.URL{Scheme: "http", Host: "storage.example", Path: "/b/k"},
		}
		r.Header.Set("Date", now.UTC().Format(layout))
		signed := signer.SignV2(*r, exampleKey, exampleSecret, false)
		if _, err := version2Verifier(now).Verify(t.Context(), send(t, signed), secrets); err != nil {
			t.Errorf("%s: %v", layout, err)
		}
	}
}
