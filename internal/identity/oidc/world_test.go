package oidc_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"grange/internal/identity/oidc/oidctest"
	"grange/internal/identity/people"
)

// callback is where the browser returns to the client. Nobody listens there: the tests read the address.
const callback = "http://127.0.0.1:1/callback"

const verifier = "a verifier of at least forty-three characters, as RFC 7636 wants"

// world is the logins, a client, and a browser in which ada may be logged in.
type world struct {
	*oidctest.Provider
	*testing.T
	client  *people.Client
	secret  string
	browser *http.Client
}

func newWorld(t *testing.T, nodes int) *world {
	w := &world{Provider: oidctest.New(t, nodes), T: t}
	w.client, w.secret = w.newClient(people.ClientSettings{}, false)
	w.browser = newBrowser(t)
	return w
}

func (w *world) newClient(s people.ClientSettings, public bool) (*people.Client, string) {
	w.Helper()
	if s.Name == "" {
		s.Name = "Cloud"
	}
	s.RedirectURIs = append(s.RedirectURIs, callback)
	c, secret, err := w.People.CreateClient(w.Context(), oidctest.Operator, s, public)
	w.must(err)
	return c, secret
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// newBrowser follows redirects, but not to clients.
func newBrowser(t *testing.T) *http.Client {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &http.Client{Jar: jar, CheckRedirect: func(r *http.Request, via []*http.Request) error {
		if r.URL.Path == "/callback" || r.URL.Path == "/bye" || len(via) > 9 {
			return http.ErrUseLastResponse
		}
		return nil
	}}
}

// page is where a browser has arrived.
type page struct {
	status int
	at     *url.URL // the page that it shows, or the client to which it would go
	text   string
	header http.Header
}

func (w *world) visit(r *http.Request, err error) page {
	w.Helper()
	w.must(err)
	a, err := w.browser.Do(r)
	w.must(err)
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	w.must(err)
	p := page{a.StatusCode, a.Request.URL, string(text), a.Header}
	if to, err := a.Location(); err == nil {
		p.at = to
	}
	return p
}

func (w *world) get(address string) page {
	w.Helper()
	return w.visit(http.NewRequestWithContext(w.Context(), "GET", address, nil))
}

func (w *world) post(address string, form url.Values) page {
	w.Helper()
	r, err := http.NewRequestWithContext(w.Context(), "POST", address, strings.NewReader(form.Encode()))
	if err == nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	return w.visit(r, err)
}

// request is an authorization request of the client. Pairs change it: an empty value takes a parameter out.
func (w *world) request(pairs ...string) string {
	sum := sha256.Sum256([]byte(verifier))
	q := url.Values{
		"client_id": {w.client.ID}, "redirect_uri": {callback}, "response_type": {"code"}, "scope": {"openid"},
		"state": {"state&1"}, "nonce": {"n"}, "code_challenge_method": {"S256"},
		"code_challenge": {base64.RawURLEncoding.EncodeToString(sum[:])},
	}
	for i := 0; i < len(pairs); i += 2 {
		if q.Set(pairs[i], pairs[i+1]); pairs[i+1] == "" {
			q.Del(pairs[i])
		}
	}
	return w.URL + "/oauth/authorize?" + q.Encode()
}

// logIn logs ada in on the page where the browser is.
func (w *world) logIn(p page) page {
	w.Helper()
	if p.at.Path != "/login" {
		w.Fatalf("the browser is at %s, want the login:\n%s", p.at, p.text)
	}
	return w.post(p.at.String(), url.Values{"name": {oidctest.Name}, "password": {oidctest.Password}})
}

// code is what the client gets. It has checked the state.
func (w *world) code(p page) string {
	w.Helper()
	q := p.at.Query()
	if p.at.Port() != "1" || q.Get("state") != "state&1" || q.Get("iss") != w.URL || q.Get("code") == "" {
		w.Fatalf("the client gets %s (status %d), want a code:\n%s", p.at, p.status, p.text)
	}
	return q.Get("code")
}

// tokens are the answer of the token endpoint.
type tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
	ID      string `json:"id_token"`
	Scope   string `json:"scope"`
	Error   string `json:"error"`
}

// ask sends a request of the client with its secret.
func (w *world) ask(path string, pairs ...string) page {
	w.Helper()
	form := url.Values{"client_id": {w.client.ID}}
	if w.secret != "" {
		form.Set("client_secret", w.secret)
	}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return w.post(w.URL+path, form)
}

func (w *world) askTokens(pairs ...string) (t tokens) {
	w.Helper()
	p := w.ask("/oauth/token", pairs...)
	if err := json.Unmarshal([]byte(p.text), &t); err != nil || (p.status == 200) != (t.Access != "") {
		w.Fatalf("tokens: status %d, %s", p.status, p.text)
	}
	return t
}

func (w *world) redeem(code string) tokens {
	w.Helper()
	return w.askTokens("grant_type", "authorization_code", "code", code, "redirect_uri", callback,
		"code_verifier", verifier)
}

func (w *world) refresh(t tokens) tokens {
	w.Helper()
	return w.askTokens("grant_type", "refresh_token", "refresh_token", t.Refresh)
}

// enter logs ada in to the client, in one go.
func (w *world) enter(pairs ...string) tokens {
	w.Helper()
	p := w.get(w.request(pairs...))
	if p.at.Path == "/login" {
		p = w.logIn(p)
	}
	t := w.redeem(w.code(p))
	if t.Error != "" {
		w.Fatalf("no tokens: %s", t.Error)
	}
	return t
}

// userinfo is the status, and what the client is told.
func (w *world) userinfo(t tokens) (int, map[string]any) {
	w.Helper()
	r, err := http.NewRequestWithContext(w.Context(), "GET", w.URL+"/oauth/userinfo", nil)
	w.must(err)
	r.Header.Set("Authorization", "Bearer "+t.Access)
	p := w.visit(r, nil)
	claims := map[string]any{}
	w.must(json.Unmarshal([]byte(p.text), &claims))
	return p.status, claims
}

// works checks whether the access token and the refresh token of the client hold.
func (w *world) works(what string, t tokens, want bool) {
	w.Helper()
	if status, _ := w.userinfo(t); (status == 200) != want || status != 200 && status != 401 {
		w.Errorf("%s: userinfo answers with %d, want that it works: %v", what, status, want)
	}
	if next := w.refresh(t); (next.Error == "") != want || next.Error != "" && next.Error != "invalid_grant" {
		w.Errorf("%s: refresh answers with %q, want that it works: %v", what, next.Error, want)
	}
}

// verify checks a signature against the published keys, and gives the claims.
func (w *world) verify(token string) (claims map[string]any, header jose.Header) {
	w.Helper()
	var set jose.JSONWebKeySet
	w.must(json.Unmarshal([]byte(w.get(w.URL+"/oauth/keys").text), &set))
	signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.RS256})
	w.must(err)
	header = signed.Signatures[0].Header
	keys := set.Key(header.KeyID)
	if len(keys) != 1 {
		w.Fatalf("%d keys are published as %s", len(keys), header.KeyID)
	}
	raw, err := signed.Verify(keys[0])
	w.must(err)
	d := json.NewDecoder(bytes.NewReader(raw))
	w.must(d.Decode(&claims))
	return claims, header
}
