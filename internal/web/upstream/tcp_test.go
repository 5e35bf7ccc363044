package upstream

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"grange/internal/lib/id"
	"grange/internal/netx/route"
)

func upstreams(servers ...*testServer) (all []route.TCPUpstream) {
	for _, s := range servers {
		all = append(all, s.TCPUpstream)
	}
	return all
}

func TestEitherSideCanHalfClose(t *testing.T) {
	t.Parallel()
	a, b, _ := newSites(t, nil)
	data := make([]byte, 3<<20) // more than the tunnel buffers
	rand.Read(data)
	received := make(chan []byte, 1)
	address := serveConns(t, func(c *net.TCPConn) {
		var first [1]byte
		if _, err := c.Read(first[:]); err != nil {
			return // a health check
		}
		if first[0] == 's' {
			c.CloseWrite()
		}
		got, _ := io.ReadAll(c)
		received <- got
		c.Write(got)
	})
	a.setTCP(route.TCP{Upstreams: []route.TCPUpstream{{Address: address, Zone: "a"}}})
	for _, site := range []*testSite{a, b} {
		c := site.connect()
		_, err := c.Write(append([]byte("c"), data...))
		must(t, errors.Join(err, c.CloseWrite()))
		if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, data) {
			t.Errorf("from %s, the client closes first: got %d bytes, %v", site.zone, len(got), err)
		}
		<-received

		c = site.connect()
		io.WriteString(c, "s")
		if got, err := io.ReadAll(c); err != nil || len(got) > 0 {
			t.Fatalf("from %s, the server closes first: got %q, %v", site.zone, got, err)
		}
		_, err = c.Write(data)
		must(t, errors.Join(err, c.Close()))
		if got := <-received; !bytes.Equal(got, data) {
			t.Errorf("from %s, the server got %d of %d bytes after its half-close", site.zone, len(got), len(data))
		}
	}
	eventually(t, "all is released", func() bool {
		return a.TCPStats()[0].Open == 0 && b.TCPStats()[0].Open == 0 && a.others.Load() == 0
	})
}

func TestAResetIsPassedOnAsAReset(t *testing.T) {
	t.Parallel()
	a, b, _ := newSites(t, nil)
	ended := make(chan error, 1)
	address := serveConns(t, func(c *net.TCPConn) {
		var first [1]byte
		if _, err := c.Read(first[:]); err != nil {
			return
		}
		if first[0] == 'r' {
			c.SetLinger(0)
			return
		}
		io.WriteString(c, "ready\n")
		_, err := io.ReadAll(c)
		ended <- err
	})
	a.setTCP(route.TCP{Upstreams: []route.TCPUpstream{{Address: address, Zone: "a"}}})
	for _, site := range []*testSite{a, b} {
		c := site.connect()
		io.WriteString(c, "r")
		c.expectReset()
		c = site.connect()
		io.WriteString(c, "w")
		c.expectLine("ready")
		socket{c.TCPConn}.abort()
		if err := <-ended; err == nil {
			t.Errorf("from %s: the client's reset looks like a regular end", site.zone)
		}
	}
}

func TestConnectionsGoToTheNearestHealthyUpstream(t *testing.T) {
	t.Parallel()
	a, b, c := newSites(t, nil)
	inA, inB := newServer(t, "a", 200), newServer(t, "b", 200)
	a.setTCP(route.TCP{Upstreams: upstreams(inA, inB)})
	inA.awaitChecks(t, 2)
	inB.awaitChecks(t, 2)
	fromB, fromC := b.connect(), c.connect()
	fromB.expectServer("b")
	fromC.expectServer("a")
	inA.answer(503, "")
	fromC.expectReset()
	a.connect().expectServer("b")

	a.setTCP(route.TCP{Upstreams: upstreams(newServer(t, "c", 200), inB)})
	fromB.expectServer("b") // its upstream is unchanged
	a.setTCP(route.TCP{Upstreams: upstreams(inA)})
	fromB.expectReset()
}

