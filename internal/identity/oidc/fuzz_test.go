package oidc_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"grange/internal/identity/oidc/oidctest"
	"grange/internal/identity/people"
)

// Whatever strangers send: the browser goes to the client's own address, to the login, or nowhere.
func FuzzAuthorize(f *testing.F) {
	for _, query := range []string{
		"", "client_id=ID", "client_id=ID&redirect_uri=URI", "client_id=ID&redirect_uri=URI&response_type=code&scope=openid",
		"client_id=ID&redirect_uri=URI&response_type=code&scope=openid&prompt=none&max_age=1&ui_locales=fr",
		"client_id=ID&redirect_uri=//127.0.0.2&response_type=code&scope=openid&state=%0d%0aLocation:x",
		"client_id=ID&redirect_uri=URI&response_mode=form_post&nonce=%00&after=x&id_token_hint=e30.e30.e30",
		"client_id=ID;redirect_uri=URI", "client_id=ID&redirect_uri=URI&claims={}&display=popup&code_challenge=%ff",
	} {
		f.Add(query)
	}
	logins := oidctest.New(f, 1)
	client, _, err := logins.People.CreateClient(f.Context(), oidctest.Operator, people.ClientSettings{
		Name: "Cloud", RedirectURIs: []string{callback},
	}, false)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, query string) {
		query = strings.NewReplacer("ID", client.ID, "URI", "http%3A%2F%2F127.0.0.1%3A1%2Fcallback").Replace(query)
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/oauth/authorize", nil)
		r.URL.RawQuery = query
		a := httptest.NewRecorder()
		logins.Servers[0].ServeHTTP(a, r)
		to := a.Header().Get("Location")
		if a.Code >= 500 || to != "" && !strings.HasPrefix(to, callback+"?") && !strings.HasPrefix(to, "/login?") {
			t.Errorf("%q: status %d, to %q", query, a.Code, to)
		}
	})
}
