//go:build accept

package accept

import (
	"bytes"
	"fmt"
	"io/fs"
	"net"
	"net/smtp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"grange/internal/mail/imap/imaptest"
)

const adaPassword = "analytical engine"

// withoutNetwork runs a test in a process of its own that has loopback only: mail programs look names up and call home.
func withoutNetwork(t *testing.T, test func()) {
	const inside = "ACCEPT_WITHOUT_NETWORK"
	if os.Getenv(inside) != "" {
		test()
		return
	}
	if out, err := exec.Command("unshare", "-n", "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		t.Skipf("needs root, for a network namespace: %v: %s", err, out)
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "-n", "sh", "-c", `ip link set lo up && exec "$@"`, "sh", os.Args[0],
		"-test.v", "-test.run", "^"+t.Name()+"$", "-accept.grange", grangeBinary, fmt.Sprint("-accept.full=", *full))
	cmd.Env = append(os.Environ(), inside+"=1")
	t.Log(mustRun(t, cmd))
}

// postbox is a server with the mailbox of ada@example.org, for a test withoutNetwork.
type postbox struct {
	*server
	imap, smtp, console string
}

func startPostbox(t *testing.T, args ...string) *postbox {
	p := &postbox{imap: freeAddress(t), smtp: freeAddress(t), console: freeAddress(t)}
	p.server = start(t, withMembers, with("--imap-listen", p.imap, "--smtp-listen", p.smtp,
		"--console-listen", p.console, "--mail-trusted-clients", "127.0.0.1"), with(args...))
	p.grange("mail", "domain", "add", "example.org")
	p.grange("mail", "address", "add", "ada@example.org", "--person", "ada")
	return p
}

func (p *postbox) imapPort() string { return strings.TrimPrefix(p.imap, "127.0.0.1:") }

// inbox logs Ada in and selects it.
func (p *postbox) inbox() *imaptest.Client {
	raw, err := net.Dial("tcp", p.imap)
	must(p.t, err)
	p.t.Cleanup(func() { raw.Close() })
	c := imaptest.New(raw)
	p.do(c, "LOGIN ada %q", adaPassword)
	p.do(c, "SELECT INBOX")
	return c
}

func (p *postbox) do(c *imaptest.Client, format string, args ...any) []string {
	p.t.Helper()
	responses, err := c.Do(format, args...)
	must(p.t, err)
	return responses
}

// shows expects that a command is answered with a response.
func (p *postbox) shows(command, want string) {
	p.t.Helper()
	if got := p.do(p.inbox(), "%s", command); !slices.Contains(got, want) {
		p.t.Errorf("%s: got %q, want %q", command, got, want)
	}
}

func numberedLetter(n int) string {
	return fmt.Sprintf("From: Bob Writer <bob@example.net>\r\nTo: Ada <ada@example.org>\r\nSubject: letter %d.\r\n"+
		"Date: Mon, 7 Feb 1994 21:52:25 -0800\r\nMessage-ID: <%[1]d@example.net>\r\nMIME-Version: 1.0\r\n"+
		"Content-Type: text/plain; charset=utf-8\r\n\r\nThe text of number %[1]d.\r\n", n)
}

// withLetters stores the letters 1, 2 and 3.
func (p *postbox) withLetters() *postbox {
	c := p.inbox()
	for n := range 3 {
		p.do(c, "APPEND INBOX %s", imaptest.Literal(numberedLetter(n+1)))
	}
	return p
}

// maildirFile finds the file of a letter.
func maildirFile(t *testing.T, dir string, n int) string {
	t.Helper()
	files, _ := filepath.Glob(dir + "/INBOX/[cn]*/*")
	for _, file := range files {
		if text, _ := os.ReadFile(file); bytes.Contains(text, fmt.Appendf(nil, "The text of number %d.\n", n)) {
			return file
		}
	}
	t.Fatalf("letter %d is not among %v", n, files)
	return ""
}

