//go:build cluster

package cluster

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/smtp"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/sync/errgroup"

	"grange/internal/calendar/calendartest"
	"grange/internal/mail/imap/imaptest"
	"grange/internal/netx/s3sign"
	"grange/test/cluster/fleet"
)

const upgradeK2VAddress = "127.0.0.1:3904"

// serviceProbe stores something that is named by a tag through one node, and finds it again through another.
type serviceProbe struct {
	name        string
	write, read func(n *fleet.Node, tag string) error
}

// serviceUser uses every service of a cluster.
type serviceUser struct {
	t      *testing.T
	f      *fleet.Fleet
	wiki   *loginClient
	logins sync.Map // *browser by tag
	tags   []string

	voter   *voter
	hostKey ssh.PublicKey // the first that SFTP showed
}

func (u *serviceUser) file(name, content string) string {
	path := filepath.Join(u.t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		u.t.Error(err)
	}
	return path
}

func (u *serviceUser) run(n *fleet.Node, command string) error {
	_, err := n.Grange(u.t.Context(), strings.Fields(command)...)
	return err
}

func (u *serviceUser) prints(n *fleet.Node, command, want string) error {
	out, err := n.Grange(u.t.Context(), strings.Fields(command)...)
	if err == nil && !strings.Contains(out, want) {
		return fmt.Errorf("grange %s lacks %q: %s", command, want, out)
	}
	return err
}

// signed sends a request to S3 or K2V, and wants an answer that contains a text.
func (u *serviceUser) signed(n *fleet.Node, service, method, path, query, body, want string) error {
	host := map[string]string{"s3": n.S3(), "k2v": upgradeK2VAddress}[service]
	r, err := http.NewRequestWithContext(u.t.Context(), method, "http://"+host+path+"?"+query, strings.NewReader(body))
	if err != nil {
		return err
	}
	signer := s3sign.Signer{AccessKey: fleet.AccessKey, SecretKey: fleet.SecretKey, Region: fleet.Region, Service: service}
	hash := s3sign.Hash([]byte(body))
	authorization, date := signer.Header(method, host, path, query, hash, n.Now())
	r.Header = http.Header{
		"Authorization": {authorization}, "X-Amz-Date": {date}, "X-Amz-Content-Sha256": {hash},
		"Accept": {"application/octet-stream"},
	}
	answer, err := n.Client().Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode/100 != 2 || !strings.Contains(string(text), want)) {
		return fmt.Errorf("%s %s: %s %.200s", method, path, answer.Status, text)
	}
	return err
}

func (u *serviceUser) signedProbe(service string, place func(tag string) (path, query string), times int) serviceProbe {
	return serviceProbe{service, func(n *fleet.Node, tag string) error {
		path, query := place(tag)
		return u.signed(n, service, http.MethodPut, path, query, strings.Repeat(tag, times), "")
	}, func(n *fleet.Node, tag string) error {
		path, query := place(tag)
		return u.signed(n, service, http.MethodGet, path, query, "", strings.Repeat(tag, times))
	}}
}

func (u *serviceUser) davProbe(collection string, content func(tag string) string) serviceProbe {
	ask := func(n *fleet.Node, method, tag, body, want string) error {
		ctx, cancel := context.WithTimeout(u.t.Context(), 30*time.Second)
		defer cancel()
		status, text, _ := (&device{f: u.f, person: "ada", nodes: []int{n.Number}}).do(ctx, method, collection+tag, body)
		if status/100 != 2 || !strings.Contains(text, want) {
			return fmt.Errorf("%s: %d %.200s", method, status, text)
		}
		return nil
	}
	return serviceProbe{
		collection,
		func(n *fleet.Node, tag string) error { return ask(n, http.MethodPut, tag, content(tag), "") },
		func(n *fleet.Node, tag string) error { return ask(n, http.MethodGet, tag, "", tag) },
	}
}

func (u *serviceUser) mailProbe() serviceProbe {
	mail := &mailLoad{f: u.f}
	return serviceProbe{"mail", func(n *fleet.Node, tag string) error {
		return mail.connected(u.t.Context(), n.Number, mailIn, func(raw net.Conn) error {
			c, err := smtp.NewClient(raw, "localhost")
			if err != nil {
				return err
			}
			return sendLetter(c, "bob@example.net", "ada@example.org", tag)
		})
	}, func(n *fleet.Node, tag string) error {
		return mail.connected(u.t.Context(), n.Number, mailRead, func(raw net.Conn) error {
			c := imaptest.New(raw)
			_, loginErr := c.Do("LOGIN ada %q", mailPassword)
			_, selectErr := c.Do("SELECT INBOX")
			answer, err := c.Do("FETCH 1:* BODY.PEEK[TEXT]")
			if err = errors.Join(loginErr, selectErr, err); err == nil && !strings.Contains(fmt.Sprint(answer), tag) {
				return errors.New("the message is missing")
			}
			return err
		})
	}}
}

