//go:build cluster

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"
	"golang.org/x/sync/errgroup"

	"grange/test/cluster/fleet"
	"grange/test/geonet/wan"
)

const (
	ldapAddress = "127.0.0.1:3389"
	ldapBase    = "dc=example,dc=org"
	returnsTo   = "http://localhost/back" // nobody follows it
)

var loginArgs = []string{"--console-listen", consoleAddress, "--ldap-listen", ldapAddress, "--ldap-base", ldapBase}

// loginClient is another program of the association. A node that is down or cannot decide may leave it without an
// answer, but no node may give it a wrong one.
type loginClient struct {
	t              *testing.T
	f              *fleet.Fleet
	ID, Secret     string
	byOIDC, byLDAP atomic.Int64 // answers
}

func connectProgram(t *testing.T, f *fleet.Fleet) *loginClient {
	c := &loginClient{t: t, f: f}
	must(t, postAdmin(t.Context(), f.Node(1), "login-clients", `{"name":"Wiki","redirect_uris":["`+returnsTo+`"]}`, c))
	return c
}

// postTo posts JSON or a form from the host of a node, and reads JSON. The status is 503 when there is no answer.
func postTo(ctx context.Context, n *fleet.Node, address, token, body string, answer any) (status int) {
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address, strings.NewReader(body))
	if !json.Valid([]byte(body)) {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := n.Client().Do(r)
	if err != nil {
		return http.StatusServiceUnavailable
	}
	defer resp.Body.Close()
	if json.NewDecoder(resp.Body).Decode(answer) != nil && resp.StatusCode == http.StatusOK {
		return http.StatusServiceUnavailable
	}
	return resp.StatusCode
}

func postAdmin(ctx context.Context, n *fleet.Node, path, body string, answer any) error {
	token, err := os.ReadFile(n.DataDir() + "/admin-token")
	if err != nil {
		return err
	}
	if status := postTo(ctx, n, "127.0.0.1:3903/v1/"+path, strings.TrimSpace(string(token)), body, answer); status != 200 {
		return fmt.Errorf("%s %s: status %d, %v", path, body, status, answer)
	}
	return nil
}

// logIn gets a code at one node, and the access token for it at the next; "": one of them did not answer.
func (c *loginClient) logIn(ctx context.Context, b *browser, turn int) string {
	nodes := c.f.Nodes
	form := url.Values{"client_id": {c.ID}, "redirect_uri": {returnsTo}}
	status, leads, gone := b.ask(ctx, nodes[(turn+1)%len(nodes)],
		"/oauth/authorize?response_type=code&scope=openid+profile&"+form.Encode(), nil)
	if gone != nil || status == http.StatusServiceUnavailable || strings.Contains(leads, "temporarily_unavailable") {
		return ""
	}
	back, err := url.Parse(leads)
	if err != nil || !back.Query().Has("code") {
		c.t.Errorf("no code: %d %s", status, leads)
		return ""
	}
	form.Set("grant_type", "authorization_code")
	form.Set("code", back.Query().Get("code"))
	form.Set("client_secret", c.Secret)
	var answer map[string]any
	status = postTo(ctx, nodes[(turn+2)%len(nodes)], consoleAddress+"/oauth/token", "", form.Encode(), &answer)
	token, _ := answer["access_token"].(string)
	if token == "" && status != http.StatusServiceUnavailable {
		c.t.Errorf("no token: %d %v", status, answer)
	}
	return token
}

// knows wants all nodes to take her token and her password, or to refuse both.
func (c *loginClient) knows(ctx context.Context, name, password, token string, want bool) {
	for _, n := range c.f.Nodes {
		var who map[string]any
		status := postTo(ctx, n, consoleAddress+"/oauth/userinfo", token, "", &who)
		if token != "" && status != http.StatusServiceUnavailable {
			c.byOIDC.Add(1)
			if want && who["preferred_username"] != name || !want && status != http.StatusUnauthorized {
				c.t.Errorf("%s may log in: %v, but node %d answers %d %v", name, want, n.Number, status, who)
			}
		}
		err := c.bind(ctx, n, name, password)
		if err == nil || ldap.IsErrorWithCode(err, ldap.LDAPResultInvalidCredentials) {
			c.byLDAP.Add(1)
			if (err == nil) != want {
				c.t.Errorf("%s may log in: %v, but LDAP at node %d answers %v", name, want, n.Number, err)
			}
		}
	}
}

