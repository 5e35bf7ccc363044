package s3

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/netx/s3sign"
)

func clientOf(t *testing.T, h http.HandlerFunc) *Client {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return &Client{
		HTTP: s.Client(), Host: strings.TrimPrefix(s.URL, "http://"),
		Now:    func() time.Time { return time.Date(2031, 5, 6, 7, 8, 9, 0, time.UTC) },
		Signer: &s3sign.Signer{AccessKey: "k", SecretKey: "s", Region: "r"},
	}
}

func TestRequestIsSentOnceAndSignedForTheTimeThatIsTold(t *testing.T) {
	calls := 0
	c := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
		calls++
		body, _ := io.ReadAll(r.Body)
		if r.Header.Get("X-Amz-Date") != "20310506T070809Z" || string(body) != "hello" || r.URL.Path != "/b/a key" ||
			r.Header.Get("If-Match") != "x" {
			t.Errorf("got %s %s %q %v", r.Method, r.URL, body, r.Header)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, "<Error><Code>SlowDown</Code></Error>")
	})
	a, err := c.Do(t.Context(), Request{
		Method: http.MethodPut, Bucket: "b", Key: "a key",
		Header: map[string]string{"If-Match": "x"}, Body: []byte("hello"),
	})
	if err != nil || a.Status != 503 || a.Code != "SlowDown" || a.OK() || calls != 1 {
		t.Errorf("got %v, %v after %d calls", a, err, calls)
	}
}

func TestOnlyARefusalForAClockThatSteppedIsRepeated(t *testing.T) {
	for step, want := range map[time.Duration][]string{
		time.Minute:   {"20310506T070809Z"},
		3 * time.Hour: {"20310506T070809Z", "20310506T100809Z"},
	} {
		var signed []string
		c := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
			signed = append(signed, r.Header.Get("X-Amz-Date"))
			w.Header().Set("Date", time.Date(2031, 5, 6, 7, 8, 9, 0, time.UTC).Add(step).Format(http.TimeFormat))
			w.WriteHeader(http.StatusForbidden)
		})
		a, err := c.Do(t.Context(), Request{Method: http.MethodHead, Bucket: "b", Key: "k"})
		if err != nil || a.Status != http.StatusForbidden || !slices.Equal(signed, want) {
			t.Errorf("after a step of %v: got %v, %v with signatures for %q, want %q", step, a, err, signed, want)
		}
	}
}

func TestErrorInsideASuccessIsAnError(t *testing.T) {
	c := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `<?xml version="1.0"?>`+"\n<Error><Code>InternalError</Code></Error>")
	})
	a, err := c.Do(t.Context(), Request{Method: http.MethodPost, Bucket: "b"})
	if err != nil || a.OK() || a.Code != "InternalError" {
		t.Errorf("got %v, %v", a, err)
	}
}

func TestAnswerThatBreaksOffIsIncomplete(t *testing.T) {
	c := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "10")
		_, _ = io.WriteString(w, "short")
	})
	if _, err := c.Do(t.Context(), Request{Method: http.MethodGet, Bucket: "b"}); !errors.Is(err, ErrIncomplete) {
		t.Errorf("got %v", err)
	}
}

func TestListingIsReadWhole(t *testing.T) {
	a := Answer{
		Status: 200,
		Body: []byte(`<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>a</Key><ETag>"1"</ETag></Contents>` +
			`<Contents><Key>b</Key><ETag>&quot;2&quot;</ETag></Contents></ListBucketResult>`),
	}
	got, err := Listing(a)
	if want := []Entry{{"a", "1"}, {"b", "2"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	for name, body := range map[string]string{
		"one that is cut short": "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
		"something else":        "<html>", "half of one": "<ListBucketResult><Contents>",
	} {
		if _, err := Listing(Answer{Body: []byte(body)}); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

// The tags are those of AWS: "The ETag of an object uploaded in parts is not an MD5 digest of its data".
func TestETags(t *testing.T) {
	if got := ETag([]byte("hello")); got != "5d41402abc4b2a76b9719d911017c592" {
		t.Errorf("got %s", got)
	}
	if got := ETagOfParts([]byte("hello")); got != "62109206880d38a4010a98e11243924a-1" {
		t.Errorf("got %s", got)
	}
	if got := ETagOfParts([]byte("a"), []byte("b")); !strings.HasSuffix(got, "-2") || len(got) != 34 {
		t.Errorf("got %s", got)
	}
}

func TestUploadIDAndParts(t *testing.T) {
	id,
		err := UploadID(Answer{Body: []byte("<InitiateMultipartUploadResult><UploadId>u1</UploadId></InitiateMultipartUploadResult>")})
	if id != "u1" || err != nil {
		t.Errorf("got %q, %v", id, err)
	}
	want := `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"x"</ETag></Part></CompleteMultipartUpload>`
	if got := string(Parts("x")); got != want {
		t.Errorf("got %s", got)
	}
	c := clientOf(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "partNumber=1&uploadId=u%201" {
			t.Errorf("query %q", r.URL.RawQuery)
		}
	})
	_, err = c.Do(t.Context(), Request{
		Method: http.MethodPut, Bucket: "b", Key: "k",
		Query: url.Values{"uploadId": {"u 1"}, "partNumber": {"1"}},
	})
	if err != nil {
		t.Error(err)
	}
}