// loginProbe makes a person and logs her in. Her session must hold for the console and OIDC, and her password for LDAP.
func (u *serviceUser) loginProbe() serviceProbe {
	return serviceProbe{"people, console, OIDC and LDAP", func(n *fleet.Node, tag string) error {
		if err := u.run(n, "person create "+tag+" --password-file "+u.file("password", mailPassword)); err != nil {
			return err
		}
		b := new(browser)
		u.logins.Store(tag, b)
		_, _, err := b.ask(u.t.Context(), n, "/login", url.Values{"name": {tag}, "password": {mailPassword}})
		return err
	}, func(n *fleet.Node, tag string) error {
		stored, _ := u.logins.Load(tag)
		b := *stored.(*browser)
		if status, _, err := b.ask(u.t.Context(), n, "/account", nil); err != nil || status != http.StatusOK {
			return errors.Join(fmt.Errorf("her account page: status %d", status), err)
		}
		if u.wiki.logIn(u.t.Context(), &b, n.Number+1) == "" {
			return errors.New("no OIDC token")
		}
		return u.wiki.bind(u.t.Context(), n, tag, mailPassword)
	}}
}

// commandProbe writes and lists with commands, in which TAG is the tag and FILE a file with the content.
func (u *serviceUser) commandProbe(write, content, list string) serviceProbe {
	return serviceProbe{list, func(n *fleet.Node, tag string) error {
		file := u.file("input", strings.ReplaceAll(content, "TAG", tag))
		return u.run(n, strings.NewReplacer("TAG", tag, "FILE", file).Replace(write))
	}, func(n *fleet.Node, tag string) error { return u.prints(n, list, tag) }}
}

func (u *serviceUser) probes() []serviceProbe {
	year := fmt.Sprint(time.Now().Year())
	return []serviceProbe{
		u.signedProbe("s3", func(tag string) (string, string) { return "/objects/" + tag, "" }, 50_000),
		u.signedProbe("k2v", func(tag string) (string, string) { return "/objects/items", "sort_key=" + tag }, 1),
		u.mailProbe(), u.jmapProbe(), u.sieveProbe(), u.loginProbe(), u.sftpProbe(), u.voteProbe(),
		u.davProbe(davEvents, func(tag string) string { return string(calendartest.Event(tag, "DTSTART:20270101T100000Z")) }),
		u.davProbe(davCards, func(tag string) string {
			return "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:" + tag + "\r\nFN:" + tag + "\r\nEND:VCARD\r\n"
		}),
		u.davProbe(davFiles, func(tag string) string { return tag }),
		u.commandProbe("association members import FILE", "name\nTAG\n", "association members export"),
		u.commandProbe("association books import FILE", year+"-01-01,TAG,15.00,dues\n", "association books export"),
		u.commandProbe("kms key create TAG", "", "kms key list"),
		u.commandProbe("key create --name TAG --account ada", "", "key list"),
		{"sites", func(n *fleet.Node, tag string) error {
			return u.run(n, "site deploy --keep "+filepath.Dir(u.file("index.html", tag))+" --into "+tag+" blog")
		}, func(n *fleet.Node, tag string) error {
			status, text, err := visit(u.t.Context(), n, "/"+tag+"/")
			if err == nil && text != tag {
				return fmt.Errorf("%d %.200s", status, text)
			}
			return err
		}},
	}
}

