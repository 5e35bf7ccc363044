package adminserver

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/identity/people"
	"grange/internal/store/access"
)

func TestEveryOperationHasExactlyOneHandler(t *testing.T) {
	handlers := map[*admin.Endpoint]int{}
	for _, rt := range newWorld(t).server.routes() {
		handlers[rt.Endpoint]++
		if !slices.Contains(admin.Endpoints(), rt.Endpoint) {
			t.Errorf("%s has a handler, but package admin does not declare it", rt.Pattern())
		}
		if rt.raw != nil && (rt.Audit != "" || !rt.NoTimeout) {
			t.Errorf("%s declares an audit action or a timeout, which a raw handler does not get", rt.Name)
		}
		if rt.raw == nil && rt.RawResponse {
			t.Errorf("%s declares a raw response <- please bind it with handleRaw", rt.Name)
		}
	}
	for _, e := range admin.Endpoints() {
		if handlers[e] != 1 {
			t.Errorf("%s has %d handlers <- please bind one in routes.go", e.Name, handlers[e])
		}
	}
}

func TestTheDeclarationDecidesAboutTheDeadline(t *testing.T) {
	s := newWorld(t).server
	for _, e := range []*admin.Endpoint{admin.OpSite.Endpoint, admin.OpDeleteSite.Endpoint} {
		limited := e.NoTimeout // wrong, unless the handler runs
		h := s.guard(route{Endpoint: e, handle: func(r *http.Request) (any, error) {
			_, limited = r.Context().Deadline()
			return nil, nil
		}})
		r := httptest.NewRequestWithContext(context.Background(), e.Method, "/v1/sites/blog", http.NoBody)
		r.Header.Set("Authorization", "Bearer "+testToken)
		h.ServeHTTP(httptest.NewRecorder(), r)
		if limited == e.NoTimeout {
			t.Errorf("%s: got a deadline: %v, NoTimeout is %v", e.Name, limited, e.NoTimeout)
		}
	}
}

func TestAPersonsChangeIsAuditedWithTheDeclaredAction(t *testing.T) {
	w := newWorld(t)
	ctx := t.Context()
	c := adminclient.As(w.server, access.Administrator, people.Actor{Name: "ada"})
	_, err := c.CreateBucket(ctx, admin.NewBucket{Name: "box", Account: "tester"})
	must(t, err)
	if err := c.DeleteBucket(ctx, "missing"); err == nil {
		t.Fatal("a missing bucket was deleted")
	}
	must(t, c.DeleteBucket(ctx, "box"))
	log, err := c.Journal(ctx, "", 10)
	must(t, err)
	var got []string
	for _, e := range slices.Backward(log.Entries) {
		got = append(got, e.By.Name+": "+string(e.Action)+": "+e.Name)
	}
	want := []string{"ada: bucket created: box", "ada: bucket deleted: box"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
