// Package adminclient calls the admin API of a node.
//
// [Client] has a method for each operation that package admin declares. Most are generated into generated.go, and take
// the path parameters, the query parameters and the request body in that order. A method is written by hand where it
// does more, such as fetching all pages or streaming; the generator then leaves it out.
package adminclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/identity/people"
	"grange/internal/netx/exchange"
	"grange/internal/store/access"
)

//go:generate go run ./gen

// ErrUnreachable reports that no node answers at the address.
var ErrUnreachable = errors.New("admin: node is not reachable")

const (
	// maxResponseBytes bounds what the client reads of a response that is not streamed.
	maxResponseBytes = 64 << 20
	// callTimeout bounds a call over the network that is not streamed.
	callTimeout = 2 * time.Minute

	connectTimeout = 30 * time.Second
	idleTimeout    = 90 * time.Second
	// maxIdleConnections lets the concurrent calls of a migration reuse their connections.
	maxIdleConnections = 32
)

// Client calls the admin API of one node. Its methods return *admin.Error for what the node refused, and
// ErrUnreachable when the node did not answer.
type Client struct {
	base  string
	token string
	http  *http.Client
}

// New returns a client of the node whose API is at base, such as http://127.0.0.1:3903.
func New(base, token string) *Client {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true,
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSHandshakeTimeout: connectTimeout, IdleConnTimeout: idleTimeout, MaxIdleConnsPerHost: maxIdleConnections,
	}
	return &Client{base: base, token: token, http: &http.Client{Transport: transport, Timeout: callTimeout}}
}

// As returns a client within the process for a signed-in person. Its requests pass through api like those from the
// network, but without the token: the person's permissions decide, and the audit log names the person.
func As(api http.Handler, who *access.Principal, by people.Actor) *Client {
	transport := &localTransport{api: api, caller: &admin.Caller{Principal: who, Actor: by}}
	return &Client{base: "http://admin.invalid", http: &http.Client{Transport: transport}}
}

// localTransport hands requests to a handler in the same process.
type localTransport struct {
	api    http.Handler
	caller *admin.Caller
}

// RoundTrip implements http.RoundTripper.
func (t *localTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.WithContext(admin.WithCaller(r.Context(), t.caller))
	if r.Body == nil {
		r.Body = http.NoBody
	}
	var answer exchange.Recorder
	t.api.ServeHTTP(&answer, r)
	return answer.Response(r), r.Body.Close()
}

// Base is the address that the client calls.
func (c *Client) Base() string { return c.base }

// Equal reports whether two clients call the same address with the same token.
func (c *Client) Equal(other *Client) bool { return c.base == other.base && c.token == other.token }

// HasPersonalToken reports whether the client sends a person's admin token, and not a node's.
func (c *Client) HasPersonalToken() bool { return strings.HasPrefix(c.token, people.AdminTokenPrefix) }

// call runs an operation with a request body, and decodes the response.
func call[Req, Resp any](
	ctx context.Context, c *Client, op admin.Operation[Req, Resp], in Req, query url.Values, pathValues ...string,
) (out Resp, err error) {
	req, err := newRequest(ctx, c, op, in, query, pathValues...)
	if err != nil {
		return out, err
	}
	client := *c.http
	if op.NoTimeout {
		client.Timeout = 0
	}
	resp, err := c.send(&client, req)
	if err != nil {
		return out, err
	}
	defer func() { _ = resp.Body.Close() }()
	if op.Response == nil || resp.StatusCode == http.StatusNoContent {
		return out, nil
	}
	err = c.decode(resp.Body, &out)
	return out, err
}

// fetch is call for an operation without a request body.
func fetch[Resp any](
	ctx context.Context, c *Client, op admin.Operation[admin.NoBody, Resp], query url.Values, pathValues ...string,
) (Resp, error) {
	return call(ctx, c, op, admin.NoBody{}, query, pathValues...)
}

// fetchAll follows the pages of a list to its end. split returns a page's items and the cursor of the next page.
func fetchAll[Page, Item any](
	ctx context.Context, c *Client, op admin.Operation[admin.NoBody, Page], split func(Page) ([]Item, string),
	filter url.Values, pathValues ...string,
) (all []Item, err error) {
	query := url.Values{"after": {""}}
	maps.Copy(query, filter)
	for {
		page, err := fetch(ctx, c, op, query, pathValues...)
		if err != nil {
			return nil, err
		}
		items, next := split(page)
		all = append(all, items...)
		if next == "" {
			return all, nil
		}
		query.Set("after", next)
	}
}

// errorOf drops the result of a call.
func errorOf[Resp any](_ Resp, err error) error { return err }

// newRequest builds the request of an operation. in is sent as JSON if the operation takes a body.
func newRequest[Req, Resp any](
	ctx context.Context, c *Client, op admin.Operation[Req, Resp], in Req, query url.Values, pathValues ...string,
) (*http.Request, error) {
	uri, err := op.RequestURI(query, pathValues...)
	if err != nil {
		return nil, err
	}
	if op.Request == nil {
		return http.NewRequestWithContext(ctx, op.Method, c.base+uri, nil)
	}
	body, err := json.Marshal(in)
	if err != nil {
		return nil, fmt.Errorf("encode the request: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, op.Method, c.base+uri, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	return req, nil
}

// send authenticates and sends a request. It returns a successful response, which the caller closes, or an error.
func (c *Client) send(client *http.Client, req *http.Request) (*http.Response, error) {
	req.Header.Set("Authorization", "Bearer "+c.token)
	resp, err := client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if resp.StatusCode < 300 {
		return resp, nil
	}
	defer func() { _ = resp.Body.Close() }()
	refusal := &admin.Error{}
	if err := c.decode(resp.Body, refusal); err != nil || refusal.Code == "" {
		return nil, fmt.Errorf("%s answered %s, which is no answer of grange", req.URL.Host, resp.Status)
	}
	if route, ok := strings.CutSuffix(refusal.Message, admin.NoRouteSuffix); ok {
		refusal.Message = "the node runs an older version than this program, and lacks " + route +
			`: see "grange upgrade status"`
	}
	return nil, refusal
}

// stream is send without a timeout, for transfers and jobs of any length.
func (c *Client) stream(req *http.Request) (*http.Response, error) {
	return c.send(&http.Client{Transport: c.http.Transport}, req)
}

func (c *Client) decode(body io.Reader, out any) error {
	raw, err := io.ReadAll(io.LimitReader(body, maxResponseBytes))
	if err != nil {
		return fmt.Errorf("%w: read the answer of %s: %w", ErrUnreachable, c.base, err)
	}
	if err := json.Unmarshal(raw, out); err != nil {
		return fmt.Errorf("read the answer of %s: %w", c.base, err)
	}
	return nil
}
