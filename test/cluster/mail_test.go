//go:build cluster

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/smtp"
	"net/textproto"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/mail/imap/imaptest"
	"grange/test/cluster/chaos"
	"grange/test/cluster/fleet"
)

// Each host has these for itself. Nobody answers at the resolver.
const (
	mailIn, mailSubmission, mailRead = "127.0.0.1:25", "127.0.0.1:587", "127.0.0.1:143"
	mailRelay, mailResolver          = "127.0.0.1:2525", "127.0.0.1:53"

	mailPassword = "four words are good"
)

// mailLoad is senders, readers and a relay in each town, all for one person.
type mailLoad struct {
	mailHistory
	f       *fleet.Fleet
	began   time.Time
	numbers atomic.Int64
	// Under the lock: the recipients of what was accepted for other servers, and how often each has left.
	submitted []string
	left      map[string]int
	acks      map[string]int // by kind
}

func (l *mailLoad) now() time.Duration { return time.Since(l.began) }

// record does something, and has it noted under the lock.
func (l *mailLoad) record(kind string, do func() error, note func(mailOp)) error {
	op := mailOp{call: l.now()}
	err := do()
	l.Lock()
	defer l.Unlock()
	if err == nil {
		op.done = l.now()
		l.acks[kind]++
	}
	note(op)
	return err
}

func (l *mailLoad) opsOf(subject string) *letterOps {
	l.letters[subject] = cmp.Or(l.letters[subject], new(letterOps))
	return l.letters[subject]
}

// connected runs a client of a node until it fails or ctx ends.
func (l *mailLoad) connected(ctx context.Context, node int, address string, client func(net.Conn) error) error {
	var c net.Conn
	if err := l.f.Net.In(node, func() (err error) { c, err = net.Dial("tcp", address); return err }); err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	return client(c)
}

// letterText is short enough for the index, or for one in ten long enough for blocks.
func letterText(from, subject string) string {
	lines := 1
	if strings.HasSuffix(subject, "0") {
		lines = 10_000
	}
	return "From: " + from + "\r\nSubject: " + subject + "\r\n\r\n" + strings.Repeat(subject+"\r\n", lines)
}

func sendLetter(c *smtp.Client, from, to, subject string) error {
	if err := cmp.Or(c.Mail(from), c.Rcpt(to)); err != nil {
		return err
	}
	w, err := c.Data()
	if err != nil {
		return err
	}
	fmt.Fprint(w, letterText(from, subject))
	return w.Close()
}

func (l *mailLoad) sendIn(raw net.Conn) error {
	c, err := smtp.NewClient(raw, "localhost")
	for ; err == nil; time.Sleep(100 * time.Millisecond) {
		subject := fmt.Sprint("letter", l.numbers.Add(1))
		err = l.record("in", func() error { return sendLetter(c, "bob@example.net", "ada@example.org", subject) },
			func(op mailOp) { l.opsOf(subject).sent = op })
	}
	return err
}

func (l *mailLoad) sendOut(raw net.Conn) error {
	c, err := smtp.NewClient(raw, "localhost")
	if err == nil {
		err = c.Auth(smtp.PlainAuth("", "ada", mailPassword, "localhost"))
	}
	for ; err == nil; time.Sleep(300 * time.Millisecond) {
		to := fmt.Sprintf("friend@host%d.example.net", l.numbers.Add(1))
		err = l.record("out", func() error { return sendLetter(c, "ada@example.org", to, "hello") }, func(op mailOp) {
			if op.done != 0 {
				l.submitted = append(l.submitted, to)
			}
		})
	}
	return err
}

// relay takes everything, and counts.
func (l *mailLoad) relay(c *textproto.Conn) {
	defer c.Close()
	for to, reply := "", "220 relay"; c.PrintfLine("%s", reply) == nil; {
		line, err := c.ReadLine()
		if reply = "250 fine"; strings.HasPrefix(line, "RCPT") {
			to, _, _ = strings.Cut(strings.TrimPrefix(line, "RCPT TO:<"), ">")
		} else if line == "DATA" {
			c.PrintfLine("354 go on")
			if _, err = c.ReadDotBytes(); err == nil {
				l.Lock()
				l.left[to]++
				l.Unlock()
			}
		}
		if err != nil {
			return
		}
	}
}

var toldValidity, toldSubject = regexp.MustCompile(`UIDVALIDITY \d+`), regexp.MustCompile(`letter\d+`)