// syncsBothWays has a program fetch the mailbox into a Maildir, and carry changes in both directions.
func syncsBothWays(t *testing.T, settings, program string, args ...string) {
	p, dir, file := startPostbox(t).withLetters(), t.TempDir(), filepath.Join(t.TempDir(), "settings")
	settings = strings.NewReplacer("PORT", p.imapPort(), "DIR", dir, "SECRET", adaPassword).Replace(settings)
	writeFile(t, file, []byte(settings))
	args = append(args, "-c", file)
	p.run(program, args...)
	first := maildirFile(t, dir, 1)
	must(t, os.Rename(first, strings.Replace(first, "/new/", "/cur/", 1)+"FS"))
	must(t, os.Remove(maildirFile(t, dir, 2)))
	writeFile(t, dir+"/Sent/new/1.written.here", []byte(strings.ReplaceAll(numberedLetter(4), "\r", "")))
	p.do(p.inbox(), `STORE 3 +FLAGS \Answered`)
	p.run(program, args...)
	p.run(program, args...)
	p.shows("UID SEARCH ALL", "* SEARCH 1 3")
	p.shows("UID SEARCH FLAGGED SEEN", "* SEARCH 1")
	p.shows("STATUS Sent (MESSAGES)", "* STATUS Sent (MESSAGES 1)")
	mustContain(t, maildirFile(t, dir, 3), ":2,R")
}

func TestMbsyncSyncsBothWays(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		syncsBothWays(t, "IMAPStore far\nHost 127.0.0.1\nPort PORT\nUser ada\nPass \"SECRET\"\nSSLType None\n"+
			"AuthMechs LOGIN\nTimeout 120\n\nMaildirStore near\nPath DIR/\nInbox DIR/INBOX\nSubFolders Verbatim\n\n"+
			"Channel all\nFar :far:\nNear :near:\nPatterns *\nCreate Both\nExpunge Both\nSyncState *\n", "mbsync", "-a")
	})
}

func TestOfflineIMAPSyncsBothWays(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		syncsBothWays(t, "[general]\naccounts = a\n[Account a]\nlocalrepository = near\nremoterepository = far\n"+
			"[Repository near]\ntype = Maildir\nlocalfolders = DIR\n[Repository far]\ntype = IMAP\nremotehost = 127.0.0.1\n"+
			"remoteport = PORT\nremoteuser = ada\nremotepass = SECRET\nssl = no\nstarttls = no\n", "offlineimap", "-o")
	})
}

// The second visit finds its way by QRESYNC. Both are compressed.
func TestNeomuttReadsFlagsAndMoves(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		p, dir := startPostbox(t).withLetters(), t.TempDir()
		visit := func(keys string) {
			writeFile(t, dir+"/rc", fmt.Appendf(nil, "set folder=imap://ada@%s/ spoolfile=+INBOX imap_pass=%q header_cache=%s\n"+
				"set ssl_starttls=no ssl_force_tls=no imap_qresync imap_condstore imap_deflate imap_authenticators=login\n"+
				"set delete=yes confirmappend=no wait_key=no sleep_time=0 sort=mailbox-order resolve=no mark_old=no\n"+
				"set imap_poll_timeout=0\npush '%s<quit>'\n", p.imap, adaPassword, dir, keys))
			p.run("script", "-qec", "stty rows 24 cols 80; TERM=vt100 neomutt -n -F "+dir+"/rc", "/dev/null")
		}
		visit("<first-entry><flag-message><next-entry><save-message><kill-line>+Archive<enter>")
		p.shows("UID SEARCH FLAGGED", "* SEARCH 1")
		p.shows("STATUS Archive (MESSAGES)", "* STATUS Archive (MESSAGES 1)")
		p.do(p.inbox(), "UID MOVE 1 Trash")
		visit("<first-entry><pipe-message>dd of=" + dir + "/read<enter>")
		read, err := os.ReadFile(dir + "/read")
		must(t, err)
		mustContain(t, string(read), "The text of number 3.")
	})
}

// mailScript runs a script of ./py that needs the mail clients.
func (p *postbox) mailScript(name string, args ...string) {
	p.t.Log(p.run("../../.tools/mail-clients/bin/python", append([]string{"py/" + name, adaPassword}, args...)...))
}

func TestJmapcReadsSendsAndIsToldOfNewMail(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		p := startPostbox(t).withLetters()
		p.mailScript("jmapc_mail.py", p.console, t.TempDir())
		p.shows("STATUS Sent (MESSAGES)", "* STATUS Sent (MESSAGES 1)")
	})
}

func TestImaplibAnnotatesReplacesAndSeesTheIDsOfJMAP(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		p := startPostbox(t).withLetters()
		p.mailScript("imaplib_extensions.py", p.imapPort(), p.console)
	})
}

func TestThunderbirdReadsFlagsMovesAndIsToldOfNewMail(t *testing.T) {
	if !*full {
		t.Skip("make test-long: slow, or needs a large program")
	}
	withoutNetwork(t, func() {
		p := startPostbox(t).withLetters()
		p.mailScript("thunderbird_imap.py", p.imapPort(), t.TempDir())
		p.shows("UID SEARCH FLAGGED", "* SEARCH 1")
		p.shows("UID SEARCH ALL", "* SEARCH 1 3 4")
		p.shows("STATUS Entw&APw-rfe (MESSAGES)", "* STATUS Entw&APw-rfe (MESSAGES 1)")
	})
}

