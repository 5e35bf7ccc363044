//go:build accept

package accept

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/html"

	"grange/internal/identity/oidc/oidctest"
	"grange/internal/identity/people"
)

var loginFlag = flag.String("accept.login", "",
	"a file with the login that clients of OpenID Connect use, in JSON (see the type login); empty: the built program's")

// login is all that a client of OpenID Connect has to know, and how somebody logs in. The client is to be registered
// with Callback as its address after the login and after the logout, and with Callback + "?logout=backchannel" for
// logout tokens. Callback is an address of this machine where nothing listens: Apache will.
type login struct {
	Issuer       string `json:"issuer"`
	ClientID     string `json:"client_id"`
	ClientSecret string `json:"client_secret"`
	Callback     string `json:"callback"`
	Name         string `json:"name"`
	Password     string `json:"password"`
}

// eachLogin tries the login of the flag. Without one, it tries that of the built program, and that of three nodes in
// memory, of which another one answers each request.
func eachLogin(t *testing.T, try func(*testing.T, *login)) {
	t.Parallel()
	if *loginFlag != "" {
		l := new(login)
		text, err := os.ReadFile(*loginFlag)
		must(t, err)
		must(t, json.Unmarshal(text, l))
		try(t, l)
		return
	}
	t.Run("program", func(t *testing.T) {
		t.Parallel()
		try(t, start(t, withMembers).newLogin())
	})
	t.Run("nodes", func(t *testing.T) {
		t.Parallel()
		try(t, loginInMemory(t))
	})
}

func loginInMemory(t *testing.T) *login {
	t.Helper()
	p := oidctest.New(t, 3)
	l := &login{Issuer: p.URL, Name: oidctest.Name, Password: oidctest.Password}
	l.Callback = "http://" + freeAddress(t) + "/private/callback"
	c, secret, err := p.People.CreateClient(t.Context(), oidctest.Operator, people.ClientSettings{
		Name: "Acceptance", RedirectURIs: []string{l.Callback}, PostLogoutRedirectURIs: []string{l.Callback},
		BackchannelLogoutURI: l.Callback + "?logout=backchannel",
	}, false)
	must(t, err)
	l.ClientID, l.ClientSecret = c.ID, secret
	return l
}

// browser follows redirects and keeps cookies. Where a page asks for a password, it logs in.
type browser struct {
	*http.Client
	t     *testing.T
	login *login
	stops string // at addresses that begin like this; "": nowhere
}

func (l *login) browser(t *testing.T, stops string) *browser {
	jar, err := cookiejar.New(nil)
	must(t, err)
	b := &browser{t: t, login: l, stops: stops}
	b.Client = &http.Client{Jar: jar, CheckRedirect: func(r *http.Request, via []*http.Request) error {
		if stops != "" && strings.HasPrefix(r.URL.String(), stops) || len(via) > 12 {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	return b
}

// page is where a browser has arrived, and what it sees there.
type page struct {
	at     *url.URL
	status int
	header http.Header
	text   string
}

// visit goes where redirects and logins lead.
func (b *browser) visit(method, address string, form url.Values) page {
	b.t.Helper()
	for range 10 {
		p := b.load(method, address, form)
		method, form = http.MethodGet, nil
		next, ok := strings.CutPrefix(p.header.Get("Refresh"), "0; url=")
		if !ok {
			if next, form = fillIn(p.text, b.login); form == nil {
				return p
			}
			method = http.MethodPost
		}
		to, err := p.at.Parse(next)
		must(b.t, err)
		address = to.String()
	}
	b.t.Fatalf("the browser is led around, and is at %s", address)
	return page{}
}

func (b *browser) load(method, address string, form url.Values) page {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), method, address, strings.NewReader(form.Encode()))
	must(b.t, err)
	r.Header.Set("Accept", "text/html") // else Apache takes it for a script
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Origin", r.URL.Scheme+"://"+r.URL.Host)
	}
	a, err := b.Do(r)
	must(b.t, err)
	defer a.Body.Close()
	raw, err := io.ReadAll(a.Body)
	must(b.t, err)
	at, err := a.Location()
	if err != nil {
		at = a.Request.URL
	}
	return page{at, a.StatusCode, a.Header, string(raw)}
}

// fillIn fills in the form of a page that has a field for a password; nil when there is none.
func fillIn(text string, l *login) (to string, form url.Values) {
	document, err := html.Parse(strings.NewReader(text))
	if err != nil || l.Name == "" {
		return "", nil
	}
	for n := range document.Descendants() {
		if n.Type != html.ElementNode || n.Data != "form" {
			continue
		}
		filled, asks := url.Values{}, false
		for field := range n.Descendants() {
			if field.Data != "input" || attribute(field, "name") == "" {
				continue
			}
			value := attribute(field, "value")
			switch attribute(field, "type") {
			case "password":
				value, asks = l.Password, true
			case "", "text", "email":
				value = l.Name
			}
			filled.Set(attribute(field, "name"), value)
		}
		if asks {
			return attribute(n, "action"), filled
		}
	}
	return "", nil
}

