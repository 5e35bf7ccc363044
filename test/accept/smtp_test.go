//go:build accept

package accept

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"grange/internal/mail/mta/mtatest"
)

// postOffice is a server at 127.0.0.2 with the usual ports, and the DNS of its world, for a test withoutNetwork. It
// trusts the client 127.0.0.1 only.
type postOffice struct {
	*postbox
	t          *testing.T
	dns        *mtatest.DNS
	dir, tools string
}

func startPostOffice(t *testing.T, args ...string) *postOffice {
	tools, err := filepath.Abs("../../.tools/mail-servers")
	must(t, err)
	p := &postOffice{t: t, dns: mtatest.NewDNS(t, "127.0.0.1:53"), dir: t.TempDir(), tools: tools}
	must(t, os.Chmod(p.dir, 0o755))
	p.write("resolv.conf", "nameserver 127.0.0.1\noptions edns0 trust-ad\n")

	c := mtatest.NewInternet(t).Certificate("mail.example.org", "mx.far.test")
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	must(t, err)
	both := p.write("tls.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))+
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Leaf.Raw})))
	p.postbox = startPostbox(t, append(args, "--mail-host", "mail.example.org", "--mail-resolver", "127.0.0.1:53",
		"--submission-listen", "127.0.0.2:587", "--submission-tls-listen", "127.0.0.2:465", "--lmtp-listen", "127.0.0.2:24",
		"--smtp-listen", "127.0.0.2:25", "--mail-private-targets", "127.0.0.3", "--name", "barn",
		"--tls-cert-file", both, "--tls-key-file", both)...)

	p.dns.Sign("far.test")
	p.dns.Set("mail.example.org. A 127.0.0.2", "2.0.0.127.in-addr.arpa. PTR mail.example.org.",
		"far.test. MX 10 mx.far.test.", "mx.far.test. A 127.0.0.3", "3.0.0.127.in-addr.arpa. PTR mx.far.test.",
		`far.test. TXT "v=spf1 mx -all"`, `_dmarc.far.test. TXT "v=DMARC1; p=reject"`,
		fmt.Sprintf("_25._tcp.mx.far.test. TLSA 3 1 1 %x", sha256.Sum256(c.Leaf.RawSubjectPublicKeyInfo)))
	missing, _, err := p.tryGrange("mail", "check")
	if err == nil {
		t.Errorf("the check passes without any record:\n%s", missing)
	}
	p.dns.Set(regexp.MustCompile(`(?m)^\S+ 3600 IN .*`).FindAllString(missing, -1)...)
	mustContain(t, missing, "senders get no secure connection with a valid certificate")
	p.env = append(p.env, "SSL_CERT_FILE="+both)
	p.kill()
	p.start()
	// The filter that a test names is not running yet, and nothing else is amiss.
	checked, _, _ := p.tryGrange("mail", "check")
	problems := strings.Join(regexp.MustCompile(`(?m)^.* (advised|wrong|unknown): .*$`).FindAllString(checked, -1), "\n")
	mustContain(t, problems, "the filter does not scan")
	mustNotContain(t, problems, "\n")
	return p
}

func (p *postOffice) write(name, text string) string {
	path := filepath.Join(p.dir, name)
	must(p.t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "TOOLS", p.tools)), 0o644))
	return path
}

// shell has the unpacked programs, the test's DNS, and the test's directory as /mnt, where other users can reach it.
// All that it starts ends with it.
func (p *postOffice) shell(script string) *exec.Cmd {
	cmd := exec.Command("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", `
		mount --bind "$0" /mnt; mount --bind /mnt/resolv.conf /etc/resolv.conf; cd /mnt
		libraries=$(echo "$1"/usr/lib/*-linux-gnu*)
		export PATH="$1/usr/sbin:$1/usr/bin:$PATH" LD_LIBRARY_PATH="$1/usr/lib:$1/usr/lib/postfix:$1/usr/lib/rspamd:$libraries"
		export PERL5LIB="$(echo "$libraries"/perl5/*)" MAIL_CONFIG=/mnt
		`+script, p.dir, p.tools)
	cmd.Env = cleanEnv(p.t)
	return cmd
}

