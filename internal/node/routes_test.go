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

func TestASiteAndAProgramShareAName(t *testing.T) {
	t.Parallel()
	l := settings(t, t.TempDir(), "GRANGE_WEB_LISTEN=127.0.0.1:0", "GRANGE_S3_ROOT_DOMAINS=s3.example.net")
	r := start(t, l)
	c := r.client(t, l)
	addRoute := func(name string) error {
		program := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, name+" got "+r.RequestURI)
		}))
		t.Cleanup(program.Close)
		_, err := c.AddRoute(t.Context(), admin.NewRoute{Host: name, RouteChange: admin.RouteChange{
			Backends: []admin.NewProgram{{URL: program.URL}},
		}})
		return err
	}
	must(t, addRoute("example.org/_matrix"))
	_, err := c.CreateAccount(t.Context(), admin.NewAccount{Name: "board"})
	must(t, err)
	_, err = c.CreateSite(t.Context(), admin.NewSite{Name: "www", Account: "board", Domains: []string{"example.org"}})
	must(t, err)
	must(t, addRoute("example.org/_matrix/client/login"))
	for _, taken := range []string{"example.org", "example.org/_matrix/", "s3.example.net/_matrix"} {
		if err := addRoute(taken); !errors.Is(err, &admin.Error{Code: admin.Exists}) {
			t.Errorf("%s: got %v", taken, err)
		}
	}
	for path, want := range map[string]string{
		"/_matrix/event/a%2Fb": "example.org/_matrix got /_matrix/event/a%2Fb", "/_matrix2": "The site example.org has",
		"/_matrix/client/login?a": "example.org/_matrix/client/login got", "/_matrix/../_synapse": "in several ways",
	} {
		get, err := http.NewRequestWithContext(t.Context(), http.MethodGet, r.Services["web"]+path, nil)
		must(t, err)
		get.Host = "example.org"
		answer, err := http.DefaultClient.Do(get)
		must(t, err)
		text, err := io.ReadAll(answer.Body)
		must(t, errors.Join(err, answer.Body.Close()))
		if !strings.Contains(string(text), want) {
			t.Errorf("%s: got %d %q, want %q", path, answer.StatusCode, text, want)
		}
	}
	must(t, c.RemoveRoute(t.Context(), "example.org/_matrix/client/login"))
	left, err := c.Routes(t.Context())
	if err != nil || len(left) != 1 || left[0].Path != "/_matrix" || left[0].Backends[0].State != admin.ProgramAnswers {
		t.Errorf("got %+v, %v", left, err)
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
