package auth

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/password"
	"grange/internal/identity/people"
	"grange/internal/netx/route"
	"grange/internal/store/storetest"
	"grange/internal/web/proxy"
)

const (
	pages = "https://example.org"
	wiki  = "wiki.example.org"
	notes = "notes.example.org"
	plain = "plain.example.org"
)

var operator = people.Actor{Name: "test"}

// street is a front door with three programs, which answer with what they are told: the wiki is for the choir, the
// notes are for every member, and plain asks for no login. Ada belongs to the choir.
type street struct {
	testing.TB
	people *people.People
	hosts  *Hosts
	front  *proxy.Proxy
	parts  *storetest.Parts
	choir  *people.Group
	ada    *people.Person
	passed atomic.Int64
}

func (s *street) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func newStreet(t testing.TB) *street {
	s := &street{TB: t, parts: storetest.New(t)}
	s.people = people.New(people.Options{
		Store: s.parts.Store, Catalog: s.parts.Catalog, Passwords: password.NewHasher(1 << 30),
		Now: func() time.Time { return time.Now().Add(time.Duration(s.passed.Load())) },
	})
	var err error
	s.choir, err = s.people.CreateGroup(t.Context(), operator, people.NewGroup{Name: "choir"})
	s.must(err)
	s.ada = s.member("ada")
	s.must(s.people.Join(t.Context(), operator, s.ada.ID, s.choir.ID, false))
	s.hosts = &Hosts{
		People: s.people, Pages: func() string { return pages }, Logger: slog.New(slog.DiscardHandler),
		Route: func(host, path string) *route.Route {
			return cmp.Or(s.front.PathRoute(host, path), s.front.Route(host))
		},
	}
	s.front = proxy.New(proxy.Options{
		SignIn: s.hosts.SignIn, Recheck: 20 * time.Millisecond,
		Dial: func(ctx context.Context, _ *route.Route, b route.Backend) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(b.URL, "http://"))
		},
	})
	program := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/events" {
			w.Header().Set("Content-Type", "text/event-stream")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			return
		}
		for _, name := range []string{"Remote-User", "Remote-Name", "Remote-Email", "Remote-Groups", "Cookie"} {
			io.WriteString(w, strings.Join(r.Header[name], "|")+";")
		}
	}))
	t.Cleanup(program.Close)
	backends := []route.Backend{{URL: program.URL}}
	s.set(&route.Route{Host: wiki, Backends: backends, Login: []string{"choir"}},
		&route.Route{Host: notes, Backends: backends, Login: []string{route.Everybody}},
		&route.Route{Host: plain, Backends: backends})
	return s
}

func (s *street) set(all ...*route.Route) {
	for _, r := range all {
		_, err := s.parts.Catalog.SetSetting(s.Context(), catalog.SettingChange{
			Name: route.Setting(r.Name()), Value: r.Encode(),
		})
		s.must(err)
	}
	s.front.Set(all)
}

func (s *street) member(name string) *people.Person {
	p, _, err := s.people.Create(s.Context(), operator, people.NewPerson{
		Name: name, Title: "Ms " + name, Email: name + "@example.org", Password: "analytical engine",
	})
	s.must(err)
	return p
}

// browser keeps cookies for each host, and a login at the pages.
type browser struct {
	*street
	session *people.Session
	cookies map[string]string // by host and name
}

func (s *street) logIn(name string) *browser {
	one, err := s.people.LogIn(s.Context(), people.Attempt{Name: name, Password: "analytical engine"})
	s.must(err)
	return &browser{s, one, map[string]string{}}
}

// ask sends a request to the front door. Headers are names and values in turn.
func (b *browser) ask(method, address string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(b.Context(), method, address, nil)
	r.Header.Set("Accept", "text/html")
	for i := 0; i < len(headers); i += 2 {
		r.Header[headers[i]] = append(r.Header[headers[i]], headers[i+1])
	}
	for at, value := range b.cookies {
		if host, name, _ := strings.Cut(at, " "); host == r.Host {
			r.AddCookie(&http.Cookie{Name: name, Value: value})
		}
	}
	w := httptest.NewRecorder()
	h, _ := b.front.Handler(r.Host)
	b.front.ServePaths(h).ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		if !strings.HasPrefix(c.Name, "__Host-") || !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode ||
			c.Path != "/" || c.Domain != "" {
			b.Errorf("a cookie that others may see: %v", c)
		}
		b.cookies[r.Host+" "+c.Name] = c.Value
	}
	return w
}

