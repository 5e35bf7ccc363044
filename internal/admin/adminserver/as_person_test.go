package adminserver

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/identity/people"
	"grange/internal/store/access"
)

func TestAClientInTheProcessHasTheRightsOfItsPerson(t *testing.T) {
	w := newWorld(t)
	session, ada := access.Credential{Kind: access.BrowserSession}, &access.Person{ID: "ada", Administrator: true}
	if _, err := adminclient.As(w.server, &access.Principal{Credential: session, Person: ada}, people.Actor{}).
		Status(t.Context()); err != nil {
		t.Errorf("an administrator: %v", err)
	}
	for name, who := range map[string]*access.Principal{
		"nobody": nil, "a stranger": access.Anonymous,
		"a member":           {Credential: session, Person: &access.Person{ID: "bob"}},
		"a login that ended": {Credential: session, Person: ada, Ends: time.Now().Add(-time.Second)},
	} {
		_, err := adminclient.As(w.server, who, people.Actor{}).Status(t.Context())
		if !errors.Is(err, &admin.Error{Code: admin.Unauthorized}) {
			t.Errorf("%s, through the client: got %v, want a refusal", name, err)
		}
		for _, rt := range w.server.routes() {
			if rt.Permission == access.AdminReadHealth {
				continue
			}
			ctx := admin.WithCaller(t.Context(), &admin.Caller{Principal: who})
			answer := httptest.NewRecorder()
			w.server.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, rt.Method, concrete(rt.Path), http.NoBody))
			if answer.Code != http.StatusUnauthorized {
				t.Errorf("%s, %s: got %d, want a refusal", name, rt.Pattern(), answer.Code)
			}
		}
	}
}
