//go:build cluster

package cluster

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"grange/internal/calendar/calendartest"
	"grange/internal/mail/imap/imaptest"
	"grange/internal/netx/s3sign"
	"grange/test/cluster/fleet"
	"grange/test/cluster/s3"
)

const (
	lmtpAddress, sieveAddress = "127.0.0.1:2424", "127.0.0.1:4190"
	sftpAddress               = "127.0.0.1:2222"

	eventPath = davEvents + "picnic.ics"
	filePath  = "/files/papers/minutes.txt"
)

// minutes is long enough to be stored in blocks.
var minutes = strings.Repeat("The minutes of the assembly.\n", 50_000)

// outageSite is the first of three sites, with every service on and clients on its own host. Ada has a message, a file
// and an event there.
type outageSite struct {
	t           *testing.T
	f           *fleet.Fleet
	n           *fleet.Node
	cookie      string // of Ada's session from before the cut
	routeCookie string // of the same session, at the host of a route
	wiki        *loginClient
}

func newOutageSite(t *testing.T, args ...string) *outageSite {
	f := start(t, fleet.Config{Network: three(), Args: append(append(args, loginArgs...),
		"--smtp-listen", mailIn, "--submission-listen", mailSubmission, "--imap-listen", mailRead,
		"--lmtp-listen", lmtpAddress, "--managesieve-listen", sieveAddress, "--sftp-listen", sftpAddress,
		"--dav-listen", davAddress, "--web-listen", webAddress, "--k2v-listen", k2vAddress,
		"--mail-resolver", mailResolver, "--mail-trusted-clients", "127.0.0.1",
	)})
	s := &outageSite{t: t, f: f, n: f.Node(1), wiki: connectProgram(t, f)}
	dir := t.TempDir()
	file := filepath.Join(dir, "index.html")
	must(t, os.WriteFile(file, []byte(mailPassword), 0o600))
	for _, command := range []string{
		"person create ada --password-file " + file, "person create bob --password-file " + file,
		"mail domain add example.org", "mail address add ada@example.org --person ada",
		"bucket create papers --account ada", "site create blog --account ada", "site deploy " + dir + " blog",
		"route add wiki.example.org --to http://127.0.0.1:9 --zone zone-1 --login *",
		"route add chat.example.org --to http://127.0.0.1:9 --zone zone-2",
	} {
		_, err := s.n.Grange(t.Context(), strings.Fields(command)...)
		must(t, err)
	}
	s.expect("LMTP", s.lines(lmtpAddress)("LHLO a", "MAIL FROM:<a@example.net>", "RCPT TO:<ada@example.org>", "DATA",
		"Subject: Picnic\r\n\r\nOn Sunday.\r\n."), "^250")
	s.expect("PUT", s.dav("PUT", filePath, minutes), "^201")
	s.expect("PUT", s.dav("PUT", eventPath, string(calendartest.Event("picnic", "DTSTART:20300101T100000Z"))), "^201")
	s.expect("S3", s.s3(s.n.S3(), "s3", s3.Request{Method: "PUT", Bucket: "things"}), "^200")
	s.expect("S3", s.s3(s.n.S3(), "s3", s3.Request{Method: "PUT", Bucket: "things", Key: "a"}), "^200")
	s.cookie = s.logIn("ada")
	s.routeCookie = s.enterRoute()
	return s
}

// enterRoute follows the redirects of a route's login, and gives the cookie that results.
func (s *outageSite) enterRoute() string {
	location := func(answer string) string {
		_, rest, _ := strings.Cut(regexp.MustCompile(`Location: http://\S+`).FindString(answer), "//")
		return rest[max(0, strings.IndexByte(rest, '/')):]
	}
	cookie := func(answer string) string {
		return strings.TrimPrefix(regexp.MustCompile(`Set-Cookie: [^;]+`).FindString(answer), "Set-Cookie: ")
	}
	first := s.http("GET", webAddress, nil, "Host", "wiki.example.org", "Accept", "text/html")
	pass := s.page(s.cookie, location(first))
	ticket := strings.ReplaceAll(regexp.MustCompile(`/\.well-known/grange/login\?ticket=[^"\s]+`).FindString(pass), "&amp;", "&")
	return cookie(s.http("GET", webAddress+ticket, nil, "Host", "wiki.example.org", "Cookie", cookie(first)))
}

func (s *outageSite) expect(what, got, pattern string) {
	s.t.Helper()
	if !regexp.MustCompile("(?s)" + pattern).MatchString(got) {
		s.t.Errorf("%s: got %.1500q, want %s", what, got, pattern)
	}
}

// await repeats a question until its answer matches.
func (s *outageSite) await(ask func() string, pattern string) {
	s.t.Helper()
	persist(s.t, func() error {
		if got := ask(); !regexp.MustCompile("(?s)" + pattern).MatchString(got) {
			return fmt.Errorf("got %.600q, want %s", got, pattern)
		}
		return nil
	})
}

func (s *outageSite) dial(address string) net.Conn {
	var c net.Conn
	if err := s.f.Net.In(1, func() (err error) { c, err = net.Dial("tcp", address); return err }); err != nil {
		s.t.Error(err)
		c, _ = net.Pipe()
	}
	s.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(2 * time.Minute))
	return c
}

// lastLine ends an answer of SMTP or ManageSieve.
var lastLine = regexp.MustCompile(`^(\d\d\d |OK|NO|BYE)`)

