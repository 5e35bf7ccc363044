package alert

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"grange/internal/store/notify"
	"grange/internal/store/notify/webhook"
)

const (
	sendTimeout = 20 * time.Second
	answerMax   = 64 << 10 // bytes that are read of a target
	// ntfyMax is the longest text that ntfy shows; it makes a file of a longer one.
	ntfyMax = 4000
)

// client follows no redirect, which would take a secret elsewhere, and keeps no connection: messages are rare.
var client = &http.Client{
	Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: answerMax,
	},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// send returns nil when the target has taken the message. Its error may be shown: it has no secret.
func send(ctx context.Context, t *Target, m message) (err error) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	if m.Type == typeProbe {
		return probe(ctx, t)
	}
	switch t.Channel {
	case Webhook:
		err = sendWebhook(ctx, t, m)
	case Ntfy:
		err = sendNtfy(ctx, t, m)
	case Matrix:
		err = sendMatrix(ctx, t, m)
	case Mail:
		err = sendMail(ctx, t, m)
	default:
		err = fmt.Errorf("this program does not know the channel %q", t.Channel)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err // without the URL
	}
	return err
}

// probe tells whether the server of a target, or the proxy before it, takes a connection.
func probe(ctx context.Context, t *Target) error {
	u, err := url.Parse(t.Server())
	if err != nil {
		return err
	}
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: u})
	if err != nil {
		return err
	}
	conn, err := dial(ctx, cmp.Or(proxy, u))
	if err != nil {
		return err
	}
	return conn.Close()
}

var defaultPorts = map[string]string{"http": "80", "https": "443", "smtp": "587", "smtps": "465", "socks5": "1080"}

func dial(ctx context.Context, u *url.URL) (net.Conn, error) {
	port := cmp.Or(u.Port(), defaultPorts[u.Scheme])
	return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), port))
}

func sendWebhook(ctx context.Context, t *Target, m message) error {
	body, err := json.Marshal(m)
	if err != nil {
		return err
	}
	r, err := webhook.NewRequest(ctx, &notify.Target{URL: t.URL, Secret: t.Secret}, m.ID, body)
	if err != nil {
		return err
	}
	return do(r, nil)
}

// sendNtfy publishes as https://docs.ntfy.sh/publish/ says.
func sendNtfy(ctx context.Context, t *Target, m message) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL, strings.NewReader(shorten(m.Text, ntfyMax)))
	if err != nil {
		return err
	}
	r.Header.Set("X-Title", mime.BEncoding.Encode("UTF-8", m.Title))
	switch {
	case m.Critical:
		r.Header.Set("X-Priority", "high")
	case m.Type == typeOver || m.Type == typeLetter:
		r.Header.Set("X-Priority", "low") // makes no sound
	}
	if t.User != "" {
		r.SetBasicAuth(t.User, t.Secret)
	} else if t.Secret != "" {
		r.Header.Set("Authorization", "Bearer "+t.Secret)
	}
	return do(r, nil)
}

// sendMatrix uses the client-server API. To join accepts an invitation, resolves an alias, and does nothing to a
// member. The id of the message is that of the transaction, so that the homeserver drops a repetition.
func sendMatrix(ctx context.Context, t *Target, m message) error {
	call := func(method, path string, content map[string]any, answer any) error {
		body, err := json.Marshal(content)
		if err != nil {
			return err
		}
		r, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(t.URL, "/")+"/_matrix/client/v3/"+path,
			bytes.NewReader(body))
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+t.Secret)
		r.Header.Set("Content-Type", "application/json")
		return do(r, answer)
	}
	var room struct {
		ID string `json:"room_id"`
	}
	if err := call(http.MethodPost, "join/"+url.PathEscape(t.To), map[string]any{}, &room); err != nil {
		return fmt.Errorf("join the room: %w", err)
	}
	return call(http.MethodPut, "rooms/"+url.PathEscape(room.ID)+"/send/m.room.message/"+m.ID, map[string]any{
		"msgtype": "m.text", "body": m.Title + "\n\n" + m.Text, "m.mentions": struct{}{},
	}, nil)
}

// do sends a request, and reads JSON into answer unless that is nil. Of a refusal it tells the status only, so that
// nobody reads pages of a home's network this way.
func do(r *http.Request, answer any) error {
	r.Header.Set("User-Agent", "Grange")
	resp, err := client.Do(r)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		return fmt.Errorf("the server answers %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	if answer == nil {
		return nil
	}
	return json.NewDecoder(io.LimitReader(resp.Body, answerMax)).Decode(answer)
}
