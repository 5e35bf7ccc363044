package oidc_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/identity/oidc"
	"grange/internal/identity/oidc/oidctest"
	"grange/internal/identity/people"
)

// Whoever leaves is gone everywhere at once, whatever her programs have.
func TestNothingHoldsForWhoIsGone(t *testing.T) {
	cases := map[string]func(*world) error{
		"suspended": func(w *world) error {
			_, err := w.People.SetState(w.Context(), oidctest.Operator, w.Ada.ID, people.Suspended)
			return err
		},
		"suspended and back": func(w *world) error {
			_, err := w.People.SetState(w.Context(), oidctest.Operator, w.Ada.ID, people.Suspended)
			w.must(err)
			_, err = w.People.SetState(w.Context(), oidctest.Operator, w.Ada.ID, people.Active)
			return err
		},
		"logged out everywhere": func(w *world) error {
			return w.People.EndSessions(w.Context(), oidctest.Operator, w.Ada.ID)
		},
	}
	for name, leave := range cases {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3)
			in, offline := w.enter(), w.enter("scope", "openid offline_access")
			code := w.code(w.get(w.request()))
			w.must(leave(w))
			w.works("tokens", in, false)
			w.works("offline access", offline, false)
			if got := w.redeem(code); got.Error != "invalid_grant" {
				t.Errorf("a code from before: %q", got.Error)
			}
			if p := w.get(w.request()); p.at.Path != "/login" {
				t.Errorf("the browser is at %s, want the login", p.at)
			}
		})
	}
}

func TestNothingHoldsForAClientThatWasDeleted(t *testing.T) {
	w := newWorld(t, 3)
	in := w.enter()
	w.must(w.People.DeleteClient(t.Context(), oidctest.Operator, w.client.ID))
	if status, _ := w.userinfo(in); status != 401 {
		t.Errorf("userinfo: status %d, want 401", status)
	}
	if got := w.refresh(in); got.Error != "invalid_client" {
		t.Errorf("refresh: %q, want invalid_client", got.Error)
	}
	if p := w.get(w.request()); p.status != 400 {
		t.Errorf("login: status %d at %s, want 400", p.status, p.at)
	}
}

func TestTokensEnd(t *testing.T) {
	w := newWorld(t, 1)
	in := w.enter()
	w.Pass(time.Hour)
	if status, _ := w.userinfo(in); status != 401 {
		t.Errorf("access token of an hour ago: status %d, want 401", status)
	}
	in = w.refresh(in)
	w.works("after the refresh", in, true)
	offline := w.enter("scope", "openid offline_access")
	w.Pass(31 * 24 * time.Hour) // the session has ended
	if got := w.refresh(w.enter()); got.Error != "" {
		t.Errorf("a new login: %q", got.Error)
	}
	offline = w.refresh(offline)
	w.works("offline access after a month", offline, true)
}

func TestLogoutEndsTokens(t *testing.T) {
	w := newWorld(t, 3)
	s := people.ClientSettings{PostLogoutRedirectURIs: []string{"http://127.0.0.1:1/bye?x=1"}}
	w.client, w.secret = w.newClient(s, false)
	in, offline := w.enter(), w.enter("scope", "openid offline_access")
	q := url.Values{"id_token_hint": {in.ID}, "post_logout_redirect_uri": s.PostLogoutRedirectURIs, "state": {"s"}}
	p := w.get(w.URL + "/oauth/logout?" + q.Encode())
	if p.at.String() != "http://127.0.0.1:1/bye?x=1&state=s" {
		t.Errorf("after the logout the browser is at %s:\n%s", p.at, p.text)
	}
	w.works("tokens", in, false)
	w.works("offline access", offline, true)
	if p := w.get(w.request()); p.at.Path != "/login" {
		t.Errorf("the browser is at %s, want the login", p.at)
	}
}

// unsigned is a token that says that it needs no signature.
func unsigned(token string) string {
	_, rest, _ := strings.Cut(token, ".")
	claims, _, _ := strings.Cut(rest, ".")
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + claims + "."
}

