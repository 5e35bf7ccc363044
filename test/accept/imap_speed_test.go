//go:build accept

package accept

import (
	"io"
	"net/smtp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/mail/imap/imaptest"
)

// measureMail runs one of the measurements of docs/reference/benchmarks.md.
func measureMail(t *testing.T, measure func(*postbox)) {
	if !*full {
		t.Skip("make test-long: slow, or needs a large program")
	}
	withoutNetwork(t, func() {
		measure(startPostbox(t, "--submission-listen", freeAddress(t), "--lmtp-listen", freeAddress(t),
			"--managesieve-listen", freeAddress(t), "--web-listen", freeAddress(t)))
	})
}

func measured[T time.Duration | int64](t *testing.T, what string, got, limit T) {
	t.Helper()
	if t.Logf("%s: %v", what, got); got > limit {
		t.Errorf("%s: want at most %v", what, limit)
	}
}

func TestMailSpeedOfTakingIn(t *testing.T) {
	measureMail(t, func(p *postbox) {
		const senders, each = 16, 250
		text := strings.Repeat("Fifty bytes of the ten kibibytes of each message\r\n", 200)
		began := time.Now()
		var all errgroup.Group
		for sender := range senders {
			all.Go(func() error {
				c, err := smtp.Dial(p.smtp)
				for i := 0; i < each && err == nil; i++ {
					c.Mail("bob@example.net") // a failure shows at DATA
					c.Rcpt("ada@example.org")
					var w io.WriteCloser
					if w, err = c.Data(); err == nil {
						io.WriteString(w, numberedLetter(sender*each+i)+text)
						err = w.Close()
					}
				}
				return err
			})
		}
		must(t, all.Wait())
		measured(t, "4,000 messages", time.Since(began), senders*each*time.Second/200)
		p.shows("STATUS INBOX (MESSAGES)", "* STATUS INBOX (MESSAGES 4000)")
	})
}

func TestMailSpeedInAFolderOfAHundredThousand(t *testing.T) {
	measureMail(t, func(p *postbox) {
		var all errgroup.Group
		for part := range 4 {
			c := p.inbox()
			all.Go(func() (err error) {
				for n := part * 25_000; n < (part+1)*25_000 && err == nil; n += 200 {
					var literals []string
					for i := range 200 {
						literals = append(literals, imaptest.Literal(numberedLetter(n+i)))
					}
					_, err = c.Do("APPEND Archive %s", strings.Join(literals, " "))
				}
				return err
			})
		}
		must(t, all.Wait())
		p.stop()
		p.start()
		began := time.Now()
		c := p.inbox()
		measured(t, "the first login after a start", time.Since(began), 2*time.Second)
		timed := func(command string, limit time.Duration, want string) {
			began := time.Now()
			responses := p.do(c, "%s", command)
			measured(t, command, time.Since(began), limit)
			mustContain(t, strings.Join(responses, "\n"), want)
		}
		timed("SELECT Archive", 200*time.Millisecond, "* 100000 EXISTS")
		timed("FETCH 1:* (UID FLAGS)", time.Second, "* 100000 FETCH")
		timed(`SEARCH RETURN (COUNT) SUBJECT "letter 77777."`, time.Second, "COUNT 1\n")
		timed("SEARCH RETURN (COUNT) OR FROM nobody TO ada", time.Second, "COUNT 100000")
		timed("SORT (SUBJECT) UTF-8 ALL", 5*time.Second, " 100000")
		timed("THREAD REFERENCES UTF-8 ALL", 5*time.Second, "(100000)")
		timed("FETCH 1:* ENVELOPE", 10*time.Second, "* 100000 FETCH")
		timed(`SEARCH RETURN (COUNT) BODY "number 77777."`, time.Minute, "COUNT 1\n")
		timed(`STORE 1:* +FLAGS.SILENT \Seen`, 5*time.Second, ". OK")
	})
}

func TestMailSpeedAndSizeWithAThousandIdlers(t *testing.T) {
	measureMail(t, func(p *postbox) {
		// The memory of passwords goes back to the system when the node has been quiet for ten seconds.
		settled := func(wait time.Duration) int64 {
			time.Sleep(wait)
			return p.anonymousMemory() / 1e6
		}
		p.stop()
		p.start()
		before := settled(10 * time.Second)
		measured(t, "MB of an idle node with all services", before, 120)
		var idlers []*imaptest.Client
		for i := range 1000 {
			idlers = append(idlers, p.inbox())
			p.do(idlers[i], "IDLE")
		}
		t.Logf("MB more just after 1,000 logins: %d", settled(0)-before)
		measured(t, "MB more with 1,000 idlers", settled(20*time.Second)-before, 60)
		c := p.inbox()
		began := time.Now()
		p.do(c, "APPEND INBOX %s", imaptest.Literal(numberedLetter(1)))
		for _, c := range idlers {
			told, err := c.Response()
			must(t, err)
			mustContain(t, told, "* 1 EXISTS")
		}
		measured(t, "until all are told of a message", time.Since(began), 5*time.Second)
	})
}