func (c *loginClient) bind(ctx context.Context, n *fleet.Node, name, password string) error {
	var socket net.Conn
	err := c.f.Net.In(n.Number, func() (err error) {
		socket, err = new(net.Dialer).DialContext(ctx, "tcp", ldapAddress)
		return err
	})
	if err != nil {
		return err
	}
	conn := ldap.NewConn(socket, false)
	conn.Start()
	defer conn.Close()
	conn.SetTimeout(time.Minute)
	return conn.Bind("uid="+name+",ou=people,"+ldapBase, password)
}

// Two thousand people in two hundred groups log in, 50 a second or as fast as this machine can. Of three nodes one is
// killed meanwhile; a browser that gets no answer goes to the next.
func TestAnAssociationLogsInWithinTheMemoryThatIsSet(t *testing.T) {
	longFormOnly(t, "2,000 members take minutes")
	const people, groups, perSecond, memory, password = 2000, 200, 50, 384 << 20, "four words are good"
	for _, network := range []wan.Config{one(), {Hosts: 3, RTT: 10 * time.Millisecond}} {
		t.Run(fmt.Sprint(network.Hosts, " nodes"), func(t *testing.T) {
			f := start(t, fleet.Config{Network: network, Args: append([]string{"--memory", "384MiB"}, loginArgs...)})
			ctx := t.Context()
			var all errgroup.Group
			all.SetLimit(4)
			for i := range groups {
				must(t, postAdmin(ctx, f.Node(1), "groups", fmt.Sprintf(`{"name":"group%d"}`, i), new(map[string]any)))
			}
			for i := range people {
				person := fmt.Sprintf(`{"name":"member%d","password":%q,"groups":["group%d"]}`, i, password, i%groups)
				all.Go(func() error { return postAdmin(ctx, f.Node(1), "people", person, new(map[string]any)) })
			}
			must(t, all.Wait())

			var killing sync.WaitGroup
			var again atomic.Int64
			took, began := make([]time.Duration, people), time.Now()
			all.SetLimit(perSecond)
			for i := range people {
				time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / perSecond)))
				if i == people/3 && network.Hosts > 1 {
					must(t, f.Node(2).Kill())
					killing.Go(func() {
						time.Sleep(10 * time.Second)
						if err := f.Node(2).Start(ctx); err != nil {
							t.Error(err)
						}
					})
				}
				all.Go(func() error {
					form, asked := url.Values{"name": {fmt.Sprint("member", i)}, "password": {password}}, time.Now()
					for try := 0; ; try++ {
						status, _, gone := new(browser).ask(ctx, f.Nodes[(i+try)%len(f.Nodes)], "/login", form)
						if took[i] = time.Since(asked); status == http.StatusSeeOther {
							return nil
						} else if gone == nil || try == len(f.Nodes) {
							return fmt.Errorf("member %d is not let in: status %d", i, status)
						}
						again.Add(1)
					}
				})
			}
			err := all.Wait()
			slices.Sort(took)
			busy, _ := os.ReadFile("/proc/loadavg")
			t.Logf("%.1f logins a second; median %v, 99%% %v; %d went to another node; load %s",
				people/time.Since(began).Seconds(), took[people/2], took[people*99/100], again.Load(), busy)
			killing.Wait()
			for _, n := range f.Nodes {
				peak, err := n.PeakMemory()
				t.Logf("node %d had %d MiB at most", n.Number, peak>>20)
				if err != nil || peak > memory {
					t.Errorf("that is more than was set (%v)", err)
				}
			}
			must(t, err)
		})
	}
}