// lines connects by SMTP, LMTP or ManageSieve. The function sends commands until one fails, and gives the last answer.
func (s *outageSite) lines(address string) func(commands ...string) string {
	c := s.dial(address)
	in := bufio.NewReader(c)
	answer := func() string {
		for {
			line, err := in.ReadString('\n')
			if err != nil {
				return err.Error()
			}
			if lastLine.MatchString(line) {
				return line
			}
		}
	}
	answer()
	return func(commands ...string) (last string) {
		for _, command := range commands {
			fmt.Fprintf(c, "%s\r\n", command)
			last = answer()
			if !strings.ContainsAny(last[:1], "23O") {
				break
			}
		}
		return last
	}
}

var plainLogin = base64.StdEncoding.EncodeToString([]byte("\x00ada\x00" + mailPassword))

// imap connects. The function sends commands until one fails, and gives all responses.
func (s *outageSite) imap() (*imaptest.Client, func(commands ...string) string) {
	c := imaptest.New(s.dial(mailRead))
	return c, func(commands ...string) string {
		var all []string
		for _, command := range commands {
			responses, err := c.Do("%s", command)
			all = append(all, responses...)
			if err != nil {
				break
			}
		}
		return strings.Join(all, "\n")
	}
}

var imapLogin = fmt.Sprintf("LOGIN ada %q", mailPassword)

// sftp logs in. The text is the server's banners and the error.
func (s *outageSite) sftp() (_ *sftp.Client, said string) {
	conn, channels, requests, err := ssh.NewClientConn(s.dial(sftpAddress), sftpAddress, &ssh.ClientConfig{
		User: "ada", Auth: []ssh.AuthMethod{ssh.Password(mailPassword)},
		HostKeyCallback: func(string, net.Addr, ssh.PublicKey) error { return nil },
		BannerCallback:  func(text string) error { said += text; return nil },
	})
	if err != nil {
		return nil, said + err.Error()
	}
	client, err := sftp.NewClient(ssh.NewClient(conn, channels, requests))
	return client, fmt.Sprint(said, err)
}

// http gives the status, the headers and the body of an answer as one text. header has names and values.
func (s *outageSite) http(method, address string, body io.Reader, header ...string) string {
	r, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+address, body)
	if err != nil {
		return err.Error()
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	r.Host = cmp.Or(r.Header.Get("Host"), r.Host)
	resp, err := s.n.Client().Transport.RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	var text strings.Builder
	fmt.Fprintln(&text, resp.StatusCode)
	resp.Header.Write(&text)
	if _, err := io.Copy(&text, resp.Body); err != nil {
		return err.Error()
	}
	return text.String()
}

var basicLogin = "Basic " + base64.StdEncoding.EncodeToString([]byte("ada:"+mailPassword))

func (s *outageSite) dav(method, path, body string) string {
	return s.http(method, davAddress+path, strings.NewReader(body), "Authorization", basicLogin, "Depth", "1")
}

func (s *outageSite) page(cookie, path string, header ...string) string {
	return s.http("GET", consoleAddress+path, nil, append(header, "Cookie", cookie)...)
}

func (s *outageSite) form(cookie, path string, fields url.Values) string {
	return s.http("POST", consoleAddress+path, strings.NewReader(fields.Encode()), "Cookie", cookie,
		"Content-Type", "application/x-www-form-urlencoded", "Sec-Fetch-Site", "same-origin")
}

func (s *outageSite) tryLogin(name string) string {
	return s.form("", "/login", url.Values{"name": {name}, "password": {mailPassword}})
}

func (s *outageSite) logIn(name string) (cookie string) {
	s.t.Helper()
	answer := s.tryLogin(name)
	s.expect("login", answer, "^303")
	return regexp.MustCompile(`grange-session=[^;]+`).FindString(answer)
}

func (s *outageSite) jmapSession() string {
	return s.http("GET", consoleAddress+"/.well-known/jmap", nil, "Authorization", basicLogin)
}

func (s *outageSite) jmap(method, arguments string) string {
	account := regexp.MustCompile(`"accounts":\{("[^"]+")`).FindStringSubmatch(s.jmapSession())
	if account == nil {
		return "no account"
	}
	body := fmt.Sprintf(`{"using":["urn:ietf:params:jmap:core","urn:ietf:params:jmap:mail"],`+
		`"methodCalls":[[%q,{"accountId":%s%s},"0"]]}`, method, account[1], arguments)
	return s.http("POST", consoleAddress+"/jmap/api", strings.NewReader(body), "Authorization", basicLogin,
		"Content-Type", "application/json")
}

func (s *outageSite) s3(host, service string, r s3.Request) string {
	signer := &s3sign.Signer{
		AccessKey: fleet.AccessKey, SecretKey: fleet.SecretKey, Region: fleet.Region, Service: service,
	}
	a, err := (&s3.Client{HTTP: s.n.Client(), Host: host, Now: s.n.Now, Signer: signer}).Do(s.t.Context(), r)
	return fmt.Sprintf("%d %s %v", a.Status, a.Body, err)
}

func (s *outageSite) getObject() string {
	return s.s3(s.n.S3(), "s3", s3.Request{Method: "GET", Bucket: "things", Key: "a"})
}

// outageProbe is a question to the site, and a pattern for its answer.
type outageProbe struct {
	name, want string
	ask        func() string
}

// probe asks all questions at the same time. The answers must be there within a time.
func (s *outageSite) probe(within time.Duration, probes []outageProbe) {
	s.t.Helper()
	began := time.Now()
	var all sync.WaitGroup
	for _, p := range probes {
		all.Go(func() {
			s.expect(p.name, p.ask(), p.want)
			if took := time.Since(began); took > within {
				s.t.Errorf("%s: the answer took %v", p.name, took)
			}
		})
	}
	all.Wait()
	s.t.Logf("the last of %d answers came after %v", len(probes), time.Since(began).Round(time.Millisecond))
}