// daemon runs until the test ends.
func (p *postOffice) daemon(address, script string) {
	log, err := os.CreateTemp(p.dir, "log")
	must(p.t, err)
	said := func() string {
		text, _ := os.ReadFile(log.Name())
		return tail(string(text), 40)
	}
	cmd := p.shell(script + "; exit") // the shell stays: a program that changes its user would outlive the test
	cmd.Stdout, cmd.Stderr = log, log
	running := spawn(p.t, cmd)
	p.t.Cleanup(func() {
		cmd.Process.Kill()
		<-running.done
		if log.Close(); p.t.Failed() {
			p.t.Log(said())
		}
	})
	eventually(p.t, func() bool {
		select {
		case <-running.done:
			p.t.Fatalf("%s: %v", script, running.err)
		default:
		}
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	}, said)
}

// swaks sends from zoe@far.test to Ada, unless the arguments say something else, and expects a reply.
func (p *postOffice) swaks(args, want string) string {
	p.t.Helper()
	said, _ := p.shell("swaks --suppress-data --timeout 120 --helo mx.far.test --server 127.0.0.2 --from zoe@far.test " +
		"--to ada@example.org " + args).CombinedOutput()
	mustContain(p.t, string(said), want)
	return string(said)
}

const (
	asAda   = "--from ada@example.org --auth-user ada@example.org --auth-password '" + adaPassword + "' "
	fromFar = "--local-interface 127.0.0.3 "
	taken   = "250 2.0.0 OK: queued as "
)

// arrived waits for Ada's nth message.
func (p *postOffice) arrived(n int) string {
	p.t.Helper()
	c, text := p.inbox(), ""
	eventually(p.t, func() bool {
		p.do(c, "NOOP")
		text = strings.Join(p.do(c, "UID FETCH %d BODY.PEEK[]", n), "")
		return strings.Contains(text, "BODY[]")
	}, func() string { return p.grange("mail", "trace") })
	return text
}

const postfixSettings = `compatibility_level = 3.6
daemon_directory = TOOLS/usr/lib/postfix/sbin
shlib_directory = TOOLS/usr/lib/postfix
meta_directory = /mnt
queue_directory = /mnt/queue
data_directory = /mnt/data
mail_owner = daemon
setgid_group = mail
import_environment = MAIL_CONFIG LD_LIBRARY_PATH POSTLOG_SERVICE POSTLOG_HOSTNAME
maillog_file = /dev/stdout
myhostname = mx.far.test
mydestination =
alias_maps =
inet_interfaces = 127.0.0.3
inet_protocols = ipv4
mynetworks = 127.0.0.1
virtual_mailbox_domains = far.test
virtual_mailbox_base = /mnt/boxes
virtual_mailbox_maps = inline:{zoe@far.test=zoe/}
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534
message_size_limit = 0
virtual_mailbox_limit = 0
transport_maps = inline:{ada+lmtp@example.org=lmtp:inet:[127.0.0.2]:24}
lmtp_bind_address = 127.0.0.1
smtp_bind_address = 127.0.0.3
smtp_tls_security_level = encrypt
smtpd_tls_security_level = may
smtpd_tls_chain_files = /mnt/tls.pem
smtpd_milters = inet:127.0.0.1:8891
smtpd_sender_restrictions = permit_mynetworks reject_unknown_client_hostname reject_unknown_helo_hostname
strict_rfc821_envelopes = yes
`

const postfixServices = `25 inet n - n - - smtpd
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
tlsmgr unix - - n - 1 tlsmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
proxymap unix - - n - - proxymap
anvil unix - - n - 1 anvil
scache unix - - n - 1 scache
smtp unix - - n - - smtp
lmtp unix - - n - - lmtp
virtual unix - n n - - virtual
postlog unix-dgram n - n - 1 postlogd
`

