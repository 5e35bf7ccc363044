package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"grange/internal/admin/workeradmin"
	"grange/internal/apps/application"
	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/discovery"
	"grange/internal/cluster/diskspace"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/peers"
	"grange/internal/cluster/reach"
	"grange/internal/cluster/recovery"
	"grange/internal/cluster/relay"
	"grange/internal/cluster/repair"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/node/clusterconfig"
	"grange/internal/node/support"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
)

// listenRPC opens the listener for other nodes.
func (n *node) listenRPC(ctx context.Context) error {
	var lc net.ListenConfig
	l, err := lc.Listen(ctx, "tcp", n.c.RPCListen)
	if err != nil {
		return fmt.Errorf("open rpc on %s: %w; choose another address with --rpc-listen", n.c.RPCListen, err)
	}
	n.later(func() error { _ = l.Close(); return nil }) // a transport that ran has closed it
	n.rpc = relay.New(n.dir.Node, n.log)
	n.endpoint = discovery.NewEndpoint(l, n.c.RPCPublicAddr)
	n.suspects = repair.NewReporter(n.rpc, n.log)
	return nil
}

// startTransport lets this node and the members of its cluster speak with each other.
func (n *node) startTransport(clusterID [16]byte) error {
	key, err := n.dir.ReadKey()
	if err != nil {
		return err
	}
	n.meet, err = discovery.Open(discovery.Options{
		Self: n.dir.Node, Key: key, Cluster: clusterID, Store: n.storage.Meta, Members: n.members, Network: n.rpc,
		Endpoint: n.endpoint, LAN: n.c.LANDiscovery, Go: n.run, Logger: n.log,
	})
	if err != nil {
		return err
	}
	t, err := tlsnet.New(tlsnet.Options{
		Key: key, Cluster: clusterID, Listener: n.endpoint.Listener, Address: n.endpoint.Address(),
		Peers:  peers.NewRoster(n.members, n.meet.Book()),
		Lowest: func() uint16 { return uint16(n.members.State().Cluster.Format) },
		May:    n.rights.May, Methods: &n.rpc.Methods, Errors: errorCodes(),
		Join: membership.Admit(n.catalog, n.members, n.inviter()), Events: n.rpcEvents(), Tracer: n.tracer, Logger: n.log,
		StrangerBytes: n.budget.strangers / 4, Uplink: n.uplink, OtherSite: n.inOtherZone,
	})
	if err != nil {
		return err
	}
	n.rpc.Methods.Handle(n.groups.Handlers())
	n.rpc.Methods.HandleStreams(n.groups.Streams())
	n.rpc.Methods.Handle(membership.LeadershipHandlers(n.groups, n.mayLead))
	n.rpc.Methods.Handle(n.meet.Handlers())
	n.rpc.Methods.Handle(membership.RejoinHandlers(n.catalog, n.members))
	n.rpc.Methods.Handle(n.recovery.Handlers())
	n.clusterAdmin = n.newClusterAdmin()
	n.rpc.Methods.Handle(n.clusterAdmin.Handlers())
	n.openSupport()
	n.rpc.Attach(t, relay.Peers{
		Members: n.members.Members, May: n.rights.May,
		IsMember: func(other id.Node) bool { return n.members.Has(other) && !n.members.State().Expelled(other) },
	})
	n.members.SetLinks(n.rpc)
	n.members.Watch(n.shareUplink)
	n.shareUplink(n.members.State())
	n.members.Watch(func(*membership.State) {
		t.CloseUnwelcome() // "node block" answers only after this
		t.PeersChanged()
	})
	n.run("connections to other nodes", func(context.Context) error { return t.Run(n.linked, n.rpc.Receiver(n.groups)) })
	n.run("ways round lines that are down", n.rpc.Run)
	return nil
}

// errorCodes are the errors that keep their kind between nodes.
func errorCodes() transport.ErrorCodes {
	return slices.Concat(raftgroup.ErrorCodes(), remote.ErrorCodes(), replica.ErrorCodes(), repair.ErrorCodes())
}

func (n *node) rpcEvents() tlsnet.Events {
	return tlsnet.Events{
		Up: func(other id.Node) {
			n.expulsion.Met(other, nil)
			n.peerReturned(other)
			n.meet.PeerUp(other)
			n.reach.Connected(other)
			n.quorumWatch.Resample()
		},
		Down: func(other id.Node, err error) {
			n.routeLinks.Down(other)
			n.meet.PeerDown(other)
			n.expulsion.Met(other, err)
			level := slog.LevelDebug // the same trouble, in other words
			if n.suspects.PeerDown(other) {
				level = slog.LevelWarn
			}
			n.log.LogAttrs(context.Background(), level, "node is not reachable", slog.String("node", other.Short()),
				slog.Any("error", err))
		},
		Reached: func(other id.Node, at string) {
			if at == "" {
				n.log.LogAttrs(context.Background(), slog.LevelInfo,
					"no address of the node answers, it makes the connections itself: its router should forward port 3901",
					slog.String("node", other.Short()))
				return
			}
			n.log.LogAttrs(context.Background(), slog.LevelInfo, "node is reachable",
				slog.String("node", other.Short()), slog.String("at", at))
			n.meet.Book().Reached(other, at)
		},
		AddressSeen: func(other id.Node, _ string, from netip.AddrPort) { n.meet.PeerConnected(other, from.Addr()) },
		Refused: func(remote netip.Addr, other id.Node, err error) {
			level := slog.LevelDebug // it tries again every second or two
			if _, member := n.members.Address(other); n.refusals.Note(other, member, err, time.Now()) {
				level = slog.LevelWarn
			}
			n.log.LogAttrs(context.Background(), level, "connection was refused",
				slog.String("from", remote.String()), slog.String("node", other.Short()), slog.Any("error", err))
		},
	}
}

// deciders are the calls that only nodes may make which store blocks or vote; see membership.State.Decides and
// docs/operate/security-model.md. A gateway needs none of them to serve its clients.
var deciders = map[string]bool{
	remote.MethodDelete:         true, // its group's leader decides that
	recovery.MethodSurvey:       true,
	recovery.MethodPrepare:      true,
	recovery.MethodGo:           true,
	workeradmin.Method:          true,
	support.Method:              true,
	application.Method:          true,
	methodAlerts:                true,
	clusterconfig.MethodRestart: true,
	diskspace.MethodShortage:    true,

	reach.MethodRelayedHeartbeat: true, // a gateway could report for others
}
