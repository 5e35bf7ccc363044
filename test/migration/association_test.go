//go:build migration

package migration

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// An association moves from slapd, Dovecot, Radicale, a WebDAV server and Garage to three nodes, with one plan file and
// four commands. Mail keeps arriving, answers get lost, and a node dies half-way. Then it moves on to another cluster
// through an export.
func TestWholeAssociationMovesInAndOut(t *testing.T) {
	t.Parallel()
	members := makeMembers(12)
	if *fullForm {
		members = makeMembers(300)
	}
	mail := startOldMail(t, members)
	services := []oldService{startOldDirectory(t, members), mail, startOldDAV(t, members), startOldGarage(t, members)}
	nodes := startCluster(t, 3, "--ldap-base", oldDirectoryBase)

	faults := &faultyNetwork{victim: nodes[0], mailWritesLeft: 2 * len(members), dropped: map[string]bool{}}
	var entries []string
	for _, n := range nodes[1:] {
		entries = append(entries, fmt.Sprintf("[[nodes]]\nadmin = %q\ntoken_file = %q\n", faults.proxy(t, n), n.tokenFile()))
	}
	for _, service := range services {
		entries = append(entries, service.planEntry())
	}
	plan := writePlan(t, entries...)
	timed := func(n *node, args ...string) {
		t.Helper()
		began := time.Now()
		out := n.grange(args...)
		t.Logf("grange %s, %.1f s:\n%s", strings.Join(args[:2], " "), time.Since(began).Seconds(), out)
	}

	timed(nodes[0], "migrate", "plan", plan)
	if _, err := nodes[0].try("person", "show", members[0].Login); err == nil {
		t.Fatal("the preview has created a person")
	}
	stop := keepSending(t, mail.host, members[0])
	timed(nodes[0], "migrate", "run", plan, "--admin", faults.proxy(t, nodes[0]))
	subjects := stop()
	if !faults.hasKilled() {
		t.Fatal("the run ended before the node was killed")
	}
	nodes[0].start()

	stop = keepSending(t, nodes[1].host, members[0]) // the MX record now names the cluster
	timed(nodes[0], "migrate", "run", plan, "--admin", nodes[0].url("admin"))
	subjects = append(subjects, stop()...)
	timed(nodes[2], "migrate", "verify", plan)

	// Nobody has logged in yet, so every key is in escrow, and the export is complete.
	exported := filepath.Join(newDirectory(t), "export")
	timed(nodes[1], "export", exported)
	next := startNode(t, "--ldap-base", oldDirectoryBase)
	timed(next, "migrate", "run", filepath.Join(exported, "plan.toml"))
	timed(next, "migrate", "verify", filepath.Join(exported, "plan.toml"))

	for _, n := range []*node{nodes[0], next} {
		for _, service := range services {
			service.checkMoved(t, n)
		}
		fetched := strings.Join(mail.pullFrom(t, n, members[0]), "\n")
		for _, subject := range subjects {
			if count := strings.Count(fetched, subject); count != 1 {
				t.Errorf("at %s the message %q is there %d times", n.host, subject, count)
			}
		}
	}
}

// keepSending delivers mail for a member to a host until stop is called, which returns the subjects of the messages.
func keepSending(t *testing.T, host string, to member) (stop func() []string) {
	const maxMessages = 200
	ctx, cancel := context.WithCancel(t.Context())
	var subjects []string
	var sender sync.WaitGroup
	sender.Go(func() {
		ticker := time.NewTicker(300 * time.Millisecond)
		defer ticker.Stop()
		for len(subjects) < maxMessages {
			subject := fmt.Sprintf("Arrival %d at %s.", len(subjects), host)
			if err := sendMail(host, to.address(), subject); err != nil {
				t.Errorf("send %q: %v", subject, err)
				return
			}
			subjects = append(subjects, subject)
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
		}
	})
	stop = func() []string {
		cancel()
		sender.Wait()
		return subjects
	}
	t.Cleanup(func() { stop() })
	return stop
}

// faultyNetwork stands between the migration and the nodes. It drops the answer to the first write of each kind, after
// the node has carried the write out, and kills a node in the middle of the mail.
type faultyNetwork struct {
	victim *node

	mu             sync.Mutex
	mailWritesLeft int // until the kill, which comes with the victim's next one
	killed         bool
	dropped        map[string]bool // kinds of writes
}

// proxy returns the URL at which the migration reaches a node's admin API.
func (f *faultyNetwork) proxy(t *testing.T, n *node) string {
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: n.address("admin")}) },
		ModifyResponse: func(answer *http.Response) error {
			if answer.Request.Method != http.MethodGet && f.dropsAnswer(n, answer.Request) {
				return errors.New("the answer is lost")
			}
			return nil
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	})
	t.Cleanup(server.Close)
	return server.URL
}

func (f *faultyNetwork) dropsAnswer(from *node, r *http.Request) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if strings.HasSuffix(r.URL.Path, "/messages") && !f.killed {
		f.mailWritesLeft--
		if f.mailWritesLeft <= 0 {
			// Until the victim has its turn again, the others lose their answers.
			if from == f.victim {
				f.victim.kill()
				f.killed = true
			}
			return true
		}
	}
	isName := func(segment string) bool { return strings.ContainsAny(segment, "0123456789") }
	kind := fmt.Sprint(r.Method, slices.DeleteFunc(strings.Split(r.URL.Path, "/"), isName))
	isFirst := !f.dropped[kind]
	f.dropped[kind] = true
	return isFirst
}

func (f *faultyNetwork) hasKilled() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.killed
}
