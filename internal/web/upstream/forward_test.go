package upstream

import (
	"context"
	"io"
	"net/http"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/netx/route"
	"grange/internal/raft/transport"
)

// cutLink is a network on which a node cannot open a tunnel to one other.
type cutLink struct {
	transport.Caller
	direct transport.Connector
	to     id.Node
}

func (l cutLink) Connect(
	ctx context.Context, to id.Node, method string, request []byte, body io.Reader,
) ([]byte, io.ReadCloser, error) {
	if to == l.to {
		return nil, nil, transport.ErrUnreachable
	}
	return l.direct.Connect(ctx, to, method, request, body)
}

// newSitesWithACutLink are sites of which a reaches b only by way of c.
func newSitesWithACutLink(t *testing.T) (a, b, c *testSite) {
	return newSites(t, func(o *Options) {
		if o.Zone() == "a" {
			far, third := o.Nodes("b")[0], o.Nodes("c")[0]
			o.Net = cutLink{o.Net, o.Net, far}
			o.Via = func(n id.Node) (id.Node, bool) { return third, n == far }
		}
	})
}

func TestThirdSiteForwardsTheConnectionsToAPrimary(t *testing.T) {
	t.Parallel()
	a, b, c := newSitesWithACutLink(t)
	server := newServer(t, "b", http.StatusOK)
	a.setTCP(route.TCP{SinglePrimary: true, Upstreams: []route.TCPUpstream{server.TCPUpstream}})

	halfClosed := a.connect()
	io.WriteString(halfClosed, "who\n")
	must(t, halfClosed.CloseWrite())
	if got, err := io.ReadAll(halfClosed); string(got) != "b\n" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	for _, linkDown := range []func(){
		func() { a.o.Links.Down(c.o.Self) }, func() { c.o.Links.Down(b.o.Self) },
	} {
		client := a.connect()
		client.expectServer("b")
		a.o.Links.Down(b.o.Self) // each attempt to reconnect reports it again
		client.expectServer("b")
		linkDown()
		client.expectReset()
	}
	eventually(t, "all tunnels have ended", func() bool { return c.others.Load()+b.others.Load()+server.open.Load() == 0 })
}

func TestThirdSiteForwardsTheRequestsToALeaseHolder(t *testing.T) {
	t.Parallel()
	a, b, _ := newSitesWithACutLink(t)
	b.acquire()
	a.setHTTP(route.Route{Lease: "app", Backends: []route.Backend{{URL: namedServer(t, "b").URL}}})
	if got := <-a.request(t.Context(), http.MethodPost, "/"); got != "b" {
		t.Errorf("got %q", got)
	}
}

func TestOnlyTunnelsAreForwarded(t *testing.T) {
	t.Parallel()
	a, b, c := newSites(t, nil)
	path := tunnelPath{to: b.o.Self, firstHop: c.o.Self}
	_, _, err := a.openTunnel(t.Context(), path, methodForward, struct{}{}, http.NoBody)
	if err == nil || err.Error() != errNotForwarded.Error() {
		t.Errorf("got %v", err)
	}
}
