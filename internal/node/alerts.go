package node

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"grange/internal/console"
	"grange/internal/lib/id"
	"grange/internal/ops/alert"
	"grange/internal/ops/health"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
)

// methodAlerts is how nodes agree on who sends alerts, and on what was sent.
const methodAlerts = "node/alerts"

// openAlerts lets other nodes ask. This one begins to look for trouble when it serves.
func (n *node) openAlerts(context.Context) error {
	n.alerts = alert.New(alert.Options{
		Catalog: n.catalog, Self: n.dir.Node, Senders: n.alertSenders, Delay: n.c.AlertDelay, Name: n.c.ConsoleName,
		Language: console.Language, Now: n.clocks.NowOrLocal, Logger: n.log,
		Mail: func(ctx context.Context, to []string, mail []byte, once string) error {
			return n.mta.Send(ctx, to, bytes.NewReader(mail), once)
		},
		Report: func(ctx context.Context) alert.Report {
			s := n.status(ctx)
			return s.AlertReport(time.Now(), n.observer.Names.Current())
		},
		Call: func(ctx context.Context, to id.Node, request []byte) ([]byte, error) {
			return n.rpc.Call(ctx, to, methodAlerts, request)
		},
	})
	n.rpc.Methods.Handle(map[string]transport.Handler{methodAlerts: n.alerts.Handle})
	return nil
}

// alertSenders are the nodes that store blocks or vote, and are up, by id.
func (n *node) alertSenders() []id.Node {
	if n.membership.expelled() {
		return nil
	}
	up, s := []id.Node{n.dir.Node}, n.members.State()
	for _, p := range n.rpc.Stats() {
		if p.State == tlsnet.Up {
			up = append(up, p.Node)
		}
	}
	slices.SortFunc(up, func(a, b id.Node) int { return bytes.Compare(a[:], b[:]) })
	return slices.DeleteFunc(up, func(one id.Node) bool { return !s.Decides(one) })
}

// alertFindings tell of targets that take no messages.
func (n *node) alertFindings(time.Time) (all []health.Finding) {
	failing := n.alerts.Failing()
	for _, name := range slices.Sorted(maps.Keys(failing)) {
		all = append(all, health.Found(health.Healthy, alert.FailingKind, name, failing[name]).About(name).
			Advise("do.test-alert", name))
	}
	return all
}
