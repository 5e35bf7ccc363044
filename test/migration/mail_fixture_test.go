//go:build migration

package migration

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	netsmtp "net/smtp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/emersion/go-smtp"
)

// dovecotSettings are for Dovecot 2.3. They take its directory and its address.
const dovecotSettings = `base_dir = %[1]s/run
state_dir = %[1]s/state
log_path = /dev/stderr
info_log_path = /dev/null
listen = %[2]s
protocols = imap sieve
ssl_cert = <%[1]s/certificate.pem
ssl_key = <%[1]s/key.pem
disable_plaintext_auth = no
default_internal_user = daemon
default_internal_group = daemon
default_login_user = nobody
mail_location = maildir:~/Maildir
mail_fsync = never
auth_master_user_separator = *
auth_failure_delay = 0
passdb {
  driver = passwd-file
  args = %[1]s/masters
  master = yes
  result_success = continue
}
passdb {
  driver = passwd-file
  args = %[1]s/users
}
userdb {
  driver = static
  args = uid=4321 gid=4321 home=%[1]s/home/%%n
}
namespace inbox {
  inbox = yes
  mailbox "Sent Items" {
    special_use = \Sent
  }
}
service anvil {
  unix_listener anvil-auth-penalty {
    mode = 0
  }
}
`

const (
	dovecotUser = 4321
	// mbsyncMembers is how many members have a mail client's state.
	mbsyncMembers = 3
	oldMailScript = "require \"fileinto\";\r\nif header :contains \"subject\" \"minutes\" { fileinto \"Sent Items\"; }\r\n"
)

var oldMailDate = time.Date(2019, 5, 4, 12, 0, 0, 0, time.UTC)

// oldMail is Dovecot, with an SMTP server that delivers into its Maildirs and refuses unknown recipients.
type oldMail struct {
	t         testing.TB
	host, dir string
	members   []member
	delivered atomic.Int64
}

// startOldMail gives each member three folders, a Sieve script and an alias, and the first few an mbsync state.
func startOldMail(t *testing.T, members []member) *oldMail {
	m := newOldMail(t, members)
	virtual := mailDomain + " anything\n"
	for i, one := range members {
		m.writeFolder(one, "", uint32(1_500_000_000+i), 12, 300)
		m.writeFolder(one, ".Sent Items", uint32(1_510_000_000+i), 2, 40_000)
		m.writeFolder(one, ".Projets.&AMk-t&AOk-", uint32(1_520_000_000+i), 3, 300)
		writeFile(t, filepath.Join(m.home(one), "Maildir/subscriptions"), "V\t2\n\nINBOX\nSent Items\n")
		writeFile(t, filepath.Join(m.home(one), "sieve/main.sieve"), oldMailScript)
		must(t, os.Symlink("sieve/main.sieve", filepath.Join(m.home(one), ".dovecot.sieve")))
		virtual += fmt.Sprintf("alias.%s %s\n", one.address(), one.address())
	}
	writeFile(t, filepath.Join(m.dir, "virtual"), virtual)
	m.start()
	for _, one := range members[:min(len(members), mbsyncMembers)] {
		m.mbsync(one, m.host, m.clientDir(one))
	}
	return m
}

func newOldMail(t testing.TB, members []member) *oldMail {
	return &oldMail{t: t, host: newHost(), dir: newDirectory(t), members: members}
}

func (m *oldMail) home(one member) string { return filepath.Join(m.dir, "home", one.Login) }

func (m *oldMail) clientDir(one member) string { return filepath.Join(m.dir, "clients", one.Login) }

