//go:build accept

package accept

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// synapse is a Matrix server whose members and media are in a grange server.
type synapse struct {
	*server
	url string
	dir string
}

// synapseConfig is a server that speaks with nobody but its members, and keeps its media in a bucket.
const synapseConfig = `
server_name: localhost
public_baseurl: %[1]s/
signing_key_path: %[3]s/signing.key
media_store_path: %[3]s/media
macaroon_secret_key: only for tests
trusted_key_servers: []
report_stats: false
database:
  name: sqlite3
  args: {database: "%[3]s/db"}
listeners:
  - {type: http, bind_addresses: [127.0.0.1], port: %[2]s, resources: [{names: [client, media]}]}
media_storage_providers:
  - module: s3_storage_provider.S3StorageProviderBackend
    store_local: true
    store_synchronous: true
    config:
      bucket: %[4]s
      region_name: %[5]s
      endpoint_url: %[6]s
      access_key_id: %[7]s
      secret_access_key: "%[8]s"
`

// newSynapse starts Synapse with what it is told to write into its settings about the logins of members.
func (s *server) newSynapse(about func(address string) string) *synapse {
	s.t.Helper()
	address := freeAddress(s.t)
	m := &synapse{server: s, url: "http://" + address, dir: s.t.TempDir()}
	_, port, _ := strings.Cut(address, ":")
	config := filepath.Join(m.dir, "homeserver.yaml")
	writeFile(s.t, config, fmt.Appendf(nil, synapseConfig+"%[9]s", m.url, port, m.dir, bucket, region, s.url(), accessKey,
		secretKey, about(m.url)))
	writeFile(s.t, filepath.Join(m.dir, "signing.key"), []byte("ed25519 a_test "+strings.Repeat("A", 43)+"\n"))
	// Not the test's context: that ends before the cleanup does, which ends Synapse.
	cmd := exec.CommandContext(context.WithoutCancel(s.t.Context()), python(s.t, "synapse_homeserver"),
		"--config-path", config)
	// Where it finds a repository of git, Synapse takes that for its own, and makes a version of it that the module for
	// LDAP cannot read.
	cmd.Env, cmd.Dir = append(cleanEnv(s.t), "PYTHONDONTWRITEBYTECODE=1", "GIT_DIR="+os.DevNull), m.dir
	log, err := os.Create(filepath.Join(m.dir, "log"))
	must(s.t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	p := spawn(s.t, cmd)
	s.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		<-p.done
		if said, _ := os.ReadFile(log.Name()); s.t.Failed() {
			s.t.Logf("Synapse said:\n%s", tail(string(said), 60))
		}
	})
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		conn, err := (&http.Client{Timeout: time.Second}).Get(m.url + "/_matrix/client/versions")
		if err == nil {
			conn.Body.Close()
			return m
		}
		select {
		case <-p.done:
			s.t.Fatalf("Synapse ended while starting: %v", p.err)
		default:
		}
		if time.Now().After(end) {
			s.t.Fatalf("Synapse does not answer: %v", err)
		}
	}
}

// ask asks Synapse something, and gives the status and the answer.
func (m *synapse) ask(method, path, token string, body []byte) (int, []byte) {
	m.t.Helper()
	r, err := http.NewRequestWithContext(m.t.Context(), method, m.url+path, bytes.NewReader(body))
	must(m.t, err)
	r.Header.Set("Authorization", "Bearer "+token)
	a, err := http.DefaultClient.Do(r)
	must(m.t, err)
	defer a.Body.Close()
	answer, err := io.ReadAll(a.Body)
	must(m.t, err)
	return a.StatusCode, answer
}

// session is a login at Synapse.
type session struct {
	User  string `json:"user_id"`
	Token string `json:"access_token"`
}

// logIn opens a session, with a token or a password. It is nil when that is refused.
func (m *synapse) logIn(with map[string]any) *session {
	m.t.Helper()
	question, err := json.Marshal(with)
	must(m.t, err)
	status, answer := m.ask(http.MethodPost, "/_matrix/client/v3/login", "", question)
	if status == http.StatusForbidden {
		return nil
	}
	if status != http.StatusOK {
		m.t.Fatalf("the login has status %d: %s", status, answer)
	}
	one := new(session)
	decode(m.t, string(answer), one)
	return one
}

// holds tells whether a session still does.
func (m *synapse) holds(one *session) bool {
	m.t.Helper()
	status, answer := m.ask(http.MethodGet, "/_matrix/client/v3/account/whoami", one.Token, nil)
	if status == http.StatusNotFound && bytes.Contains(answer, []byte("access_tokens")) {
		return false // Synapse has deleted the token in the middle of this request
	}
	if status != http.StatusOK && status != http.StatusUnauthorized {
		m.t.Fatalf("status %d: %s", status, answer)
	}
	return status == http.StatusOK
}

var loginToken = regexp.MustCompile(`[?&]loginToken=([^"&]+)`)

// logInBy opens a session as a Matrix client does by way of a browser.
func (m *synapse) logInBy(b *browser) *session {
	m.t.Helper()
	p := b.visit(http.MethodGet, m.url+"/_matrix/client/v3/login/sso/redirect/oidc-login?redirectUrl="+
		url.QueryEscape("http://localhost/chat"), nil)
	token := loginToken.FindStringSubmatch(p.text)
	if token == nil {
		m.t.Fatalf("no login at %s, status %d:\n%s", p.at, p.status, p.text)
	}
	return m.logIn(map[string]any{"type": "m.login.token", "token": token[1]})
}

