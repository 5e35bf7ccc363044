package backend

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"grange/internal/lib/redact"
)

const (
	requestTimeout   = 20 * time.Second
	maxResponseBytes = 8 << 20
	maxMessageRunes  = 300
	maxPages         = 200
	maxZoneRecords   = 20_000
	maxThrottledSent = 3 // how often one request is sent while the answer is 429
)

var errZoneTooLarge = fmt.Errorf("the zone has more than %d records or %d pages", maxZoneRecords, maxPages)

// restAPI sends JSON requests to one account.
type restAPI struct {
	base    string
	client  *http.Client
	limiter *rateLimiter
	// throttlePause is the wait after a 429 without Retry-After.
	throttlePause time.Duration
	authorize     func(r *http.Request, body []byte)
	secrets       []string
}

// restCall is one request.
type restCall struct {
	method, path string
	in, out      any // JSON; nil: no body, or the answer is ignored
	// limiter, if set, applies besides the account's, and is the one that a 429 pauses.
	limiter *rateLimiter
	// refusal, if set, gets the body of a 400.
	refusal any
}

func newRESTAPI(endpoint string, transport http.RoundTripper, windows ...rateWindow) (*restAPI, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("the endpoint must be a URL without a user or a query, such as https://api.example.org/v1")
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name is not loopback
	if u.Scheme != "https" && (u.Scheme != "http" || !ip.IsLoopback()) {
		return nil, errors.New("the endpoint must begin with https://, because the credentials are sent to it")
	}
	client := &http.Client{
		Transport: transport, Timeout: requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &restAPI{
		base: strings.TrimSuffix(endpoint, "/"), client: client, limiter: newRateLimiter(windows...),
		throttlePause: time.Minute,
	}, nil
}

var tokenPattern = regexp.MustCompile(`^[A-Za-z0-9._~+/=-]{8,}$`)

// useToken authorizes requests by the one word in an operator's file.
func (api *restAPI) useToken(scheme, credentials string) error {
	token := strings.TrimSpace(credentials)
	if !tokenPattern.MatchString(token) {
		return errors.New("the credentials file must hold the API token and nothing else")
	}
	api.secrets = []string{token}
	api.authorize = func(r *http.Request, _ []byte) { r.Header.Set("Authorization", scheme+" "+token) }
	return nil
}

func (api *restAPI) get(ctx context.Context, path string, out any) error {
	return api.send(ctx, http.MethodGet, path, nil, out)
}

func (api *restAPI) send(ctx context.Context, method, path string, in, out any) error {
	_, err := api.do(ctx, restCall{method: method, path: path, in: in, out: out})
	return err
}

// do sends a request when the rate limits allow it, and returns the header of a successful answer.
func (api *restAPI) do(ctx context.Context, call restCall) (http.Header, error) {
	for sent := 1; ; sent++ {
		if call.limiter != nil {
			if err := call.limiter.wait(ctx); err != nil {
				return nil, err
			}
		}
		if err := api.limiter.wait(ctx); err != nil {
			return nil, err
		}
		status, header, body, err := api.exchange(ctx, call)
		if err != nil {
			return nil, err
		}
		if status != http.StatusTooManyRequests {
			return header, api.decode(call, status, body)
		}
		pause := api.throttlePause
		if n, err := strconv.ParseUint(header.Get("Retry-After"), 10, 32); err == nil {
			pause = min(seconds(int(n)), 24*time.Hour) + windowMargin
		}
		cmp.Or(call.limiter, api.limiter).pause(pause)
		if sent == maxThrottledSent {
			return nil, &RateLimitError{RetryAt: time.Now().Add(pause)}
		}
	}
}

func (api *restAPI) exchange(ctx context.Context, call restCall) (int, http.Header, []byte, error) {
	var content []byte
	if call.in != nil {
		var err error
		if content, err = json.Marshal(call.in); err != nil {
			return 0, nil, nil, fmt.Errorf("encode the request: %w", err)
		}
	}
	request, err := http.NewRequestWithContext(ctx, call.method, api.base+call.path, bytes.NewReader(content))
	if err != nil {
		return 0, nil, nil, fmt.Errorf("make the request: %w", err)
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("User-Agent", "grange")
	if call.in != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	api.authorize(request, content)
	response, err := api.client.Do(request)
	if err != nil {
		return 0, nil, nil, errors.New(api.printable(err.Error()))
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	if err != nil {
		return 0, nil, nil, fmt.Errorf("read the answer: %w", err)
	}
	if len(body) > maxResponseBytes {
		return 0, nil, nil, fmt.Errorf("the answer is longer than %d MiB", maxResponseBytes>>20)
	}
	return response.StatusCode, response.Header, body, nil
}

func (api *restAPI) decode(call restCall, status int, body []byte) error {
	if status >= http.StatusMultipleChoices {
		message := fmt.Sprintf("HTTP %d %s: %s", status, http.StatusText(status), api.printable(string(body)))
		passing := status == http.StatusRequestTimeout || status == http.StatusConflict || status == http.StatusLocked
		if passing || status >= http.StatusInternalServerError {
			return errors.New(message)
		}
		if status == http.StatusBadRequest && call.refusal != nil {
			_ = json.Unmarshal(body, call.refusal) // the message has the body in any case
		}
		return &RefusedError{Status: status, Message: message}
	}
	if call.out == nil {
		return nil
	}
	if err := json.Unmarshal(body, call.out); err != nil {
		return fmt.Errorf("the answer is not what the API documents: %s", api.printable(string(body)))
	}
	return nil
}

// printable makes one short line without credentials of what a provider said.
func (api *restAPI) printable(text string) string {
	words := strings.FieldsFunc(redact.Values(text, api.secrets), func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r)
	})
	return fmt.Sprintf("%.*s", maxMessageRunes, strings.Join(words, " "))
}

var nextLink = regexp.MustCompile(`<[^>?]*\?([^>]*)>\s*;\s*rel="?next"?`)

// getLinked reads all pages of a list that the Link header chains (RFC 8288). Only the query of a link is used, so the
// credentials never go to another place.
func getLinked[T any](ctx context.Context, api *restAPI, path, query string) ([]T, error) {
	var all []T
	for range maxPages {
		var page []T
		header, err := api.do(ctx, restCall{method: http.MethodGet, path: path + query, out: &page})
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
		if len(all) > maxZoneRecords {
			break
		}
		next := nextLink.FindStringSubmatch(strings.Join(header.Values("Link"), ","))
		if next != nil {
			query = "?" + next[1]
			continue
		}
		if total, err := strconv.Atoi(header.Get("Total-Count")); err == nil && total != len(all) {
			return nil, incompleteList(len(all), total)
		}
		return all, nil
	}
	return nil, errZoneTooLarge
}

// getNumbered reads all pages of a list that are numbered from 1. The function page returns one, and the list's length.
func getNumbered[T any](page func(number int) (items []T, total int, err error)) ([]T, error) {
	var all []T
	for number := 1; number <= maxPages && len(all) <= maxZoneRecords; number++ {
		items, total, err := page(number)
		if err != nil {
			return nil, err
		}
		all = append(all, items...)
		if len(all) == total {
			return all, nil
		}
		if len(items) == 0 || len(all) > total {
			return nil, incompleteList(len(all), total)
		}
	}
	return nil, errZoneTooLarge
}

func incompleteList(listed, total int) error {
	return fmt.Errorf("the provider listed %d entries and counts %d", listed, total)
}
