package node

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"grange/internal/admin"
)

func TestTheFrontDoorLeadsToPrograms(t *testing.T) {
	l := settings(t, t.TempDir(), "GRANGE_WEB_LISTEN=127.0.0.1:0")
	r := start(t, l)
	program := echo(t)
	for _, host := range []string{chat, "*.apps.example.org"} {
		_, err := r.client(t, l).AddRoute(t.Context(), admin.NewRoute{Host: host, RouteChange: admin.RouteChange{
			Backends: []admin.NewProgram{{URL: program.URL}},
		}})
		must(t, err)
	}
	for host, want := range map[string]int{
		chat: http.StatusOK, "wiki.apps.example.org": http.StatusOK, "a.b.apps.example.org": http.StatusMethodNotAllowed,
	} {
		post, err := http.NewRequestWithContext(t.Context(), http.MethodPost, r.Services["web"], strings.NewReader("hi"))
		must(t, err)
		post.Host = host
		answer, err := http.DefaultClient.Do(post)
		must(t, err)
		text, err := io.ReadAll(answer.Body)
		must(t, err)
		answer.Body.Close()
		if answer.StatusCode != want || (string(text) == "hi") != (want == http.StatusOK) {
			t.Errorf("%s: got %d %q, want %d", host, answer.StatusCode, text, want)
		}
	}
}

func TestARouteToNobodyIsAProblem(t *testing.T) {
	t.Parallel()
	l := settings(t, t.TempDir())
	r := start(t, l)
	c, program := r.client(t, l), echo(t)
	_, err := c.AddRoute(t.Context(), admin.NewRoute{Host: chat, RouteChange: admin.RouteChange{
		Backends: []admin.NewProgram{{URL: program.URL}},
	}})
	must(t, err)
	found, err := c.Route(t.Context(), chat)
	must(t, err)
	if b := found.Backends[0]; b.State != admin.ProgramAnswers || b.Zone != "home" {
		t.Errorf("got %+v", b)
	}
	program.Close()
	r.waitForProblem(t, l, "program behind "+chat+" answers")
	_, err = c.AddRoute(t.Context(), admin.NewRoute{Host: chat, RouteChange: admin.RouteChange{
		Backends: []admin.NewProgram{{URL: r.Admin}},
	}})
	if !errors.Is(err, &admin.Error{Code: admin.Exists}) {
		t.Errorf("a second route: got %v", err)
	}
	_, err = c.ChangeRoute(t.Context(), chat, admin.RouteChange{Backends: []admin.NewProgram{{URL: r.Admin}}})
	must(t, err)
	r.waitForProblem(t, l, "this is grange itself")
}

const chat = "chat.example.org"

func echo(t *testing.T) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }))
	t.Cleanup(s.Close)
	return s
}
