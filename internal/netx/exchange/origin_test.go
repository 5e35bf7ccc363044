package exchange

import (
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"grange/internal/netx/sigv4"
	"grange/internal/store/access"
)

func TestWhatPoliciesAskOfAPresignedRequest(t *testing.T) {
	now := time.Now()
	r := httptest.NewRequestWithContext(t.Context(), "GET", "/box/key?X-Amz-Signature=abc&x=1", nil)
	r.RemoteAddr = "192.0.2.1:999"
	o := &Origin{
		Request: r, Who: access.Anonymous, Signed: &sigv4.Result{Presigned: true, Date: now.Add(-time.Second)},
		Region: "here", Now: now,
	}
	for key, want := range map[string][]string{
		"aws:sourceip": {"192.0.2.1"}, "aws:securetransport": {"false"}, "aws:requestedregion": {"here"},
		"s3:authtype": {"REST-QUERY-STRING"}, "s3:signatureage": {"1000"}, "aws:referer": nil, "s3:prefix": nil,
	} {
		if got := o.Values(key); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", key, got, want)
		}
	}
	if got := o.Record().URI; got != "/box/key?X-Amz-Signature=REDACTED&x=1" {
		t.Errorf("the log shows %s", got)
	}
}