// list selects a folder and notes what it has. It fetches an item that holds the subject.
func (l *mailLoad) list(c *imaptest.Client, folder, item string) (listing mailListing, texts []string, _ error) {
	selected, err := c.Do("SELECT %s", folder)
	if err != nil {
		return listing, nil, err
	}
	listing = mailListing{folder: folder, validity: toldValidity.FindString(strings.Join(selected, ""))}
	err = l.record("list", func() error {
		responses, err := c.Do("UID FETCH 1:* (FLAGS %s)", item)
		for _, r := range responses {
			m := listedLetter{subject: toldSubject.FindString(r), flagged: strings.Contains(r, `\Flagged`)}
			if fmt.Sscanf(r, "* %d FETCH (UID %d", new(int), &m.uid); m.subject != "" {
				listing.letters, texts = append(listing.letters, m), append(texts, imaptest.Content(r))
			}
		}
		return err
	}, func(op mailOp) {
		if listing.mailOp = op; op.done != 0 {
			l.listings = append(l.listings, listing)
		}
	})
	return listing, texts, err
}

// sort flags, moves and expunges among the newest letters, as the clients in the other towns do at the same time.
func (l *mailLoad) sort(raw net.Conn) error {
	const subject = "BODY.PEEK[HEADER.FIELDS (Subject)]"
	c := imaptest.New(raw)
	_, err := c.Do("LOGIN ada %q", mailPassword)
	for err == nil {
		l.list(c, "Archive", subject) // a failure shows again
		var inbox mailListing
		inbox, _, err = l.list(c, "INBOX", subject)
		for n, kind := len(inbox.letters), 0; n > 0 && kind < 3 && err == nil; kind++ {
			m := inbox.letters[n-1-rand.N(min(n, 5))]
			commands := [][]string{{`STORE %d +FLAGS \Flagged`}, {"MOVE %d Archive"}, {`STORE %d +FLAGS \Deleted`, "EXPUNGE %d"}}
			name := []string{"flag", "move", "expunge"}[kind]
			err = l.record(name, func() (err error) {
				for i := 0; i < len(commands[kind]) && err == nil; i++ {
					_, err = c.Do("UID "+commands[kind][i], m.uid)
				}
				return err
			}, func(op mailOp) {
				if ops := l.opsOf(m.subject); name == "flag" {
					ops.flagged = append(ops.flagged, op)
				} else {
					ops.removed, ops.deleted = append(ops.removed, op), ops.deleted || name == "expunge"
				}
			})
		}
	}
	return err
}

// readAll reads every letter through one node.
func (l *mailLoad) readAll(t *testing.T, node int) (folders []mailListing) {
	read := func(raw net.Conn) error {
		c := imaptest.New(raw)
		c.Do("LOGIN ada %q", mailPassword) // a failure shows again
		folders = nil
		for _, name := range []string{"INBOX", "Archive"} {
			listing, texts, err := l.list(c, name, "BODY.PEEK[]")
			if err != nil {
				return err
			}
			for i, m := range listing.letters {
				if !strings.HasSuffix(texts[i], letterText("bob@example.net", m.subject)) {
					t.Errorf("%s has changed at node %d", m.subject, node)
				}
			}
			folders = append(folders, listing)
		}
		return nil
	}
	persist(t, func() error { return l.connected(t.Context(), node, mailRead, read) })
	return folders
}

// persist tries something until it succeeds.
func persist(t *testing.T, try func() error) {
	t.Helper()
	err := try()
	for began := time.Now(); err != nil && time.Since(began) < 3*time.Minute; err = try() {
		time.Sleep(fleet.PollDelay(began))
	}
	must(t, err)
}

func startMail(t *testing.T) *mailLoad {
	f := start(t, fleet.Config{Network: three(), Args: []string{
		"--smtp-listen", mailIn, "--submission-listen", mailSubmission, "--imap-listen", mailRead,
		"--mail-resolver", mailResolver, "--mail-trusted-clients", "127.0.0.1",
	}})
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(mailPassword), 0o600))
	for _, command := range []string{
		"person create ada --password-file " + file, "mail domain add example.org",
		"mail address add ada@example.org --person ada", "mail limits --per-hour 100000 --per-day 100000",
		"mail domain exit example.org --relay smtp://" + mailRelay,
	} {
		_, err := f.Node(1).Grange(t.Context(), strings.Fields(command)...)
		must(t, err)
	}
	l := &mailLoad{f: f, began: time.Now(), left: map[string]int{}, acks: map[string]int{}}
	l.letters = map[string]*letterOps{}
	for _, n := range f.Nodes {
		var listener net.Listener
		must(t, f.Net.In(n.Number, func() (err error) { listener, err = net.Listen("tcp", mailRelay); return err }))
		t.Cleanup(func() { listener.Close() })
		go func() {
			for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
				go l.relay(textproto.NewConn(c))
			}
		}()
	}
	return l
}

// flows waits until each kind of work was acknowledged five more times, and a message has left.
func (l *mailLoad) flows(t *testing.T) {
	t.Helper()
	l.Lock()
	before, left := maps.Clone(l.acks), len(l.left)
	l.Unlock()
	persist(t, func() error {
		l.Lock()
		defer l.Unlock()
		for _, kind := range []string{"in", "out", "flag", "move", "expunge"} {
			if l.acks[kind] < before[kind]+5 || len(l.left) == left {
				return fmt.Errorf("mail does not flow: %v, and %d have left", l.acks, len(l.left))
			}
		}
		return nil
	})
}

