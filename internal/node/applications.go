package node

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"grange/internal/apps/application"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/mail/mta"
	"grange/internal/netx/frontend"
	"grange/internal/raft/transport"
	"grange/internal/web/hostname"
)

// openApplications comes before the kinds are declared. startApplications completes the service.
func (n *node) openApplications(context.Context) error {
	n.apps = &application.Service{
		Store: n.store, Catalog: n.catalog, People: n.people, Node: applicationNode{n},
		Now: n.clocks.NowOrLocal, ConfirmedNow: n.clocks.Now,
	}
	return nil
}

func (n *node) startApplications(context.Context) error {
	n.apps.Leases = n.leases
	n.apps.Postgres = n.postgres
	n.rpc.Methods.Handle(map[string]transport.Handler{
		application.Method: func(ctx context.Context, _ id.Node, request []byte) ([]byte, error) {
			return n.apps.Handle(ctx, request)
		},
	})
	n.runMonitor("application monitor", n.apps.Monitor, func() {})
	return nil
}

func (n *node) checkApplicationLogin(ctx context.Context, name, password string) error {
	return n.apps.CheckMailLogin(ctx, name, password)
}

// applicationNode is application.Node.
type applicationNode struct{ n *node }

func (a applicationNode) peer(node id.Node) application.Peer {
	entry := a.n.members.State().Nodes[node]
	return application.Peer{ID: node, Name: cmp.Or(entry.Name, node.Short()), Zone: entry.Zone}
}

func (a applicationNode) Self() application.Peer { return a.peer(a.n.dir.Node) }

func (a applicationNode) Peers() (peers []application.Peer) {
	for _, node := range a.n.members.Members() {
		if node != a.n.dir.Node && a.n.members.State().Decides(node) {
			peers = append(peers, a.peer(node))
		}
	}
	return peers
}

func (a applicationNode) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	return a.n.rpc.Call(ctx, to, method, request)
}

func (a applicationNode) HostURL(host string) string {
	return strings.TrimSuffix(a.n.urls.SiteURL(host), "/")
}

func (a applicationNode) Hostnames() hostname.Registry { return a.n.urls.Hostnames() }

func (a applicationNode) ServiceAt(port int) string {
	if int(frontend.BoundAddress(a.n.endpoint.Listener).Port()) == port {
		return "rpc"
	}
	for _, f := range a.n.frontends {
		if int(frontend.BoundAddress(f.Listener).Port()) == port {
			return f.Name
		}
	}
	return ""
}

func (a applicationNode) ReloadRoutes(ctx context.Context) { a.n.routes.Reload(ctx) }

func (a applicationNode) Addresses(v catalog.View) (addresses application.Addresses, err error) {
	n := a.n
	addresses.Issuer = n.urls.ConsoleURL()
	if n.c.ConsoleDomain != "" && n.urls.ServesOnAllAddresses("web_tls") {
		addresses.LocalHosts = append(addresses.LocalHosts, n.c.ConsoleDomain)
	}
	if n.mailTLS() == nil {
		return addresses, nil
	}
	addresses.MailHost = n.c.MailHost
	addresses.MailPort, _ = strconv.Atoi(n.urls.ClientPort("submission")) // 0 if it is off
	if n.urls.ServesOnAllAddresses("submission") {
		addresses.LocalHosts = append(addresses.LocalHosts, n.c.MailHost)
	}
	addresses.MailFrom, err = mta.ApplicationSender(v)
	return addresses, err
}
