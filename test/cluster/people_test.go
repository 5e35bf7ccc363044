//go:build cluster

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/test/cluster/fleet"
)

// consoleAddress is where the nodes show the pages for people, each on its own host.
const consoleAddress = "127.0.0.1:3905"

// browser is one in which somebody logs in. It follows nothing, so that a page that leads to the login is seen.
type browser struct{ cookie string }

// ask sends a request to the pages of a node; a form if there are fields. gone tells that the node ended meanwhile, or
// is down.
func (b *browser) ask(
	ctx context.Context, n *fleet.Node, path string, fields url.Values,
) (status int, leads string, gone error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	method, body := http.MethodGet, io.Reader(http.NoBody)
	if fields != nil {
		method, body = http.MethodPost, strings.NewReader(fields.Encode())
	}
	r, err := http.NewRequestWithContext(ctx, method, "http://"+consoleAddress+path, body)
	if err != nil {
		return 0, "", err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Cookie", b.cookie)
	client := &http.Client{
		Transport:     n.Client().Transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	resp, err := client.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	for _, c := range resp.Cookies() {
		if c.Name == "grange-session" {
			b.cookie = c.Name + "=" + c.Value
		}
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode, resp.Header.Get("Location"), err
}

// Members log in at one home and go on at the next, while homes are lost in turn. Who is suspended at one is out at all
// of them as soon as that is acknowledged. The same holds for other programs, by OpenID Connect and LDAP.
func TestPeopleStayLoggedInWhileHomesAreLost(t *testing.T) {
	sideBySide(t, normalLoad)
	const members, password = 8, "four words are good"
	f := start(t, fleet.Config{Network: three(), Args: loginArgs})
	ctx := t.Context()
	grange := func(args ...string) {
		t.Helper()
		var errs []error
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			for _, n := range f.Nodes {
				if _, err := n.Grange(ctx, args...); err == nil {
					return
				} else if errs = append(errs, err); strings.Contains(err.Error(), "taken") {
					return // it was made, and the node ended before it said so
				}
			}
		}
		t.Fatalf("%v: %v", args, errors.Join(errs[max(0, len(errs)-3):]...))
	}
	file := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(file, []byte(password), 0o600))
	for i := range members {
		grange("person", "create", fmt.Sprintf("member%d", i), "--password-file", file)
	}

	wiki := connectProgram(t, f)

	// A clock that is off by more than a session lasts logs nobody out.
	second, b := f.Node(2), new(browser)
	must(t, second.SetClock(200*24*time.Hour))
	form := url.Values{"name": {"member1"}, "password": {password}}
	if status, leads, gone := b.ask(ctx, f.Node(1), "/login", form); gone != nil || status != http.StatusSeeOther {
		t.Fatalf("login: %d %s, %v", status, leads, gone)
	}
	if status, leads, gone := b.ask(ctx, second, "/account", nil); gone != nil || status != http.StatusOK {
		t.Errorf("at the node with a wrong clock: %d %s, %v", status, leads, gone)
	}
	must(t, second.SetClock(0))

	stopKilling, stop := context.WithCancel(ctx)
	killed := make(chan error, 1)
	kills := 0
	go func() {
		n, err := killer(stopKilling, t, f, pick(7*time.Second, 20*time.Second), 3*time.Second)
		kills = n
		killed <- err
	}()
	until := time.Now().Add(pick(20*time.Second, 3*time.Minute))
	var logins, pages, refusals atomic.Int64
	var everybody sync.WaitGroup
	for i := range members {
		name := fmt.Sprintf("member%d", i)
		everybody.Go(func() {
			for turn := i; time.Now().Before(until); turn++ {
				if i > 0 { // each login hashes a password
					time.Sleep(thinkTime(time.Second))
				}
				b := new(browser)
				// everywhere asks all nodes that live, and wants the same from each.
				everywhere := func(what string, status int) bool {
					for _, n := range f.Nodes {
						got, leads, gone := b.ask(ctx, n, "/account", nil)
						if gone != nil || got == http.StatusServiceUnavailable {
							continue
						}
						if got != status {
							t.Errorf("%s, %s: node %d answers %d %s, want %d", name, what, n.Number, got, leads, status)
							return false
						}
						pages.Add(1)
					}
					return true
				}
				form := url.Values{"name": {name}, "password": {password}}
				status, leads, gone := b.ask(ctx, f.Nodes[turn%len(f.Nodes)], "/login", form)
				if gone != nil || status == http.StatusServiceUnavailable {
					time.Sleep(50 * time.Millisecond)
					continue
				}
				if status != http.StatusSeeOther || !strings.HasPrefix(leads, "/account") {
					t.Errorf("%s logs in: %d %s", name, status, leads)
					return
				}
				logins.Add(1)
				if !everywhere("logged in", http.StatusOK) {
					return
				}
				token := wiki.logIn(ctx, b, turn)
				wiki.knows(ctx, name, password, token, true)
				if i == 0 { // of whom the others see nothing
					grange("person", "suspend", name)
					if !everywhere("suspended", http.StatusSeeOther) {
						return
					}
					wiki.knows(ctx, name, password, token, false)
					grange("person", "reinstate", name)
					refusals.Add(1)
				}
			}
		})
	}
	everybody.Wait()
	stop()
	must(t, <-killed)
	t.Logf(
		"%d logins, %d pages, %d times somebody was shut out, %d kills",
		logins.Load(),
		pages.Load(),
		refusals.Load(),
		kills,
	)
	t.Logf("%d answers by OpenID Connect, %d by LDAP", wiki.byOIDC.Load(), wiki.byLDAP.Load())
	if kills == 0 || logins.Load() == 0 || refusals.Load() == 0 || wiki.byOIDC.Load() == 0 || wiki.byLDAP.Load() == 0 {
		t.Error("nothing was tried")
	}
	must(t, f.Mend(ctx))
}