func TestAConnectionWaitsForAnUpstreamAndThenIsReset(t *testing.T) {
	t.Parallel()
	a, b, _ := newSites(t, func(o *Options) { o.MaxWait = 100 * time.Millisecond })
	a.setTCP(route.TCP{Upstreams: upstreams(newServer(t, "a", 503))})
	if c, err := b.tryConnect(); err == nil { // else the reset has overtaken the end of the dial
		c.expectReset()
	}
	if got := b.TCPStats()[0]; got.Failed != 1 || got.Passed != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestOnlyRepeatedFailuresCutConnections(t *testing.T) {
	refused := errors.New("connection refused")
	for name, c := range map[string]struct {
		checks []error
		isCut  bool
	}{
		"one refusal":        {[]error{refused}, false},
		"alternating":        {[]error{refused, nil, refused, nil, errNoAnswer}, false},
		"two timeouts":       {[]error{errNoAnswer, errNoAnswer}, false},
		"two refusals":       {[]error{refused, statusError{"503"}}, true},
		"three timeouts":     {[]error{errNoAnswer, errNoAnswer, errNoAnswer}, true},
		"down, and up again": {[]error{refused, refused, nil}, true},
	} {
		u := newTCPUpstream(t.Context(), route.TCPUpstream{Health: "http://127.0.0.1:1/"})
		u.record(0, nil)
		life, err := u.admit()
		must(t, err)
		for _, outcome := range c.checks {
			u.record(0, outcome)
			if next, err := u.admit(); (err == nil) != (outcome == nil) || err == nil && next.Err() != nil {
				t.Errorf("%s: after a check with %v, a new connection gets %v", name, outcome, err)
			}
		}
		if isCut := life.Err() != nil; isCut != c.isCut {
			t.Errorf("%s: cut is %v", name, isCut)
		}
	}
}

func TestAPausedUpstreamFailsItsCheck(t *testing.T) {
	x := New(Options{Listeners: func() []net.Addr { return nil }, CheckTimeout: 50 * time.Millisecond})
	paused := listenLocally(t).Addr().String() // the kernel accepts, and nobody reads
	u := newTCPUpstream(t.Context(), route.TCPUpstream{Address: paused, Health: "http://" + paused + "/"})
	x.check(t.Context(), &tcpConfig{TCP: new(route.TCP)}, u, 0)
	if err := u.state().err; !errors.Is(err, errNoAnswer) {
		t.Errorf("got %v", err)
	}
}

func TestAllSitesFollowThePrimary(t *testing.T) {
	t.Parallel()
	a, b, c := newSites(t, nil)
	inA, inB := newServer(t, "a", 503), newServer(t, "b", 503)
	a.setTCP(route.TCP{Upstreams: upstreams(inA, inB), SinglePrimary: true})
	clients := []*testClient{a.connect(), b.connect(), c.connect()} // they wait for a primary
	inA.awaitChecks(t, 3)
	inA.answer(200, "")
	for _, client := range clients {
		client.expectServer("a")
	}

	inA.mu.Lock()
	inA.mu.once = []int{http.StatusServiceUnavailable}
	inA.mu.Unlock()
	inA.awaitChecks(t, 3)
	for _, client := range clients {
		client.expectServer("a") // one failed check cuts nothing
	}

	inB.awaitChecks(t, 3)
	inB.answer(200, "") // promoted, while the former primary goes on claiming the role
	for _, client := range clients {
		client.expectReset()
	}
	eventually(t, "the former primary has no connection", func() bool { return inA.open.Load() == 0 })
	inA.awaitChecks(t, 2*maxSilentRounds)
	for _, site := range []*testSite{a, b, c} {
		site.connect().expectServer("b")
	}
	config := c.tcp.find("db").config.Load().TCP
	report := c.AskTCP(t.Context(), map[id.Node]string{a.o.Self: "a", b.o.Self: "b"})
	former, _ := report.Upstream(config, inA.TCPUpstream)
	current, _ := report.Upstream(config, inB.TCPUpstream)
	if former.IsPrimary || former.Error != "" || !current.IsPrimary {
		t.Errorf("got %+v and %+v", former, current)
	}
}

func TestAnIsolatedSiteSendsNothingToItsFormerPrimary(t *testing.T) {
	t.Parallel()
	a, b, c := newSites(t, nil)
	inA, inB := newServer(t, "a", 503), newServer(t, "b", 503)
	inA.answerAsPatroni("master", 1)
	a.setTCP(route.TCP{Upstreams: upstreams(inA, inB), SinglePrimary: true})
	local, idle, remote := a.connect(), a.connect(), c.connect()
	for _, client := range []*testClient{local, idle, remote} {
		client.expectServer("a")
	}
	inB.answerAsPatroni("replica", 1) // it has the leader lock, and is still read-only
	inB.awaitChecks(t, 5)
	remote.expectServer("a")

	a.isolate()
	before := inA.lines.Load()
	inB.answerAsPatroni("master", 2)
	remote.expectReset()
	c.connect().expectServer("b")
	fmt.Fprintln(local, "who")
	waiting := a.connect()
	fmt.Fprintln(waiting, "who")
	idle.expectReset()

	a.isolated.Store(false)
	waiting.expectLine("b")
	b.connect().expectServer("b")
	if got := inA.lines.Load(); got != before {
		t.Errorf("the former primary got %d more lines", got-before)
	}
}

func TestWhoOutranksThePrimary(t *testing.T) {
	healthy, down := &upstreamReport{}, &upstreamReport{Down: true}
	const never = 0
	passed, standby := checkState{}, checkState{err: statusError{"503"}, down: true}
	stopped := checkState{err: errNoAnswer, down: true}
	for name, c := range map[string]struct {
		before        []checkState
		own, recorded uint64
		incumbent     *upstreamReport
		round         int
	}{
		"a later timeline":               {own: 3, recorded: 2, incumbent: healthy, round: 1},
		"the same timeline":              {before: []checkState{standby}, own: 2, recorded: 2, incumbent: healthy},
		"an earlier timeline":            {before: []checkState{standby}, own: 1, recorded: 2, incumbent: healthy},
		"an earlier one, primary down":   {own: 1, recorded: 2, incumbent: down, round: olderTimelineRounds},
		"an unknown one, primary silent": {recorded: 2, round: olderTimelineRounds},
		"promoted":                       {before: []checkState{standby}, incumbent: healthy, round: 1},
		"promoted with a restart":        {before: []checkState{standby, stopped}, incumbent: healthy, round: 1},
		"resumed":                        {before: []checkState{passed, stopped}, incumbent: healthy},
		"one error status":               {before: []checkState{passed, {err: statusError{"503"}}}, incumbent: healthy},
		"the primary has missed a check": {incumbent: &upstreamReport{Error: "no answer"}},
		"the primary is down":            {incumbent: down, round: 1},
		"the primary's node is silent":   {round: maxSilentRounds},
	} {
		var candidate primaryCandidate
		for _, state := range c.before {
			candidate.observe(state, 7)
		}
		got := never
		for round := 1; round <= 100 && got == never; round++ {
			candidate.observe(passed, 7)
			if candidate.outranks(c.own, route.Primary{Term: 7, Timeline: c.recorded}, c.incumbent) {
				got = round
			}
		}
		if got != c.round {
			t.Errorf("%s: takes over in round %d, want %d", name, got, c.round)
		}
	}
}

func TestATCPRouteFollowsItsLease(t *testing.T) {
	t.Parallel()
	a, b, c := newSites(t, nil)
	server := newServer(t, "app", 200)
	a.setTCP(route.TCP{Upstreams: []route.TCPUpstream{{Address: server.Address}}, Lease: "app"})
	client := c.connect()
	a.acquire()
	client.expectServer("app")
	if a.others.Load() != 1 {
		t.Error("the connection does not go through the holder's node")
	}
	b.acquire()
	client.expectReset()
	c.connect().expectServer("app")
	eventually(t, "only the new holder's node has a tunnel", func() bool {
		return a.others.Load() == 0 && b.others.Load() == 1
	})
}

func TestTunnelsReachOnlyWhatTheCatalogAllows(t *testing.T) {
	t.Parallel()
	a, _, c := newSites(t, nil)
	inA, inB, secret := newServer(t, "a", 200), newServer(t, "b", 503), newServer(t, "a", 200)
	a.setTCP(route.TCP{Upstreams: upstreams(inA, inB), SinglePrimary: true})
	c.connect().expectServer("a")
	for name, request := range map[string]tcpRequest{
		"another address": {Version: tcpVersion, Route: "db", Address: secret.Address, Zone: "a", Term: 1},
		"another route":   {Version: tcpVersion, Route: "other", Address: inA.Address, Zone: "a", Term: 1},
		"another zone":    {Version: tcpVersion, Route: "db", Address: inB.Address, Zone: "b", Term: 1},
		"another term":    {Version: tcpVersion, Route: "db", Address: inA.Address, Zone: "a", Term: 2},
		"a later version": {Version: tcpVersion + 1, Route: "db", Address: inA.Address, Zone: "a", Term: 1},
	} {
		var err error
		eventually(t, "the node answers", func() bool {
			_, err = c.dialTunnel(t.Context(), c.pathTo(a.o.Self), request)
			return !errors.Is(err, context.DeadlineExceeded)
		})
		if err == nil || !strings.Contains(err.Error(), errNoProgram.Error()) && err.Error() != errMoved.Error() {
			t.Errorf("%s: got %v", name, err)
		}
	}
	own := route.TCPUpstream{Address: a.tcp.listeners()[0].String()}
	if _, err := a.dialSocket(t.Context(), own.Backend()); !errors.Is(err, errOwnListener) {
		t.Errorf("the route's own port: got %v", err)
	}
}

func TestTCPConnectionsAreBounded(t *testing.T) {
	table, first, second := newTCPTable(), newTCPRoute(), newTCPRoute()
	var releases []func()
	fill := func(r *tcpRoute, client string) (count int) {
		for ; count < 100; count++ {
			release := table.admit(r, netip.MustParseAddr(client), 16)
			if release == nil {
				break
			}
			releases = append(releases, release)
		}
		return count
	}
	got := fmt.Sprint(fill(first, "2001:db8::1"), fill(first, "2001:db8::2"), fill(first, "::1"), fill(second, "::1"))
	if want := "2 0 10 4"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, release := range releases {
		release()
	}
	if got := fill(second, "127.0.0.1"); got != 12 {
		t.Errorf("after the release: got %d", got)
	}
}

func TestDrainingLetsAnExchangeFinish(t *testing.T) {
	t.Parallel()
	a, b, _ := newSites(t, nil)
	asked, answer := make(chan struct{}), make(chan struct{})
	address := serveConns(t, func(c *net.TCPConn) {
		for first := make([]byte, 1); ; {
			if _, err := c.Read(first); err != nil {
				return
			}
			if first[0] == 's' {
				close(asked)
				<-answer
			}
			io.WriteString(c, "done\n")
		}
	})
	a.setTCP(route.TCP{Upstreams: []route.TCPUpstream{{Address: address, Zone: "a"}}})
	busy, idle := b.connect(), b.connect()
	io.WriteString(busy, "s")
	io.WriteString(idle, "q")
	idle.expectLine("done")
	<-asked
	go b.DrainTCP(t.Context())
	idle.expectReset()
	if left := b.tcp.listeners(); len(left) > 0 {
		t.Errorf("still listens on %v", left)
	}
	close(answer)
	busy.expectLine("done")
	busy.expectReset()
}

func TestAClosedPortIsReportedUnlessAnotherNodeHasIt(t *testing.T) {
	node := func(network string, r routeReport) nodeReport {
		return nodeReport{Network: network, Routes: map[string]routeReport{"db": r}}
	}
	taken, elsewhere := routeReport{ListenError: "taken"}, routeReport{ListenError: "foreign", Elsewhere: true}
	report := TCPReport{nodes: map[id.Node]nodeReport{
		{1}: node("x", routeReport{Listens: true}), {2}: node("x", taken), {3}: node("y", taken), {4}: node("z", elsewhere),
	}}
	if got := report.ListenErrors("db"); len(got) != 1 || got[id.Node{3}] != "taken" {
		t.Errorf("got %v", got)
	}
	delete(report.nodes, id.Node{1})
	if got := report.ListenErrors("db"); len(got) != 3 {
		t.Errorf("when no node listens: got %v", got)
	}
}