// keepsMedia sends a picture, and reads it when the bucket is the only place where it still is.
func (m *synapse) keepsMedia(one *session) {
	m.t.Helper()
	picture := content("picture", 300_000)
	status, answer := m.ask(http.MethodPost, "/_matrix/media/v3/upload?filename=picture", one.Token, picture)
	var made struct {
		URI string `json:"content_uri"`
	}
	decode(m.t, string(answer), &made)
	id, ok := strings.CutPrefix(made.URI, "mxc://localhost/")
	if !ok || len(id) < 5 {
		m.t.Fatalf("the upload has status %d: %s", status, answer)
	}
	kept, err := get(m.t.Context(), m.minioClient(), bucket, "local_content/"+id[:2]+"/"+id[2:4]+"/"+id[4:])
	if err != nil || !bytes.Equal(kept, picture) {
		m.t.Errorf("the bucket has %d bytes of the picture, and %v", len(kept), err)
	}
	must(m.t, os.RemoveAll(filepath.Join(m.dir, "media", "local_content")))
	status, answer = m.ask(http.MethodGet, "/_matrix/client/v1/media/download/localhost/"+id, one.Token, nil)
	if status != http.StatusOK || !bytes.Equal(answer, picture) {
		m.t.Errorf("from the bucket: status %d, %d bytes", status, len(answer))
	}
}

// matrixRecipe is what an operator is told to write into the settings of Synapse, and where members log in.
func (s *server) matrixRecipe(address string) (text, issuer string) {
	s.t.Helper()
	told := s.grange("login", "add", "--recipe", "matrix", address)
	_, text, ok := strings.Cut(told, "Write this into the file homeserver.yaml:\n\n")
	if !ok {
		s.t.Fatalf("no recipe in %s", told)
	}
	var client struct{ Issuer string }
	decode(s.t, s.grange("login", "show", "Matrix (Synapse)", "--json"), &client)
	return text, client.Issuer
}

// With the text that "grange login add" prints, members log in to Synapse. Who logs out, or is suspended, is out there,
// too.
func TestSynapseLogsMembersIn(t *testing.T) {
	t.Parallel()
	s := start(t, withMembers)
	carol := s.member("carol", "Carol Shaw")
	m := s.newSynapse(func(address string) (text string) {
		text, carol.Issuer = s.matrixRecipe(address)
		return text
	})
	b := carol.browser(t, "")
	one := m.logInBy(b)
	if one.User != "@carol:localhost" {
		t.Errorf("carol is %s", one.User)
	}
	_, profile := m.ask(http.MethodGet, "/_matrix/client/v3/profile/"+one.User, one.Token, nil)
	mustContain(t, string(profile), "Carol Shaw")
	m.keepsMedia(one)
	m.takesAlerts(one)

	sessions := []*session{one}
	for _, way := range []struct {
		name string
		end  func()
	}{
		{"the logout", func() { carol.logOut(b) }},
		{"being suspended", func() { s.grange("person", "suspend", "carol") }},
	} {
		sessions = append(sessions, m.logInBy(b))
		way.end()
		for i, one := range sessions {
			for end := time.Now().Add(30 * time.Second); m.holds(one); time.Sleep(50 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatalf("half a minute after %s, session %d still holds", way.name, i)
				}
			}
		}
	}
}

var ldapRecipe = regexp.MustCompile(`(?s)\*\*Synapse\*\*.*?\n\n((?:    [^\n]*\n)+)`)

// With the text of docs/operate/ldap.md, Synapse finds members by LDAP, and lets them in with their own password or one
// that they made for such programs. They keep their accounts when they log in by way of a browser later.
func TestSynapseFindsMembersByLDAP(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "operate", "ldap.md"))
	must(t, err)
	recipe := ldapRecipe.FindSubmatch(page)
	if recipe == nil {
		t.Fatal("docs/operate/ldap.md has no recipe for Synapse")
	}
	s := start(t, withMembers)
	s.grange("group", "create", "directory")
	reader, carol := s.member("reader", "For programs", "directory"), s.member("carol", "Carol Shaw")
	m := s.newSynapse(func(address string) (text string) {
		text, carol.Issuer = s.matrixRecipe(address)
		return strings.NewReplacer(
			"\n    ", "\n", "ldaps://ldap.example.org", "ldap://"+s.ldap, "SECRET", reader.Password,
		).Replace("\n"+string(recipe[1])) + strings.Replace(text, "scopes:", "allow_existing_users: true\n    scopes:", 1)
	})
	logIn := func(password string) *session {
		return m.logIn(map[string]any{
			"type": "m.login.password", "password": password,
			"identifier": map[string]string{"type": "m.id.user", "user": "carol"},
		})
	}
	b := carol.browser(t, "")
	sessions := []*session{logIn(carol.Password), logIn(s.appPassword(b)), m.logInBy(b)}
	for i, one := range sessions {
		if one == nil || one.User != "@carol:localhost" {
			t.Errorf("login %d: %v", i, one)
		}
	}
	if logIn("another password") != nil {
		t.Error("she gets in with another password")
	}
	s.grange("person", "suspend", "carol")
	if logIn(carol.Password) != nil {
		t.Error("she gets in though she was suspended")
	}
}