// A link on another site may not log people out.
func TestLogoutIsAskedFor(t *testing.T) {
	w := newWorld(t, 1)
	in := w.enter()
	w.browser = newBrowser(t)
	later := w.enter()
	for name, q := range map[string]url.Values{
		"nothing": {}, "a foreign address": {"post_logout_redirect_uri": {"http://127.0.0.1:1/bye"}},
		"token of another session": {"id_token_hint": {in.ID}}, "client only": {"client_id": {w.client.ID}},
		"token that is none":               {"id_token_hint": {"abc"}},
		"token without a signature":        {"id_token_hint": {unsigned(later.ID)}},
		"token of another client":          {"id_token_hint": {later.ID}, "client_id": {strings.Repeat("a", 26)}},
		"foreign address beside the token": {"id_token_hint": {later.ID}, "post_logout_redirect_uri": {callback}},
	} {
		p := w.post(w.URL+"/oauth/logout", q)
		if p.status != 200 || !strings.Contains(p.text, "Log out?") {
			t.Errorf("%s: status %d at %s", name, p.status, p.at)
		}
	}
	status, _ := w.userinfo(later)
	_, question, _ := strings.Cut(w.get(w.URL+"/oauth/logout").text, `name="question" value="`)
	question, _, _ = strings.Cut(question, `"`)
	p := w.post(w.URL+"/oauth/logout/confirm", url.Values{"question": {question}})
	if status != 200 || !strings.Contains(p.text, "You are logged out") {
		t.Errorf("status %d before; after it %d:\n%s", status, p.status, p.text)
	}
	w.works("tokens", later, false)
}

// told is a client that wants to know who logs out.
type told struct {
	tokens chan string
	status chan int // of the next answers
}

func (c *told) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/out" {
		c.tokens <- "somebody follows a redirect"
		return
	}
	c.tokens <- r.PostFormValue("logout_token")
	select {
	case status := <-c.status:
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
	default:
	}
}

func newTold(t *testing.T) (*told, people.ClientSettings) {
	c := &told{make(chan string, 10), make(chan int, 10)}
	s := httptest.NewServer(c)
	t.Cleanup(s.Close)
	return c, people.ClientSettings{BackchannelLogoutURI: s.URL + "/out"}
}

func (w *world) logoutToken(c *told) map[string]any {
	w.Helper()
	select {
	case text := <-c.tokens:
		claims, header := w.verify(text)
		if header.ExtraHeaders["typ"] != "logout+jwt" {
			w.Errorf("header of a logout token: %v", header)
		}
		return claims
	case <-time.After(10 * time.Second):
		w.Fatal("the client was told nothing")
		return nil
	}
}

func (w *world) toldNothing(c *told) {
	w.Helper()
	for _, s := range w.Servers {
		w.must(s.Tidy(w.Context()))
	}
	select {
	case text := <-c.tokens:
		w.Errorf("the client was told more: %s", text)
	default:
	}
}

func TestClientsAreToldOfALogout(t *testing.T) {
	w := newWorld(t, 3)
	client, settings := newTold(t)
	w.client, w.secret = w.newClient(settings, false)
	in := w.enter()
	w.enter() // the same session: it is told once
	id, _ := w.verify(in.ID)
	w.toldNothing(client)
	client.status <- http.StatusServiceUnavailable // it is told once more
	w.must(w.People.EndSession(t.Context(), w.Ada.ID, id["sid"].(string)))
	for range 2 {
		claims := w.logoutToken(client)
		if claims["sub"] != w.Ada.ID || claims["sid"] != id["sid"] || claims["aud"] != w.client.ID ||
			claims["iss"] != w.URL || claims["nonce"] != nil || claims["jti"] == nil ||
			fmt.Sprint(claims["events"]) != "map[http://schemas.openid.net/event/backchannel-logout:map[]]" {
			t.Errorf("logout token: %v", claims)
		}
	}
}