// pass does what the pages do with a browser that a host has led there, and gives where they lead it.
func (b *browser) pass(led *httptest.ResponseRecorder) (string, error) {
	b.Helper()
	at, ok := strings.CutPrefix(led.Header().Get("Location"), pages+PassPath+"?")
	if led.Code != http.StatusFound || !ok {
		b.Fatalf("got %d, %v, want the login", led.Code, led.Header())
	}
	q, err := url.ParseQuery(at)
	b.must(err)
	return b.hosts.Lead(b.Context(), b.session, q.Get("to"), q.Get("browser"))
}

// enter logs in at a host.
func (b *browser) enter(host string) *browser {
	b.Helper()
	ticket, err := b.pass(b.ask("GET", "https://"+host+"/a?b=c"))
	b.must(err)
	if back := b.ask("GET", ticket); back.Header().Get("Location") != "https://"+host+"/a?b=c" {
		b.Fatalf("the ticket leads to %d %v", back.Code, back.Header())
	}
	return b
}

// want checks what a host answers, for a page: it leads to the login, or shows what the program was told.
func (b *browser) want(what, host string, status int, text string) {
	b.Helper()
	if got := b.ask("GET", "https://"+host+"/"); got.Code != status || got.Body.String() != text {
		b.Errorf("%s: got %d %q, want %d %q", what, got.Code, got.Body, status, text)
	}
}

const adaAtWiki = "ada;Ms ada;ada@example.org;choir;;"

func TestAProgramLearnsWhoHasLoggedIn(t *testing.T) {
	s := newStreet(t)
	b := s.logIn("ada").enter(wiki)
	b.want("ada", wiki, 200, adaAtWiki)
	b.want("ada at a program that asks nobody", plain, 200, ";;;;;")
	b.cookies[wiki+" theme"] = "dark"
	b.want("a cookie of the program", wiki, 200, "ada;Ms ada;ada@example.org;choir;theme=dark;")
}

func TestALoginForOnePathHoldsUnderEverySpelling(t *testing.T) {
	s := newStreet(t)
	open := s.front.Route(plain)
	s.set(open, &route.Route{Host: plain, Path: "/a", Backends: open.Backends, Login: []string{"choir"}},
		&route.Route{Host: plain, Path: "/board", Backends: open.Backends, Login: []string{"board"}})
	b := s.logIn("ada")
	for path, want := range map[string]int{"/": 200, "/ab": 200, "/a": 302, "/%61/x": 302, "//a": 400, "/x/../a": 400} {
		if got := b.ask("GET", "https://"+plain+path).Code; got != want {
			t.Errorf("%s without a login: got %d, want %d", path, got, want)
		}
	}
	if _, err := b.pass(b.ask("GET", "https://"+plain+"/a/"+strings.Repeat("x", pageMax))); err != nil {
		t.Errorf("a long address: %v", err)
	}
	b.enter(plain).want("the open part learns nothing of her", plain, 200, ";;;;;")
	if got := b.ask("GET", "https://"+plain+"/a").Body.String(); got != adaAtWiki {
		t.Errorf("her group's path: got %q", got)
	}
	if _, err := b.pass(b.ask("GET", "https://"+plain+"/board")); !errors.Is(err, ErrNotAdmitted) {
		t.Errorf("another group's path: got %v", err)
	}
}

func TestOnlyPagesLeadToTheLogin(t *testing.T) {
	s := newStreet(t)
	b := s.logIn("ada")
	for what, c := range map[string]struct {
		method  string
		headers []string
		want    int
	}{
		"a page":           {"GET", []string{"Sec-Fetch-Mode", "navigate"}, 302},
		"an older browser": {"GET", nil, 302},
		"a form":           {"POST", []string{"Sec-Fetch-Mode", "navigate"}, 401},
		"a script":         {"GET", []string{"Sec-Fetch-Mode", "cors"}, 401},
		"an older script":  {"GET", []string{"X-Requested-With", "XMLHttpRequest"}, 401},
		"a web socket":     {"GET", []string{"Upgrade", "websocket", "Connection", "Upgrade"}, 401},
	} {
		if got := b.ask(c.method, "https://"+wiki+"/", c.headers...); got.Code != c.want {
			t.Errorf("%s: got %d, want %d", what, got.Code, c.want)
		}
	}
}