// use writes something new in every service through a node. That node must then find all that was ever written, and
// the others what is new.
func (u *serviceUser) use(through *fleet.Node, when string) {
	u.t.Helper()
	tag := fmt.Sprintf("round%02d", len(u.tags))
	u.tags = append(u.tags, tag)
	var all errgroup.Group
	for _, p := range u.probes() {
		all.Go(func() error {
			if err := p.write(through, tag); err != nil {
				return fmt.Errorf("%s: write at node %d: %w", p.name, through.Number, err)
			}
			for _, n := range u.f.Nodes {
				tags := []string{tag}
				if n == through {
					tags = u.tags
				}
				for _, wanted := range tags {
					if err := p.read(n, wanted); err != nil {
						return fmt.Errorf("%s: read %s at node %d: %w", p.name, wanted, n.Number, err)
					}
				}
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		u.t.Fatalf("%s: %v", when, err)
	}
}

// restart starts a node again as a program.
func (u *serviceUser) restart(n *fleet.Node, program string) {
	u.t.Helper()
	must(u.t, n.Stop())
	n.Program = program
	must(u.t, n.Start(u.t.Context()))
}

func newEncryptionKey() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key)
	return base64.StdEncoding.EncodeToString(key) + "\n"
}

func TestEveryServiceKeepsItsDataThroughUpgradeRollbackAndKeyRotation(t *testing.T) {
	upgradeEveryService(t, lastRelease)
}

func TestEveryServiceKeepsItsDataThroughAnUpgradeThatSkipsARelease(t *testing.T) {
	longFormOnly(t, "builds an older release")
	upgradeEveryService(t, formatFourRelease)
}

// upgradeEveryService gives an encrypted cluster of a release data in every service. It is upgraded node by node,
// rolled back, and upgraded again, and every mix of the two programs reads all data and writes more. Then the upgrade
// is finished and the key is rotated. A backup that the release made still passes the drill.
func upgradeEveryService(t *testing.T, commit string) {
	old := release(t, commit)
	sideBySide(t, normalLoad)
	u := &serviceUser{t: t}
	firstKey, secondKey := newEncryptionKey(), newEncryptionKey()
	keyFile := u.file("keys", firstKey+secondKey)
	u.f = prepare(t, fleet.Config{Network: three(), Reads: mixedReads, Args: append([]string{
		"--encryption-key-file", keyFile, "--k2v-listen", upgradeK2VAddress, "--web-listen", webAddress,
		"--dav-listen", davAddress, "--smtp-listen", mailIn, "--imap-listen", mailRead, "--mail-resolver", mailResolver,
		"--mail-trusted-clients", "127.0.0.1", "--sftp-listen", upgradeSFTPAddress,
		"--managesieve-listen", upgradeSieveAddress,
	}, loginArgs...)})
	for _, n := range u.f.Nodes {
		n.Program = old
	}
	must(t, u.f.Form(t.Context()))
	must(t, u.f.Settled(t.Context()))
	first := u.f.Node(1)
	repository := t.TempDir() + " --passphrase-file " + u.file("passphrase", "a long passphrase for the paper")
	for _, command := range []string{
		"person create ada --password-file " + u.file("password", mailPassword), "mail domain add example.org",
		"mail address add ada@example.org --person ada", "bucket create papers --account ada",
		"site create blog --account ada", "site deploy " + filepath.Dir(u.file("index.html", "home")) + " blog",
		"backup init " + repository,
	} {
		must(t, u.run(first, command))
	}
	must(t, u.signed(first, "s3", http.MethodPut, "/objects", "", "", ""))
	u.wiki, u.voter = connectProgram(t, u.f), u.newVoter(first)
	u.use(first, "with the last release")
	must(t, u.run(first, "backup "+repository))

	for _, stage := range []struct{ name, program string }{{"upgrade", binary}, {"rollback", old}, {"upgrade", binary}} {
		for _, n := range u.f.Nodes {
			u.restart(n, stage.program)
			u.use(n, fmt.Sprintf("after the %s of node %d", stage.name, n.Number))
		}
		must(t, u.prints(first, "backup "+repository, "has")) // each program goes on from the other's backup
	}
	needNewerFormat := []string{"restore " + repository}
	if commit == formatFourRelease {
		must(t, u.prints(first, "status", "key rotation begins when the upgrade is finished"))
		needNewerFormat = append(needNewerFormat, "dns zone add example.org", "config set console.name=Choir",
			"list create garden@example.org --owner ada", "mail allow add friends.example")
	}
	for _, command := range needNewerFormat {
		if err := u.run(first, command); err == nil || !strings.Contains(err.Error(), "not before all nodes") {
			t.Errorf("%s, while a rollback is possible: %v", command, err)
		}
	}
	must(t, u.run(first, "upgrade finish --yes"))
	u.use(first, "after the upgrade was finished")

	restartAllWith := func(keys string) {
		must(t, os.WriteFile(keyFile, []byte(keys), 0o600))
		for _, n := range u.f.Nodes {
			u.restart(n, binary)
		}
	}
	restartAllWith(secondKey + firstKey)
	persist(t, func() error { return u.prints(first, "status", "may be dropped") })
	restartAllWith(secondKey)
	u.use(u.f.Node(2), "without the first key")
	backups, err := first.Grange(t.Context(), strings.Fields("backup list "+repository)...)
	must(t, err)
	oldest := strings.Fields(strings.Split(backups, "\n")[1])[0]
	must(t, u.prints(first, "backup drill --backup "+oldest+" "+repository, "can be restored"))
	must(t, u.run(first, "backup "+repository))
	must(t, u.prints(first, "backup drill "+repository, "can be restored"))
}
