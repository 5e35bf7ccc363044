//go:build accept && compare

package accept

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/textproto"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	lmtpClients     = 8
	messagesPerTurn = 1000
	fetchTurn       = 2 * time.Second
)

// dovecotSettings are for Dovecot 2.3. They take the directory, the ports of IMAP and LMTP, and the password.
const dovecotSettings = `base_dir = %[1]s/run
state_dir = %[1]s/state
log_path = /dev/stderr
info_log_path = /dev/null
listen = 127.0.0.1
protocols = imap lmtp
ssl = no
default_internal_user = daemon
default_internal_group = daemon
default_login_user = nobody
postmaster_address = postmaster@example.org
mail_location = maildir:~/Maildir
mail_fsync = always
auth_username_format = %%n
passdb {
  driver = static
  args = password=%[4]s
}
userdb {
  driver = static
  args = uid=4321 gid=4321 home=%[1]s/home
}
service imap-login {
  inet_listener imap {
    port = %[2]s
  }
}
service lmtp {
  inet_listener lmtp {
    port = %[3]s
  }
}
`

// mailServer is where a server takes and gives Ada's mail.
type mailServer struct {
	t                    *testing.T
	lmtp, imap, password string
	messages             int
}

func startDovecot(t *testing.T) *mailServer {
	m := &mailServer{t: t, lmtp: freeAddress(t), imap: freeAddress(t), password: "analytical"}
	dir, err := os.MkdirTemp("", "dovecot") //nolint:usetesting // t.TempDir is closed to other users
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.Chmod(dir, 0o755))
	must(t, os.Mkdir(dir+"/home", 0o700))
	must(t, os.Chown(dir+"/home", 4321, 4321))
	port := func(address string) string { return strings.TrimPrefix(address, "127.0.0.1:") }
	writeFile(t, dir+"/dovecot.conf", fmt.Appendf(nil, dovecotSettings, dir, port(m.imap), port(m.lmtp), m.password))
	startPeer(t, exec.Command("/usr/sbin/dovecot", "-F", "-c", dir+"/dovecot.conf"), m.imap)
	return m
}

// sampleMessage has about 10 KiB: a text, the same as HTML, and a small attachment.
func sampleMessage(n int) string {
	text := strings.Repeat(fmt.Sprintf("Line of message %06d, which is about the general meeting.\r\n", n), 40)
	attachment := make([]byte, 57)
	var encoded strings.Builder
	random := rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)})
	for range 60 {
		random.Read(attachment)
		encoded.WriteString(base64.StdEncoding.EncodeToString(attachment) + "\r\n")
	}
	return fmt.Sprintf("From: Bob Writer <bob@example.net>\r\nTo: Ada <ada@example.org>\r\nSubject: Meeting %d\r\n"+
		"Date: Mon, 7 Feb 1994 21:52:25 -0800\r\nMessage-ID: <%[1]d@example.net>\r\nMIME-Version: 1.0\r\n"+
		"Content-Type: multipart/mixed; boundary=outer\r\n\r\n"+
		"--outer\r\nContent-Type: multipart/alternative; boundary=inner\r\n\r\n"+
		"--inner\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n%[2]s"+
		"--inner\r\nContent-Type: text/html; charset=utf-8\r\n\r\n<p>%[2]s</p>\r\n--inner--\r\n"+
		"--outer\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment; filename=agenda.pdf\r\n"+
		"Content-Transfer-Encoding: base64\r\n\r\n%[3]s--outer--\r\n", n, text, encoded.String())
}

// deliver sends the messages of one turn by LMTP.
func (m *mailServer) deliver() turn {
	messages := make(chan string, messagesPerTurn)
	for range messagesPerTurn {
		m.messages++
		messages <- sampleMessage(m.messages)
	}
	close(messages)
	began := time.Now()
	var clients errgroup.Group
	for range lmtpClients {
		clients.Go(func() error { return sendByLMTP(m.lmtp, messages) })
	}
	must(m.t, clients.Wait())
	return turn{messagesPerTurn, time.Since(began)}
}

func sendByLMTP(address string, messages <-chan string) error {
	c, err := textproto.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	send := func(text string, codes ...int) {
		if err == nil {
			c.W.WriteString(text) // a failure shows at Flush
			err = c.W.Flush()
		}
		for i := 0; i < len(codes) && err == nil; i++ {
			_, _, err = c.ReadResponse(codes[i])
		}
	}
	send("", 220)
	send("LHLO client.example.net\r\n", 250)
	for message := range messages {
		send("MAIL FROM:<bob@example.net>\r\nRCPT TO:<ada@example.org>\r\nDATA\r\n", 250, 250, 354)
		send(message+".\r\n", 250)
	}
	return err
}

// fetcher gives turns that fetch the items of all messages again and again, each turn in a new session. The first FETCH
// of a turn warms the caches and does not count.
func (m *mailServer) fetcher(items string) func() turn {
	return func() turn {
		c, err := net.Dial("tcp", m.imap)
		must(m.t, err)
		defer c.Close()
		r := bufio.NewReaderSize(c, 256<<10)
		do := func(command string) int {
			fmt.Fprintf(c, "a %s\r\n", command)
			responses, err := skipResponses(r)
			must(m.t, err)
			return responses
		}
		fetch := func() int {
			if got := do("FETCH 1:* " + items); got != m.messages {
				m.t.Fatalf("%s: %d responses for %d messages", items, got, m.messages)
			}
			return m.messages
		}
		do("LOGIN ada " + strconv.Quote(m.password))
		do("SELECT INBOX")
		fetch()
		var result turn
		for began := time.Now(); result.took < fetchTurn; result.took = time.Since(began) {
			result.operations += fetch()
		}
		return result
	}
}

// skipResponses counts the FETCH responses to a command, at little cost to the processor that the server shares.
func skipResponses(r *bufio.Reader) (int, error) {
	for count := 0; ; {
		line, err := r.ReadSlice('\n')
		switch {
		case err != nil:
			return 0, err
		case bytes.HasPrefix(line, []byte("a OK")):
			return count, nil
		case bytes.HasPrefix(line, []byte("a ")):
			return 0, fmt.Errorf("the server says %s", line)
		case line[0] == '*' && bytes.Contains(line[:min(len(line), 24)], []byte(" FETCH (")):
			count++
		}
		if rest, ok := bytes.CutSuffix(line, []byte("}\r\n")); ok {
			size, err := strconv.Atoi(string(rest[bytes.LastIndexByte(rest, '{')+1:]))
			if err != nil {
				return 0, err
			}
			if _, err := r.Discard(size); err != nil {
				return 0, io.ErrUnexpectedEOF
			}
		}
	}
}

func TestCompareWithDovecot(t *testing.T) {
	lmtp := freeAddress(t)
	p := startPostbox(t, "--lmtp-listen", lmtp)
	ours, theirs := &mailServer{t: t, lmtp: lmtp, imap: p.imap, password: adaPassword}, startDovecot(t)
	const bodies, structures = "BODY.PEEK[]", "(ENVELOPE BODYSTRUCTURE)"
	for _, c := range []comparison{
		{load: "LMTP delivery, 8 clients", goal: 3, ours: ours.deliver, theirs: theirs.deliver},
		{load: "FETCH of all bodies", goal: 1, ours: ours.fetcher(bodies), theirs: theirs.fetcher(bodies)},
		{load: "FETCH ENVELOPE BODYSTRUCTURE", goal: 1, ours: ours.fetcher(structures), theirs: theirs.fetcher(structures)},
	} {
		c.peer, c.grange = "Dovecot", p.server
		c.run(t)
	}
}