func TestNobodySaysHerselfWhoSheIs(t *testing.T) {
	s := newStreet(t)
	b := s.logIn("ada").enter(wiki)
	forged := []string{
		"Remote-User", "eve", "remote_user", "eve", "Remote-Groups", "admins", "REMOTE-GROUPS", "admins",
		"Remote-Name", "eve", "Remote_Email", "eve", "Connection", "Remote-User, Remote-Groups",
	}
	for host, want := range map[string]string{wiki: adaAtWiki, plain: ";;;;;"} {
		if got := b.ask("GET", "https://"+host+"/", forged...); got.Body.String() != want {
			t.Errorf("%s was told %q, want %q", host, got.Body, want)
		}
	}
}

func TestAProgramIsForItsGroups(t *testing.T) {
	s := newStreet(t)
	s.member("bob")
	b := s.logIn("bob").enter(notes)
	b.want("notes", notes, 200, "bob;Ms bob;bob@example.org;;;")
	if to, err := b.pass(b.ask("GET", "https://"+wiki+"/")); err == nil {
		t.Errorf("bob is led to %s", to)
	}
	s.must(s.people.Join(t.Context(), operator, b.session.Person.ID, s.choir.ID, false))
	b.session = s.logIn("bob").session
	b.enter(wiki).want("bob in the choir", wiki, 200, "bob;Ms bob;bob@example.org;choir;;")
}

// Whatever ends a login, or takes the right to use the program, holds for the next request.
func TestWhatWasTakenAwayIsGoneAtOnce(t *testing.T) {
	for what, c := range map[string]struct {
		take   func(s *street, b *browser) error
		script int // what a script gets then
	}{
		"logged out": {func(s *street, b *browser) error {
			return s.people.EndSession(s.Context(), s.ada.ID, b.session.ID)
		}, 401},
		"logged out everywhere": {func(s *street, _ *browser) error {
			return s.people.EndSessions(s.Context(), operator, s.ada.ID)
		}, 401},
		"suspended": {func(s *street, _ *browser) error {
			_, err := s.people.SetState(s.Context(), operator, s.ada.ID, people.Suspended)
			return err
		}, 401},
		"has left": {func(s *street, _ *browser) error {
			_, err := s.people.SetState(s.Context(), operator, s.ada.ID, people.Leaving)
			return err
		}, 401},
		"out of the group": {func(s *street, _ *browser) error {
			return s.people.Leave(s.Context(), operator, s.ada.ID, s.choir.ID)
		}, 403},
		"the program is for others, of which this node has not heard": {func(s *street, _ *browser) error {
			r := *s.front.Route(wiki)
			r.Login = []string{"board"}
			_, err := s.parts.Catalog.SetSetting(s.Context(), catalog.SettingChange{
				Name: route.Setting(wiki), Value: r.Encode(),
			})
			return err
		}, 403},
	} {
		t.Run(what, func(t *testing.T) {
			s := newStreet(t)
			b := s.logIn("ada").enter(wiki)
			b.want("before", wiki, 200, adaAtWiki)
			s.must(c.take(s, b))
			b.want("after", wiki, 302, "")
			if got := b.ask("GET", "https://"+wiki+"/", "Sec-Fetch-Mode", "cors"); got.Code != c.script {
				t.Errorf("a script: got %d, want %d", got.Code, c.script)
			}
		})
	}
}

func TestARequestThatLastsEndsWithTheLogin(t *testing.T) {
	s := newStreet(t)
	b := s.logIn("ada").enter(wiki)
	ended := make(chan any)
	go func() {
		defer func() { ended <- recover() }() // a broken answer is a panic for the server
		b.ask("GET", "https://"+wiki+"/events")
	}()
	select {
	case why := <-ended:
		t.Fatalf("it ended at once: %v", why)
	case <-time.After(200 * time.Millisecond):
	}
	s.must(s.people.EndSession(t.Context(), s.ada.ID, b.session.ID))
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Error("it goes on after the logout")
	}
}