func attribute(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// with runs a client that prints the addresses which a browser is to visit, and reads where that has arrived.
func (l *login) with(t *testing.T, program string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	about, err := json.Marshal(l)
	must(t, err)
	cmd := exec.CommandContext(ctx, program, append([]string{args[0], string(about)}, args[1:]...)...)
	modules := installed(t, "accept/js/node_modules", "scripts/test-deps")
	cmd.Env = append(cleanEnv(t), "NODE_PATH="+modules, "PYTHONDONTWRITEBYTECODE=1")
	said := new(strings.Builder)
	cmd.Stderr = said
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	b := l.browser(t, l.Callback)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if _, err := fmt.Fprintln(in, b.visit(http.MethodGet, lines.Text(), nil).at); err != nil {
			break // it has ended
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%s: %v\n%s", args[0], err, said)
	}
}

func TestAuthlibLogsIn(t *testing.T) {
	eachLogin(t, func(t *testing.T, l *login) {
		for _, method := range []string{"client_secret_basic", "client_secret_post"} {
			l.with(t, python(t, "python"), filepath.Join("py", "login.py"), method)
		}
	})
}

func TestOpenIDClientLogsIn(t *testing.T) {
	eachLogin(t, func(t *testing.T, l *login) { l.with(t, python(t, "node"), filepath.Join("js", "login.js")) })
}

// apacheConfig has a page behind a login: Apache's own about itself, which needs no files.
const apacheConfig = `
ServerRoot "%[1]s"
DefaultRuntimeDir "%[1]s"
ServerName 127.0.0.1
Listen %[2]s
PidFile "%[1]s/pid"
ErrorLog "%[1]s/log"
LogLevel warn auth_openidc:info
%[3]s
User nobody
Group nogroup
OIDCProviderMetadataURL "%[4]s/.well-known/openid-configuration"
OIDCClientID "%[5]s"
OIDCClientSecret "%[6]s"
OIDCRedirectURI "%[7]s"
OIDCCryptoPassphrase "only for tests"
OIDCScope "openid profile email groups"
OIDCPKCEMethod S256
OIDCRemoteUserClaim preferred_username
OIDCPassClaimsAs environment
<Location "/private">
	SetHandler server-status
	AuthType openid-connect
	Require valid-user
	Header set X-User "%%{OIDC_CLAIM_preferred_username}e"
	Header set X-Name "%%{OIDC_CLAIM_name}e"
</Location>
`

// startApache serves a page behind the login at the address of the callback, and gives its URL.
func (l *login) startApache(t *testing.T) string {
	t.Helper()
	root, dir := installed(t, "apache", "scripts/test-deps"), t.TempDir()
	callback, err := url.Parse(l.Callback)
	must(t, err)
	var modules strings.Builder
	for name := range strings.FieldsSeq("mpm_event authz_core authn_core authz_user headers status auth_openidc") {
		fmt.Fprintf(&modules, "LoadModule %s_module %s/usr/lib/apache2/modules/mod_%s.so\n", name, root, name)
	}
	config := filepath.Join(dir, "apache.conf")
	writeFile(t, config, fmt.Appendf(nil, apacheConfig, dir, callback.Host, &modules, l.Issuer, l.ClientID,
		l.ClientSecret, l.Callback))
	libraries, err := filepath.Glob(filepath.Join(root, "usr", "lib", "*-linux-gnu"))
	must(t, err)
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), filepath.Join(root, "usr", "sbin", "apache2"),
		"-f", config, "-DFOREGROUND")
	cmd.Env = append(cleanEnv(t), "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	said := new(strings.Builder)
	cmd.Stderr = said
	p := spawn(t, cmd)
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // which its workers follow
		<-p.done
		if log, _ := os.ReadFile(filepath.Join(dir, "log")); t.Failed() {
			t.Logf("Apache said:\n%s%s", said, tail(string(log), 40))
		}
	})
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		conn, err := net.DialTimeout("tcp", callback.Host, time.Second)
		if err == nil {
			_ = conn.Close()
			return "http://" + callback.Host + "/private/page"
		}
		if time.Now().After(end) {
			t.Fatalf("Apache does not answer: %v", err)
		}
	}
}

// A page that Apache protects is shown to who has logged in, and to nobody after the logout: Apache is told of it.
func TestApacheLogsIn(t *testing.T) { eachLogin(t, tryApache) }

func tryApache(t *testing.T, l *login) {
	address := l.startApache(t)
	b := l.browser(t, "")
	p := b.visit(http.MethodGet, address, nil)
	if p.at.String() != address || !strings.Contains(p.text, "Server Version") || p.header.Get("X-User") != l.Name ||
		p.header.Get("X-Name") == "" {
		t.Fatalf("at %s, status %d, %v:\n%s", p.at, p.status, p.header, p.text)
	}
	b.login = &login{} // from now on, it cannot log in again
	if p = b.visit(http.MethodGet, address, nil); p.status != http.StatusOK {
		t.Errorf("the second time: status %d", p.status)
	}
	l.logOut(b)
	deadline := time.Now().Add(10 * time.Second)
	for {
		if b.visit(http.MethodGet, address, nil).at.String() != address {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("ten seconds after the logout, Apache shows the page")
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// logOut logs out at the provider, as another program would have the browser do.
func (l *login) logOut(b *browser) {
	b.t.Helper()
	p := b.visit(http.MethodGet, l.Issuer+"/oauth/logout", nil)
	document, err := html.Parse(strings.NewReader(p.text))
	must(b.t, err)
	for n := range document.Descendants() {
		if n.Data == "input" && attribute(n, "name") == "question" {
			answer := url.Values{"question": {attribute(n, "value")}}
			if b.visit(http.MethodPost, p.at.String()+"/confirm", answer).status == http.StatusOK {
				return
			}
		}
	}
	b.t.Fatalf("no logout at %s:\n%s", p.at, p.text)
}
