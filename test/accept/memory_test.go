//go:build accept

package accept

import (
	"fmt"
	"net"
	"net/http"
	"net/smtp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/mail/imap/imaptest"
)

// usedMax is the anonymous memory that an idle node with all services and 200 people stays under, in bytes.
const usedMax int64 = 120_000_000

// allServices is a node on which every service is on.
type allServices struct {
	*server
	imap, smtp, dav string
}

func startAllServices(t *testing.T, args ...string) *allServices {
	n := &allServices{imap: freeAddress(t), smtp: freeAddress(t), dav: freeAddress(t)}
	for name := range strings.FieldsSeq("web sftp submission lmtp managesieve") {
		args = append(args, "--"+name+"-listen", freeAddress(t))
	}
	n.server = start(t, withMembers, with(args...), with("--imap-listen", n.imap, "--smtp-listen", n.smtp,
		"--dav-listen", n.dav, "--mail-trusted-clients", "127.0.0.1"))
	return n
}

// use has a member get and read mail, and store events and contacts: so many of each.
func (n *allServices) use(member *login, items int) error {
	for i := range items {
		text := numberedLetter(i) + strings.Repeat("A line of the text, to give the message a usual size.\r\n", 200)
		if err := smtp.SendMail(n.smtp, nil, "bob@example.net", []string{member.Name + "@example.org"},
			[]byte(text)); err != nil {
			return fmt.Errorf("mail for %s: %w", member.Name, err)
		}
		for path, body := range map[string]string{
			"calendars/%s/personal/%d.ics": "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:%d\r\n" +
				"DTSTAMP:20260101T100000Z\r\nDTSTART:20260101T100000Z\r\nSUMMARY:Harvest\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n",
			"addressbooks/%s/contacts/%d.vcf": "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:%d\r\nFN:Zoe\r\nEND:VCARD\r\n",
		} {
			if err := n.put(member, fmt.Sprintf(path, member.Name, i), fmt.Sprintf(body, i)); err != nil {
				return err
			}
		}
	}
	raw, err := net.Dial("tcp", n.imap)
	if err != nil {
		return err
	}
	defer raw.Close()
	c := imaptest.New(raw)
	for _, command := range []string{
		fmt.Sprintf("LOGIN %s %q", member.Name, member.Password), "SELECT INBOX", "FETCH 1:* (ENVELOPE BODY[])",
	} {
		if _, err := c.Do("%s", command); err != nil {
			return fmt.Errorf("IMAP of %s: %w", member.Name, err)
		}
	}
	return nil
}

func (n *allServices) put(member *login, path, body string) error {
	r, err := http.NewRequest(http.MethodPut, "http://"+n.dav+"/dav/"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.SetBasicAuth(member.Name, member.Password)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		return fmt.Errorf("PUT %s: %s", path, answer.Status)
	}
	return nil
}

// 200 people use mail, calendars and contacts; then each node gives its memory back. The short form has one node and
// one item of each kind for a person, the full form three nodes and ten items.
func TestUsedNodeIsSmallAgain(t *testing.T) {
	t.Parallel()
	withoutNetwork(t, func() {
		nodes := []*allServices{startAllServices(t, "--zone", "a")}
		first := nodes[0]
		for _, zone := range []string{"b", "c"}[:pick(0, 2)] {
			token := strings.TrimSpace(first.grange("node", "invite", "--accept"))
			nodes = append(nodes, startAllServices(t, "--zone", zone, "--join", token))
		}
		first.grange("layout", "apply", "--yes")
		first.grange("mail", "domain", "add", "example.org")
		var peaks []func() int64
		for _, n := range nodes {
			peaks = append(peaks, n.most())
		}
		var members errgroup.Group
		members.SetLimit(4)
		for i := range 200 {
			member := first.member(fmt.Sprint("member", i), "A Member")
			first.grange("mail", "address", "add", member.Name+"@example.org", "--person", member.Name)
			members.Go(func() error { return nodes[i%len(nodes)].use(member, pick(1, 10)) })
		}
		must(t, members.Wait())
		if *full {
			time.Sleep(3 * time.Minute) // the figure of docs/reference/benchmarks.md is that of this moment
		}
		for i, n := range nodes {
			within(t, 3*time.Minute, func() bool { return n.anonymousMemory() < usedMax }, func() string {
				return fmt.Sprintf("node %d keeps %d MB, want less than %d", i, n.anonymousMemory()/1e6, usedMax/1e6)
			})
			t.Logf("node %d: %d MB at most, %d MB when idle", i, peaks[i]()/1e6, n.anonymousMemory()/1e6)
		}
	})
}