func TestACookieOpensItsHostOnly(t *testing.T) {
	s := newStreet(t)
	b := s.logIn("ada").enter(notes)
	const name = " __Host-grange-host"
	token := b.cookies[notes+name]
	thief := &browser{s, nil, map[string]string{wiki + name: token}}
	thief.want("the cookie of the notes at the wiki", wiki, 302, "")
	thief.cookies[wiki+name] = b.session.Token()
	thief.want("the cookie of the pages at the wiki", wiki, 302, "")
	if one, err := s.people.Session(t.Context(), token); err == nil {
		t.Errorf("the cookie of the notes opens the pages for %s", one.Person.Name)
	}
}

func TestATicketHoldsOnceForItsBrowser(t *testing.T) {
	s := newStreet(t)
	b := s.logIn("ada")
	ticket := func() string {
		to, err := b.pass(b.ask("GET", "https://"+wiki+"/"))
		s.must(err)
		return to
	}
	const login = " __Host-grange-host"
	refused := func(what, ticket string, by *browser) {
		t.Helper()
		delete(by.cookies, wiki+login)
		by.ask("GET", ticket)
		if by.cookies[wiki+login] != "" {
			t.Errorf("%s is taken", what)
		}
		by.want(what, wiki, 302, "")
	}
	used := ticket()
	b.ask("GET", used)
	b.want("a new ticket", wiki, 200, adaAtWiki)
	refused("a ticket that was used", used, b)

	forged := []byte(ticket())
	forged[len(forged)-10] ^= 1
	refused("a forged ticket", string(forged), b)
	refused("a ticket for another host", strings.Replace(ticket(), wiki, notes, 1), b)

	other := &browser{s, nil, map[string]string{}}
	other.ask("GET", "https://"+wiki+"/")
	refused("the ticket of another browser", ticket(), other)
	delete(other.cookies, wiki+" __Host-grange-browser")
	if got := other.ask("GET", ticket()); got.Code != 403 {
		t.Errorf("a browser without cookies is led round in circles: %d", got.Code)
	}

	late := ticket()
	s.passed.Add(int64(2 * time.Minute))
	refused("a ticket of two minutes ago", late, b)
}

func TestTheLoginLeadsOnlyToHostsThatAskForIt(t *testing.T) {
	s := newStreet(t)
	b := s.logIn("ada")
	for to, want := range map[string]string{
		"https://wiki.example.org/a?b=c": "https://wiki.example.org/.well-known/grange/login?ticket=",
		"https://WIKI.example.org:8443/": "https://wiki.example.org:8443/.well-known/grange/login?ticket=",

		"":                              "",
		"/a":                            "",
		"//wiki.example.org/":           "",
		"http://wiki.example.org/":      "",
		"https://plain.example.org/":    "",
		"https://example.org/":          "",
		"https://evil.example/":         "",
		"https://a.wiki.example.org/":   "",
		"https://wiki.example.org.evil": "",
		`https://evil.example\@wiki.example.org/`: "",
		"https://wiki.example.org@evil.example/":  "",
		"https://ada@wiki.example.org/":           "",
		"https://evil.example#@wiki.example.org/": "",
		"javascript://wiki.example.org/%0aalert":  "",
		"https:wiki.example.org":                  "",
		"https://*.example.org/":                  "",
	} {
		got, err := s.hosts.Lead(t.Context(), b.session, to, "x")
		if (want == "") != (err != nil) || !strings.HasPrefix(got, want) {
			t.Errorf("%q leads to %q, %v; want %q", to, got, err, want)
		}
	}
	// Two slashes begin the name of a host, where no other stands before them.
	led := b.ask("GET", "https://"+wiki+"//evil.example/")
	ticket, err := b.pass(led)
	s.must(err)
	if back := b.ask("GET", ticket).Header().Get("Location"); back != "https://"+wiki+"//evil.example/" {
		t.Errorf("led back to %s", back)
	}
}

// Each request costs a look at the session.
func BenchmarkSessionAtAHost(b *testing.B) {
	s := newStreet(b)
	one := s.logIn("ada").enter(wiki)
	token := one.cookies[wiki+" __Host-grange-host"]
	to := s.front.Route(wiki)
	for b.Loop() {
		if _, groups, err := s.hosts.session(b.Context(), wiki, token, to); err != nil || !slices.Equal(groups, to.Login) {
			b.Fatal(groups, err)
		}
	}
}
