package webhook

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store/notify"
)

// TestSignatureIsThatOfStandardWebhooks compares with the example of the specification.
func TestSignatureIsThatOfStandardWebhooks(t *testing.T) {
	target := notify.Target{Secret: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}
	key, err := target.Key()
	if err != nil {
		t.Fatal(err)
	}
	got := sign(key, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	if want := "g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTargetIsToldInTheWordsOfS3(t *testing.T) {
	type request struct {
		header http.Header
		body   map[string]any
	}
	got := make(chan request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		raw, _ := io.ReadAll(r.Body)
		var body map[string]any
		if err := json.Unmarshal(raw, &body); err != nil {
			t.Errorf("%s: %v", raw, err)
		}
		got <- request{r.Header, body}
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()
	s := New(Options{Region: "here", HostID: "host"})
	defer s.Close()
	target := &notify.Target{Name: "t", URL: server.URL, Secret: notify.NewSecret(make([]byte, 32))}
	box := &engine.Outbox{Bucket: 7, Target: "t", BucketName: "photos", Owner: id.Account{1}}
	version := id.NewVersion(255, [8]byte{1})
	err := s.Tell(t.Context(), target, box, &engine.Event{
		Seq: 255, Name: object.EventPut, Rule: "all", Key: "a b/ü+.jpg", VersionID: &version, Size: 3, ETag: "tag",
		Origin: engine.Origin{Time: time.UnixMilli(1500).UTC(), Principal: "key", Address: "10.0.0.1", Request: "ID"},
	})
	if err != nil {
		t.Fatal(err)
	}
	r := <-got
	want := map[string]any{"Records": []any{map[string]any{
		"eventVersion": "2.1", "eventSource": "aws:s3", "awsRegion": "here", "eventTime": "1970-01-01T00:00:01.500Z",
		"eventName": "ObjectCreated:Put", "userIdentity": map[string]any{"principalId": "key"},
		"requestParameters": map[string]any{"sourceIPAddress": "10.0.0.1"},
		"responseElements":  map[string]any{"x-amz-request-id": "ID", "x-amz-id-2": "host"},
		"s3": map[string]any{
			"s3SchemaVersion": "1.0", "configurationId": "all",
			"bucket": map[string]any{
				"name": "photos", "ownerIdentity": map[string]any{"principalId": box.Owner.String()}, "arn": "arn:aws:s3:::photos",
			},
			"object": map[string]any{
				"key": "a+b/%C3%BC%2B.jpg", "size": 3.0, "eTag": "tag", "versionId": version.String(),
				"sequencer": "00000000000000FF",
			},
		},
	}}}
	if diff := cmp.Diff(want, r.body); diff != "" {
		t.Errorf("message (-want +got):\n%s", diff)
	}
	if r.header.Get("webhook-id") != "7-FF" || r.header.Get("webhook-signature") == "" ||
		r.header.Get("webhook-timestamp") == "" {
		t.Errorf("headers: %v", r.header)
	}
}

// TestRedirectIsNotFollowed: a target must not be able to send a node to an address that no operator gave.
func TestRedirectIsNotFollowed(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			t.Errorf("asked for %s", r.URL.Path)
			return
		}
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	}))
	defer server.Close()
	s := New(Options{})
	defer s.Close()
	if err := s.Test(t.Context(), &notify.Target{URL: server.URL}, "b", engine.Origin{}); !errors.Is(err, ErrRefused) {
		t.Errorf("got %v, want %v", err, ErrRefused)
	}
}