// startOpenDKIM signs what 127.0.0.1 sends as far.test, and verifies all else.
func (p *postOffice) startOpenDKIM() {
	p.dns.Set("$ORIGIN far.test.\n" + mustRun(p.t, p.shell("opendkim-genkey -d far.test -s s 2>/dev/null; cat s.txt")))
	p.write("opendkim.conf", "Socket inet:8891@127.0.0.1\nDomain far.test\nSelector s\nKeyFile /mnt/s.private\n"+
		"RequireSafeKeys no\nAuthservID opendkim\nNameservers 127.0.0.1\nDNSTimeout 60\nResolverConfiguration /mnt/unbound\n")
	p.write("unbound", "server:\n local-zone: \"test.\" nodefault\n")
	p.daemon("127.0.0.1:8891", "opendkim -f -x opendkim.conf")
}

// startPostfix serves far.test at 127.0.0.3.
func (p *postOffice) startPostfix() {
	p.write("main.cf", postfixSettings)
	p.write("master.cf", postfixServices)
	p.daemon("127.0.0.3:25", `mkdir queue data boxes; touch -d yesterday main.cf master.cf dynamicmaps.cf
		ip address add 127.0.0.3/8 dev lo
		(cd queue; mkdir pid private public incoming active deferred defer bounce corrupt hold trace)
		chown daemon data queue/*; chown 65534 boxes; "$1"/usr/lib/postfix/sbin/master -d -s`)
}

// zoeGets waits for her only new message, and moves it to a file.
func (p *postOffice) zoeGets() (file, text string) {
	p.t.Helper()
	var files []string
	eventually(p.t, func() bool {
		files, _ = filepath.Glob(p.dir + "/boxes/zoe/new/*")
		return len(files) == 1
	}, func() string { return p.grange("mail", "trace") })
	file = p.dir + "/read"
	must(p.t, os.Rename(files[0], file))
	raw, err := os.ReadFile(file)
	must(p.t, err)
	return file, string(raw[:min(len(raw), 8<<10)])
}

func TestPostfixAndGrangeExchangeMailThatOthersFindGenuine(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		p := startPostOffice(t, "--mail-milters", "127.0.0.1:8891")
		p.grange("mail", "domain", "exit", "example.org", "--node", "barn", "--source", "127.0.0.2")

		// Nobody is there yet. The message waits, is noise on the disk, and outlasts a crash.
		const words = "the-quinces-are-ripe"
		said := p.swaks(asAda+"--port 465 --tls-on-connect --to zoe@far.test,gone@far.test --body "+words, taken)
		queue := func() string { return p.grange("mail", "queue") }
		eventually(t, func() bool { return strings.Contains(queue(), "cannot be reached") }, queue)
		p.kill()
		if found, err := exec.Command("grep", "-r", words, p.dataDir).Output(); exitCode(err) != 1 {
			t.Errorf("the queue can be read on the disk: %s %v", found, err)
		}
		p.start()
		p.startOpenDKIM()
		p.startPostfix()
		p.grange("mail", "retry")
		file, text := p.zoeGets()
		mustContain(t, text, words, "(mail.example.org [127.0.0.2])", "with ESMTPS id", "dkim=pass")
		p.run(p.tools+"/../mail-checkers/bin/python", "py/mail_opinions.py", file)
		mustContain(t, p.arrived(1), "gone@far.test", "This address does not exist")
		mustContain(t, p.grange("mail", "trace", regexp.MustCompile(taken + `(\w+)`).FindStringSubmatch(said)[1]),
			"mx.far.test has taken it", "Given up")

		p.swaks("--server 127.0.0.3", "queued as")
		mustContain(t, p.arrived(2), "dkim=pass header.d=far.test", "spf=pass", "dmarc=pass", "with ESMTPS id",
			"(mx.far.test [127.0.0.3])", "Authentication-Results: opendkim")
		p.swaks("--server 127.0.0.3 --to ada+lmtp@example.org", "queued as")
		mustContain(t, p.arrived(3), "with LMTP id")
		p.swaks("--local-interface 127.0.0.9", "550 5.7.26")
		p.swaks(fromFar+"--to zoe@far.test", "relaying denied")

		attachment := make([]byte, pick(1e6, 50e6))
		rand.Read(attachment)
		writeFile(t, p.dir+"/film", attachment)
		p.swaks(asAda+"--port 587 --tls --auth LOGIN --to zoe@far.test --attach @film", taken)
		_, text = p.zoeGets()
		mustContain(t, text, "dkim=pass")
		t.Logf("after an attachment of %d MB the node has %d MB", len(attachment)/1e6, p.anonymousMemory()/1e6)

		p.grange("mail", "domain", "exit", "example.org", "--relay", "smtp://127.0.0.3:25")
		p.grange("alert", "add", "mail", "zoe", "--from", "cloud@example.org", "--to", "zoe@far.test", "--no-letter")
		p.grange("alert", "test", "zoe")
		_, text = p.zoeGets()
		mustContain(t, text, "Return-Path: <bounces+", "Auto-Submitted")

		mustContain(t, p.run("curl", "-sS", p.console+"/mail/config-v1.1.xml?emailaddress=ada@example.org"), "<port>465<")
		p.grange("mail", "stop", "ada")
		p.swaks(asAda+"--port 587 --to zoe@far.test", "is stopped")
		p.tellsProblem("grange mail resume ada")
		mustNotContain(t, p.log(), "zoe@", words)
	})
}

