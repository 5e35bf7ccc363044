// Package webhook tells targets of events, in the words of S3 and by the rules of Standard Webhooks
// (standardwebhooks.com): a POST with the headers webhook-id, which is the same when an event is told again,
// webhook-timestamp, and, for a target with a secret, webhook-signature.
package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/store/notify"
)

// ErrRefused reports that the target answered, and not with a 2xx.
var ErrRefused = errors.New("webhook: refused")

const (
	answerTimeout = 10 * time.Second
	answerMax     = 64 << 10 // read of an answer, so that its connection can be used again
	idleMax       = 64       // connections that are kept
)

// Options say what messages tell of this node.
type Options struct {
	Region string
	HostID string // as in x-amz-id-2
}

// Sender tells targets of events. It may be used concurrently.
type Sender struct {
	region string
	hostID string
	client *http.Client
}

// New makes a Sender. Redirects are not followed: only the address that the operator gave is asked.
func New(o Options) *Sender {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.MaxIdleConns, t.MaxIdleConnsPerHost = idleMax, 8
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Sender{o.Region, o.HostID, &http.Client{Transport: t, Timeout: answerTimeout, CheckRedirect: stay}}
}

// Close gives back the connections that are kept.
func (s *Sender) Close() { s.client.CloseIdleConnections() }

// Tell tells the target of an event. When it returns nil the target has said that it has it.
func (s *Sender) Tell(ctx context.Context, t *notify.Target, box *engine.Outbox, e *engine.Event) error {
	body, err := s.encode(box, e)
	if err != nil {
		return err
	}
	return s.post(ctx, t, fmt.Sprintf("%d-%X", box.Bucket, e.Seq), body)
}

// Test tells the target that it will be told of events of the bucket.
func (s *Sender) Test(ctx context.Context, t *notify.Target, bucket string, o engine.Origin) error {
	body, err := s.encodeTest(bucket, &o)
	if err != nil {
		return err
	}
	return s.post(ctx, t, "test-"+o.Request, body)
}

// NewRequest makes the request that posts JSON to a target, signed if the target has a secret.
func NewRequest(ctx context.Context, t *notify.Target, id string, body []byte) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	now := strconv.FormatInt(time.Now().Unix(), 10)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "Grange")
	r.Header.Set("webhook-id", id)
	r.Header.Set("webhook-timestamp", now)
	if t.Secret != "" {
		key, err := t.Key()
		if err != nil {
			return nil, err
		}
		r.Header.Set("webhook-signature", "v1,"+sign(key, id, now, body))
	}
	return r, nil
}

func (s *Sender) post(ctx context.Context, t *notify.Target, id string, body []byte) error {
	r, err := NewRequest(ctx, t, id, body)
	if err != nil {
		return err
	}
	answer, err := s.client.Do(r)
	if err != nil {
		return err
	}
	_, _ = io.CopyN(io.Discard, answer.Body, answerMax) // what it says beside its status is of no interest
	_ = answer.Body.Close()
	if answer.StatusCode < 200 || answer.StatusCode > 299 {
		return fmt.Errorf("%w: %s", ErrRefused, answer.Status)
	}
	return nil
}

// sign is the signature of Standard Webhooks.
func sign(key []byte, id, at string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	_, _ = fmt.Fprintf(mac, "%s.%s.", id, at) // a hash never fails
	_, _ = mac.Write(body)
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
