package buckets

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"grange/internal/migrate"
	"grange/internal/netx/s3sign"
)

const (
	// stallTimeout is how long a source may be silent in a request.
	stallTimeout = 2 * time.Minute
	dialTimeout  = 30 * time.Second
	// maxRequestAttempts is how often a request is sent that fails or gets a 5xx. The pauses between them double.
	maxRequestAttempts = 4
	firstRetryPause    = 250 * time.Millisecond
	// maxDocumentBytes bounds an answer that is not an object's content.
	maxDocumentBytes = 128 << 20
	maxErrorBytes    = 8 << 10
)

// newHTTPClient returns a client that reaches only the URLs that it is given: it follows no redirect and uses no proxy.
func newHTTPClient(config Config, base migrate.Base) (*http.Client, error) {
	tlsConfig, err := config.TLSConfig(base)
	if err != nil {
		return nil, err
	}
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, TLSClientConfig: tlsConfig,
			TLSHandshakeTimeout: dialTimeout, ResponseHeaderTimeout: stallTimeout, IdleConnTimeout: time.Minute,
			MaxIdleConnsPerHost: maxTransfers + maxParallelBuckets,
			DisableCompression:  true, // an object with Content-Encoding is copied as it is stored
		},
	}, nil
}

// refusalError is an answer of a source with a status of 300 or more.
type refusalError struct {
	status  int
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (e *refusalError) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("the source answered %d %s: %.300s", e.status,
		cmp.Or(e.Code, http.StatusText(e.status)), e.Message), ": ")
}

// statusOf is the status of a refusal, and 0 for other errors.
func statusOf(err error) int {
	if refusal, ok := errors.AsType[*refusalError](err); ok {
		return refusal.status
	}
	return 0
}

// send makes a request that changes nothing, again if it fails. The caller closes the body.
func send(ctx context.Context, client *http.Client, build func() (*http.Request, error)) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		req, err := build()
		if err != nil {
			return nil, err
		}
		resp, err := sendOnce(client, req)
		status := statusOf(err)
		isFinal := status != 0 && status < 500 && status != http.StatusTooManyRequests ||
			status == http.StatusNotImplemented
		if err == nil || isFinal || attempt == maxRequestAttempts {
			return resp, err
		}
		select {
		case <-time.After(firstRetryPause << (attempt - 1)):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func sendOnce(client *http.Client, req *http.Request) (*http.Response, error) {
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	resp.Body = stallGuard{resp.Body}
	if resp.StatusCode < 300 {
		return resp, nil
	}
	defer func() { _ = resp.Body.Close() }()
	refusal := &refusalError{status: resp.StatusCode}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes)) // the status says enough
	if xml.Unmarshal(text, refusal) != nil {
		_ = json.Unmarshal(text, refusal)
	}
	return nil, refusal
}

// stallGuard ends a read of a body after stallTimeout.
type stallGuard struct{ io.ReadCloser }

// Read implements io.Reader.
func (g stallGuard) Read(p []byte) (int, error) {
	timer := time.AfterFunc(stallTimeout, func() { _ = g.Close() })
	n, err := g.ReadCloser.Read(p)
	if !timer.Stop() {
		return n, fmt.Errorf("the source sent nothing for %s", stallTimeout)
	}
	return n, err
}

// readDocument reads and closes the body of a request that returned resp and err.
func readDocument(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxDocumentBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read the source's answer: %w", err)
	}
	if len(text) > maxDocumentBytes {
		return nil, fmt.Errorf("the source's answer is longer than %d MiB", maxDocumentBytes>>20)
	}
	return text, nil
}

// signedClient speaks to an S3 or K2V endpoint with one access key.
type signedClient struct {
	http     *http.Client
	endpoint *url.URL
	signer   s3sign.Signer // copied for each request, since it is not for concurrent use
	// trimsKeys says that the source drops the slashes that a key begins with, as Garage does, unless they are escaped.
	trimsKeys bool
}

// do sends a request for a path that is not escaped yet. The caller closes the body.
func (c *signedClient) do(
	ctx context.Context, method, path string, query url.Values, body []byte,
) (*http.Response, error) {
	escaped := s3sign.Escape(c.endpoint.Path+path, true)
	if bucket, key, _ := strings.Cut(path[1:], "/"); c.trimsKeys && strings.HasPrefix(key, "/") {
		escaped = s3sign.Escape(c.endpoint.Path+"/"+bucket, true) + "/%2F" + s3sign.Escape(key[1:], true)
	}
	canonical := s3sign.Query(query)
	link := strings.TrimSuffix(c.endpoint.Scheme+"://"+c.endpoint.Host+escaped+"?"+canonical, "?")
	return send(ctx, c.http, func() (*http.Request, error) {
		req, err := http.NewRequestWithContext(ctx, method, link, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		signer := c.signer
		sum := s3sign.Hash(body)
		authorization, date := signer.Header(method, c.endpoint.Host, escaped, canonical, sum, time.Now())
		req.Header.Set("Authorization", authorization)
		req.Header.Set("X-Amz-Date", date)
		req.Header.Set("X-Amz-Content-Sha256", sum)
		return req, nil
	})
}

func (c *signedClient) get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	return readDocument(c.do(ctx, http.MethodGet, path, query, nil)) //nolint:bodyclose // readDocument closes it
}

func (c *signedClient) getXML(ctx context.Context, path string, query url.Values, into any) error {
	text, err := c.get(ctx, path, query)
	if err != nil {
		return err
	}
	if err := xml.Unmarshal(text, into); err != nil {
		return fmt.Errorf("the source's answer is not the XML of S3: %w", err)
	}
	return nil
}

func (c *signedClient) head(ctx context.Context, path string, query url.Values) (*http.Response, error) {
	resp, err := c.do(ctx, http.MethodHead, path, query, nil)
	if err != nil {
		return nil, err
	}
	return resp, resp.Body.Close()
}