func TestRspamdJudgesWhatComesIn(t *testing.T) {
	testRspamd(t, "--mail-rspamd=http://127.0.0.1:11333", `worker "normal" {`,
		"X-Spam-Score: 0.00", "550 5.7.1 our filter")
}

func TestRspamdJudgesAsAMilter(t *testing.T) {
	testRspamd(t, "--mail-milters=127.0.0.1:11333",
		`worker "rspamd_proxy" { milter = true; upstream "local" { default = true; self_scan = true; }`,
		"Received:", "554 5.7.1")
}

// testRspamd runs one worker, whose configuration begins with worker. clean is in a good message, and refusal in the
// reply to spam.
func testRspamd(t *testing.T, flag, worker, clean, refusal string) {
	if !*full {
		t.Skip("make test-long: slow, or needs a large program")
	}
	t.Parallel()
	withoutNetwork(t, func() {
		p := startPostOffice(t, flag)
		p.swaks(fromFar, "451 4.7.1 our filter does not answer")
		p.write("rspamd.conf", `logging { type = console; } lang_detection { languages = "TOOLS/usr/share/rspamd/languages"; }
			options { disable_hyperscan = true; url_tld = "TOOLS/usr/share/rspamd/effective_tld_names.dat"; }
			actions { reject = 15; add_header = 6; } lua = "/mnt/rule.lua";
			`+worker+` bind_socket = "127.0.0.1:11333"; count = 1; }`)
		p.write("rule.lua", `rspamd_config:register_symbol{name = "SHOP", score = 7, callback = function(task)
			return task:get_from("smtp")[1].addr == "shop@far.test" and tostring(task:get_ip()) == "127.0.0.1" end}`)
		p.daemon("127.0.0.1:11333", `share="$1"/usr/share/rspamd
			rspamd -f --insecure -c rspamd.conf --var=LUALIBDIR="$share/lualib" --var=SHAREDIR="$share" --var=DBDIR=/mnt`)
		p.grange("mail", "check")
		p.swaks(fromFar, taken)
		mustContain(t, p.arrived(1), clean)
		p.swaks(fromFar+"--body 'XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X'", refusal)
		p.swaks("--from shop@far.test --add-header 'X-Spam: No'", taken)
		p.shows("STATUS Junk (MESSAGES)", "* STATUS Junk (MESSAGES 1)")
		p.shows("STATUS Rejected (MESSAGES)", "* STATUS Rejected (MESSAGES 1)")
	})
}