func oddMessages(t *testing.T) (all []string) {
	files, _ := filepath.Glob("../../.tools/odd-mail/msg_*")
	if len(files) < 40 {
		t.Fatal("Python's test messages are missing; run scripts/test-deps")
	}
	for _, file := range files {
		raw, err := os.ReadFile(file)
		must(t, err)
		all = append(all, string(raw), strings.ReplaceAll(string(raw), "\n", "\r\n"))
	}
	everyByte := make([]byte, 256)
	for i := range everyByte {
		everyByte[i] = byte(i)
	}
	for charset := range strings.FieldsSeq("utf-7 utf-16 iso-8859-2 koi8-r shift_jis iso-2022-jp gb18030 big5 euc-kr x") {
		all = append(all, fmt.Sprintf("Subject: =?%s?b?/v8b?=\r\nContent-Type: text/html; charset=%[1]s\r\n\r\n%s",
			charset, everyByte))
	}
	return append(all, strings.Repeat("x", 1<<20), strings.Repeat("Content-Type: message/rfc822\r\n\r\n", 10_000),
		"To: "+strings.Repeat("somebody@example.net,\r\n ", 10_000)+"last@example.net\r\n\r\n",
		"Content-Type: multipart/mixed; boundary=a\r\n\r\n"+strings.Repeat("--a\r\n", 100_000),
		numberedLetter(0)+strings.Repeat("A line of a message of fifty million bytes, long\r\n", 1_000_000)+"The very end")
}

func TestOddMessagesComeBackByteForByteAfterACrash(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		p, messages := startPostbox(t), oddMessages(t)
		var literals []string
		for _, text := range messages {
			literals = append(literals, "~"+imaptest.Literal(text))
		}
		p.do(p.inbox(), "APPEND INBOX %s", strings.Join(literals, " "))
		p.kill()
		p.start()
		c := p.inbox()
		for i, want := range messages {
			if got := p.do(c, "FETCH %d (BODY.PEEK[] ENVELOPE BODYSTRUCTURE)", i+1); imaptest.Content(got[0]) != want {
				t.Errorf("got %.200q, want %.200q", got[0], want)
			}
		}
		p.do(c, "THREAD REFERENCES UTF-8 ALL")
		p.shows(`SORT (SIZE FROM) UTF-8 OR TO last@example BODY "the very end"`,
			fmt.Sprint("* SORT ", len(messages)-2, len(messages)))
	})
}

// The words have nothing twice in them, so compression would leave them as they are.
func TestNoWordOfAMessageIsOnTheDiskOrInTheLog(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		p := startPostbox(t, "--log-level", "debug")
		words := []any{"qzjxvkwbf", "wgyqhpzmk", "xkcvqjdzu", "jbqzwfyxg", "vhzqkxjpw", "zfwqgjvxy"}
		text := fmt.Sprintf("From: %s@example.net\r\nSubject: %s\r\nTo: %s@example.net\r\n\r\n%s\r\n", words[:4]...)
		for _, times := range []int{1, 50_000} { // in the index, and in blocks
			must(t, smtp.SendMail(p.smtp, nil, "bob@example.net", []string{"ada@example.org"},
				bytes.Repeat([]byte(text), times)))
		}
		c := p.inbox()
		p.do(c, "CREATE %s", words[4])
		p.do(c, "SUBSCRIBE %s", words[4])
		p.do(c, "SETMETADATA INBOX (/shared/%s %q)", words[0], words[1])
		p.do(c, "APPEND %s (%s) %s", words[4], words[5], imaptest.Literal(text))
		p.shows(fmt.Sprint("SEARCH BODY ", words[3]), "* SEARCH 1 2")
		p.kill()
		all := []byte(p.log())
		must(t, filepath.WalkDir(p.dataDir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() && !strings.Contains(path, "ballast") {
				var raw []byte
				raw, err = os.ReadFile(path)
				all = append(all, raw...)
			}
			return err
		}))
		if !bytes.Contains(all, []byte(accessKey)) {
			t.Error("what is not sealed was not found either")
		}
		for i, word := range words {
			if bytes.Contains(all, []byte(word.(string))) {
				t.Errorf("word %d can be read", i)
			}
		}
	})
}