// writeFolder writes messages of about a size, whose UIDs have gaps.
func (m *oldMail) writeFolder(one member, folder string, validity uint32, messages, size int) {
	dir := filepath.Join(m.home(one), "Maildir", folder)
	for _, sub := range []string{"cur", "new", "tmp"} {
		must(m.t, os.MkdirAll(filepath.Join(dir, sub), 0o700))
	}
	var list strings.Builder
	fmt.Fprintf(&list, "3 V%d N%d\n", validity, 3*messages+10)
	body := strings.Repeat("The plums are ripe, and so are the pears. Who brings a ladder?\n", size/63)
	for i := 1; i <= messages; i++ {
		base := fmt.Sprintf("%d.M%dP%d.old", oldMailDate.Unix(), i, validity)
		text := fmt.Sprintf("Message-ID: <%s@example.net>\nFrom: zoe@example.net\nTo: %s\nSubject: Harvest %d\n\n%s",
			base, one.address(), i, body)
		file := filepath.Join(dir, "cur", base+":2,"+[]string{"S", "", "FSa", "RS"}[i%4])
		must(m.t, os.WriteFile(file, []byte(text), 0o600))
		date := oldMailDate.Add(time.Duration(i) * time.Hour)
		must(m.t, os.Chtimes(file, date, date))
		fmt.Fprintf(&list, "%d :%s\n", 3*i, base)
	}
	writeFile(m.t, filepath.Join(dir, "dovecot-uidlist"), list.String())
	writeFile(m.t, filepath.Join(dir, "dovecot-keywords"), "0 $Label1\n")
}

func (m *oldMail) start() {
	t := m.t
	var users strings.Builder
	for _, one := range m.members {
		fmt.Fprintf(&users, "%s:{PLAIN}%s\n", one.Login, one.Password)
	}
	writeFile(t, filepath.Join(m.dir, "users"), users.String())
	writeFile(t, filepath.Join(m.dir, "masters"), "master:{PLAIN}master secret\n")
	must(t, os.WriteFile(filepath.Join(m.dir, "master-password"), []byte("master secret\n"), 0o600))
	m.writeCertificate()
	must(t, filepath.WalkDir(filepath.Join(m.dir, "home"), func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, dovecotUser, dovecotUser))
	}))
	settings := writeFile(t, filepath.Join(m.dir, "dovecot.conf"), fmt.Sprintf(dovecotSettings, m.dir, m.host))
	startServer(t, exec.CommandContext(t.Context(), "/usr/sbin/dovecot", "-F", "-c", settings), m.host+":143")

	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) {
		return &oldMailSession{server: m}, nil
	}))
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", m.host+":25")
	must(t, err)
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

func (m *oldMail) writeCertificate() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(m.t, err)
	template := &x509.Certificate{
		IPAddresses: []net.IP{net.ParseIP(m.host)}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().AddDate(0, 0, 1), IsCA: true, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "old mail server"
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(m.t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(m.t, err)
	for file, block := range map[string]*pem.Block{
		"certificate.pem": {Type: "CERTIFICATE", Bytes: certificate}, "key.pem": {Type: "PRIVATE KEY", Bytes: private},
	} {
		writeFile(m.t, filepath.Join(m.dir, file), string(pem.EncodeToMemory(block)))
	}
}

type oldMailSession struct {
	server *oldMail
	to     []member
}

func (s *oldMailSession) Reset()                               { s.to = nil }
func (s *oldMailSession) Logout() error                        { return nil }
func (s *oldMailSession) Mail(string, *smtp.MailOptions) error { return nil }

func (s *oldMailSession) Rcpt(to string, _ *smtp.RcptOptions) error {
	to = strings.TrimPrefix(to, "alias.")
	at := slices.IndexFunc(s.server.members, func(one member) bool { return one.address() == to })
	if at < 0 {
		return &smtp.SMTPError{Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1}, Message: "User unknown"}
	}
	s.to = append(s.to, s.server.members[at])
	return nil
}

func (s *oldMailSession) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	for _, one := range s.to {
		name := fmt.Sprintf("%d.%s.old", time.Now().Unix(), rand.Text())
		dir := filepath.Join(s.server.home(one), "Maildir")
		draft := filepath.Join(dir, "tmp", name)
		err = errors.Join(err, os.WriteFile(draft, bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), 0o600),
			os.Chown(draft, dovecotUser, dovecotUser), os.Rename(draft, filepath.Join(dir, "new", name)))
		s.server.delivered.Add(1)
	}
	return err
}