// A node that stops has told nobody. Another one finds out.
func TestTidyTellsWhatWasMissed(t *testing.T) {
	w := newWorld(t, 1)
	client, settings := newTold(t)
	w.client, w.secret = w.newClient(settings, false)
	w.enter("scope", "openid offline_access")
	w.Pass(31 * 24 * time.Hour) // the session ends by itself
	client.status <- http.StatusTemporaryRedirect
	w.must(w.Servers[0].Tidy(t.Context()))
	w.logoutToken(client)
	w.toldNothing(client)
	w.enter()
	_, err := w.People.SetState(t.Context(), oidctest.Operator, w.Ada.ID, people.Suspended)
	w.must(err)
	w.logoutToken(client)
}

// An operator learns of a client that ends no sessions, though there is no use in asking it again.
func TestRefusedLogoutIsReported(t *testing.T) {
	w := newWorld(t, 1)
	client, settings := newTold(t)
	w.client, w.secret = w.newClient(settings, false)
	for i, status := range []int{http.StatusFound, http.StatusBadRequest, http.StatusNotFound, http.StatusNoContent} {
		w.enter()
		w.Pass(31 * 24 * time.Hour)
		client.status <- status
		w.must(w.Servers[0].Tidy(t.Context()))
		w.logoutToken(client)
		w.toldNothing(client)
		if got, want := len(w.Untold()), min(i+1, 3); got != want {
			t.Errorf("after status %d, %d reports: %v", status, got, w.Untold())
		}
	}
}

func TestNothingIsKeptOfWhoIsErased(t *testing.T) {
	w := newWorld(t, 1)
	w.enter()
	kept := func() int {
		b, err := w.Store.SystemBucket(t.Context(), oidc.Bucket)
		w.must(err)
		page, err := w.Store.ItemPartitions(t.Context(), b, item.Partitions{Limit: 10})
		w.must(err)
		return len(page.Partitions)
	}
	if n := kept(); n != 1 {
		t.Fatalf("something is kept of %d persons, want 1", n)
	}
	_, err := w.People.SetState(t.Context(), oidctest.Operator, w.Ada.ID, people.Leaving)
	w.must(err)
	w.must(w.People.Erase(t.Context(), oidctest.Operator, w.Ada.ID))
	w.must(w.Servers[0].Tidy(t.Context()))
	if n := kept(); n != 0 {
		t.Errorf("something is kept of %d persons, want 0", n)
	}
}

func TestTokensCanBeLookedAtAndRevoked(t *testing.T) {
	w := newWorld(t, 1)
	in := w.enter("scope", "openid email")
	own, secret := w.client, w.secret
	active := func(token string) (a map[string]any) {
		w.must(json.Unmarshal([]byte(w.ask("/oauth/introspect", "token", token).text), &a))
		return a
	}
	if a := active(in.Access); a["active"] != true || a["username"] != "ada" || a["scope"] != "openid email" ||
		a["client_id"] != own.ID || a["exp"] == nil {
		t.Errorf("access token: %v", a)
	}
	if a := active(in.Refresh); a["active"] != true {
		t.Errorf("refresh token: %v", a)
	}
	if a := active("abc"); len(a) != 1 || a["active"] != false {
		t.Errorf("no token: %v", a)
	}
	w.client, w.secret = w.newClient(people.ClientSettings{}, false)
	if a := active(in.Access); a["active"] != true {
		t.Errorf("access token of another client, which was shown to this one: %v", a)
	}
	if a := active(in.Refresh); a["active"] != false {
		t.Errorf("refresh token of another client: %v", a)
	}
	w.ask("/oauth/revoke", "token", in.Access)
	w.client, w.secret = own, secret
	if status, _ := w.userinfo(in); status != 200 {
		t.Errorf("after another client has tried to revoke the token: status %d", status)
	}
	if p := w.ask("/oauth/revoke", "token", in.Refresh, "token_type_hint", "access_token"); p.status != 200 {
		t.Errorf("revoke: status %d", p.status)
	}
	w.works("what was revoked", in, false)
	if p := w.ask("/oauth/revoke", "token", "abc"); p.status != 200 {
		t.Errorf("revoke what is no token: status %d", p.status)
	}
}