// Homes are killed, cut off and paused while mail flows in and out of one mailbox at all three, and clients at all
// three flag, move and expunge. Without one home everything goes on. In the full form several fail at once.
func TestNoMailIsLostOrDoubledWhileHomesFail(t *testing.T) {
	sideBySide(t, normalLoad)
	l := startMail(t)
	f := l.f
	working, enough := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer enough()
	for _, n := range f.Nodes {
		for _, address := range []string{mailIn, mailIn, mailIn, mailIn, mailRead, mailRead, mailRead, mailSubmission} {
			client := map[string]func(net.Conn) error{mailIn: l.sendIn, mailSubmission: l.sendOut, mailRead: l.sort}[address]
			clients.Go(func() {
				for ; working.Err() == nil; time.Sleep(200 * time.Millisecond) {
					l.connected(working, n.Number, address, client)
				}
			})
		}
	}
	l.flows(t)
	for round := range pick(1, 9) {
		for i, fault := range []func(*fleet.Node) error{
			(*fleet.Node).Kill, (*fleet.Node).Pause, func(n *fleet.Node) error { return f.Net.Cut([]int{n.Number}) },
		} {
			must(t, fault(f.Nodes[(int(*seedFlag%3)+round+i)%3]))
			l.flows(t)
			must(t, f.Mend(t.Context()))
			time.Sleep(pick(time.Second, 5*time.Second)) // its clients come back
		}
	}
	if runsLongPart(t, "overlapping faults") {
		runner := &chaos.Runner{Fleet: f, Now: l.now, Log: t.Logf}
		_, err := runner.Overlapping(t.Context(), chaos.Plan(*seedFlag, chaos.Options{
			Nodes: 3, Length: time.Minute, Overlap: true, Longest: 2 * time.Second,
			Kinds: []chaos.Kind{chaos.Kill, chaos.Pause, chaos.Cut},
		}))
		must(t, cmp.Or(err, f.Mend(t.Context())))
	}
	l.flows(t)
	enough()
	clients.Wait()

	var final []mailListing
	persist(t, func() error { // what was under way may still be done
		final = l.readAll(t, 1)
		for _, node := range []int{2, 3} {
			if !slices.EqualFunc(final, l.readAll(t, node), func(a, b mailListing) bool {
				return slices.Equal(a.letters, b.letters)
			}) {
				return fmt.Errorf("nodes 1 and %d differ", node)
			}
		}
		return nil
	})
	wrong := append(l.check(final...), l.checkOutgoing(t)...)
	if len(wrong) > 0 {
		t.Error(strings.Join(wrong[:min(len(wrong), 10)], "\n"))
	}
}

// checkOutgoing: what was accepted has left once, or waits in the queue until the claim of a dead node has run out.
func (l *mailLoad) checkOutgoing(t *testing.T) (wrong []string) {
	var queue string
	persist(t, func() (err error) {
		queue, err = l.f.Node(2).Grange(t.Context(), "mail", "queue", "--json")
		return err
	})
	l.Lock()
	defer l.Unlock()
	t.Logf("acknowledged: %v; %d have left", l.acks, len(l.left))
	for _, to := range l.submitted {
		if n := l.left[to]; n > 1 || n == 0 && !strings.Contains(queue, to[strings.Index(to, "@")+1:]) {
			wrong = append(wrong, fmt.Sprintf("the message for %s has left %d times", to, n))
		}
	}
	return wrong
}

// How long one client waits at each home, for docs/reference/benchmarks.md.
func TestMailBetweenTowns(t *testing.T) {
	measurement(t, "geo-store", *geo)
	l := startMail(t)
	for _, n := range l.f.Nodes {
		must(t, l.connected(t.Context(), n.Number, mailRead, func(raw net.Conn) error {
			c := imaptest.New(raw)
			_, err := c.Do("LOGIN ada %q", mailPassword)
			for _, command := range []string{
				"APPEND INBOX {1+}\r\nx", "SELECT INBOX", "FETCH # BODY.PEEK[]", `STORE # +FLAGS \Seen`, "MOVE 1 Archive",
			} {
				began := time.Now()
				for i := 1; i <= 10 && err == nil; i++ {
					_, err = c.Do("%s", strings.ReplaceAll(command, "#", fmt.Sprint(i)))
				}
				t.Logf("node %d, %.6s: %d ms", n.Number, command, time.Since(began).Milliseconds()/10)
			}
			c.Do("SELECT Archive")
			began := time.Now()
			fmt.Fprint(c, strings.Repeat(". FETCH 1 BODY.PEEK[]\r\n", 500))
			for i := 0; i < 500 && err == nil; i++ {
				_, err = c.Answer()
			}
			t.Logf("node %d, FETCH in a pipeline: %v", n.Number, time.Since(began)/500)
			return err
		}))
	}
}