// sendMail delivers a message from outside, to a node or to the old server.
func sendMail(host, to, subject string) error {
	text := fmt.Sprintf("Message-ID: <%s@example.net>\r\nFrom: zoe@example.net\r\nSubject: %s\r\n\r\nHello\r\n",
		rand.Text(), subject)
	c, err := netsmtp.Dial(host + ":25")
	if err != nil {
		return err
	}
	defer c.Close()
	if err := errors.Join(c.Hello("mx.example.net"), c.Mail("zoe@example.net"), c.Rcpt(to)); err != nil {
		return err
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	io.WriteString(w, text)
	return w.Close()
}

// planEntry holds each mailbox at the old server until it is copied, and then switches it.
func (m *oldMail) planEntry() string {
	return m.entry(`url = "imaps://`+m.host+`"`) + m.cutover(`switched = ["*"]`)
}

// entry has all accounts, with their scripts and aliases, and more lines.
func (m *oldMail) entry(lines ...string) string {
	return fmt.Sprintf(`[[mail]]
master_user = "master"
password_file = "%[1]s/master-password"
ca_file = "%[1]s/certificate.pem"
sieve = "sieve://%[2]s"
aliases = "%[1]s/virtual"
skip = ["root1", "wiki"] # an administrator, and the directory's service account
%[3]s
`, m.dir, m.host, strings.Join(lines, "\n"))
}

func (m *oldMail) cutover(lines ...string) string {
	return fmt.Sprintf("[mail.cutover]\ndomains = [%q]\nold_server = \"smtp://%s\"\n%s\n",
		mailDomain, m.host, strings.Join(lines, "\n"))
}

// mbsync pulls a member's mail from a server into a directory, and returns the dialogue.
func (m *oldMail) mbsync(one member, host, dir string) string {
	m.t.Helper()
	must(m.t, os.MkdirAll(dir, 0o700))
	settings := writeFile(m.t, filepath.Join(newDirectory(m.t), "mbsyncrc"), fmt.Sprintf(`%s
MaildirStore near
Path %[2]s/
Inbox %[2]s/INBOX
SubFolders Verbatim

Channel mail
Far :far:
Near :near:
Patterns *
Sync Pull
Create Near
SyncState *
`, mbsyncStore("far", one, host), dir))
	out, err := exec.CommandContext(m.t.Context(), "mbsync", "-c", settings, "-Dn", "mail").CombinedOutput()
	if err != nil {
		m.t.Fatalf("mbsync of %s at %s: %v\n%s", one.Login, host, err, out[max(0, len(out)-2000):])
	}
	return string(out)
}

func mbsyncStore(name string, one member, host string) string {
	return fmt.Sprintf("IMAPStore %s\nHost %s\nUser %s\nPass %s\nSSLType None\nAuthMechs LOGIN\n",
		name, host, one.Login, one.Password)
}

// clientMessages lists the message files that mbsync keeps. Their names hold their flags.
func clientMessages(t testing.TB, dir string) (files []string) {
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if sub := filepath.Base(filepath.Dir(path)); err == nil && !e.IsDir() && (sub == "cur" || sub == "new") {
			files = append(files, path)
		}
		return err
	}))
	return files
}

// checkMoved points copies of the mbsync states at a node. They must keep every message with its flags, and fetch
// only what has arrived since. It logs those members in, so their keys leave escrow.
func (m *oldMail) checkMoved(t *testing.T, n *node) {
	t.Helper()
	for _, one := range m.members[:min(len(m.members), mbsyncMembers)] {
		for _, text := range m.pullFrom(t, n, one) {
			if strings.Contains(text, "Subject: Harvest") {
				t.Errorf("mbsync of %s has fetched again:\n%.200s", one.Login, text)
			}
		}
	}
}

// pullFrom returns the messages that a copy of a member's mbsync state fetches from a node.
func (m *oldMail) pullFrom(t *testing.T, n *node, one member) (fetched []string) {
	t.Helper()
	dir := filepath.Join(newDirectory(t), "mail")
	must(t, os.CopyFS(dir, os.DirFS(m.clientDir(one))))
	before := clientMessages(t, dir)
	if len(before) == 0 {
		t.Fatalf("%s has no mbsync state", one.Login)
	}
	m.mbsync(one, n.host, dir)
	after := clientMessages(t, dir)
	for _, file := range before {
		if !slices.Contains(after, file) {
			t.Errorf("mbsync of %s has deleted %s, or changed its flags", one.Login, file)
		}
	}
	for _, file := range after {
		if !slices.Contains(before, file) {
			text, err := os.ReadFile(filepath.Join(dir, file))
			must(t, err)
			fetched = append(fetched, string(text))
		}
	}
	return fetched
}
