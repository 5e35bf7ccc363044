package node

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
)

// TestNewBucketsFollowTheSettingsFile: a bucket is made by what the settings say at that time, the one of the
// environment included, and stays so.
func TestNewBucketsFollowTheSettingsFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := start(t, settings(t, dir, "GRANGE_NEW_BUCKETS=open"))
	blocked := func(bucket string) bool {
		t.Helper()
		base, err := url.Parse(r.S3)
		if err != nil {
			t.Fatal(err)
		}
		s := &s3sign.Signer{AccessKey: testKey, SecretKey: testSecret, Region: "grange"}
		link := s.Presign(http.MethodGet, base, "/"+bucket, url.Values{"publicAccessBlock": {""}}, time.Hour, time.Now())
		status, body := r.send(t, http.MethodGet, link, nil, -1)
		if status != http.StatusOK && !strings.Contains(body, "NoSuchPublicAccessBlockConfiguration") {
			t.Fatalf("%s: got %d %s", bucket, status, body)
		}
		return status == http.StatusOK
	}
	make := func(bucket string) {
		t.Helper()
		if status, body := r.do(t, http.MethodPut, "/"+bucket, nil); status != http.StatusOK {
			t.Fatalf("%s: got %d %s", bucket, status, body)
		}
	}
	make("second")
	if blocked("first") || blocked("second") {
		t.Error("a bucket that was to be open is blocked")
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	r = start(t, settings(t, dir))
	count := 0
	eventually(t, "new buckets are closed again", func() string {
		count++
		name := fmt.Sprint("later-", count)
		make(name)
		if !blocked(name) {
			return "it is open"
		}
		return ""
	})
	if blocked("first") {
		t.Error("the bucket that was there changed with the setting")
	}
}
