package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"grange/internal/netx/frontend"
	"grange/internal/node/config"
	"grange/internal/ops/health"
)

// listenerFailure is a service that the node runs without.
type listenerFailure struct {
	setting, address string
	err              error
}

// listenWhole is listen, and also fails if the name server's UDP port is taken, which is opened much later.
func (n *node) listenWhole(ctx context.Context, s frontend.Service) (*frontend.Frontend, error) {
	if s.Name == "dns" && n.o.Loaded.Origin("dns.listen") == config.FromCluster {
		socket, err := new(net.ListenConfig).ListenPacket(ctx, "udp", s.Address)
		if err != nil {
			return nil, err
		}
		_ = socket.Close() // nothing was sent
	}
	return n.listen(ctx, s)
}

// skipListener notes a listener that could not be opened, and reports whether the node starts without it. It does if
// the address is the cluster's: another program may have that port on this one machine, and a change that was made
// elsewhere must not take the node's copies and votes away.
func (n *node) skipListener(ctx context.Context, s frontend.Service, err error) bool {
	setting, unknown := config.Lookup(s.Name + "_listen")
	if unknown != nil || n.o.Loaded.Origin(setting.Path) != config.FromCluster {
		return false
	}
	n.listenerFailures = append(n.listenerFailures, listenerFailure{setting.Path, s.Address, err})
	n.log.LogAttrs(ctx, slog.LevelError, "the node starts without a service", slog.String("service", s.Name),
		slog.Any("error", err))
	return true
}

func (n *node) listenerFindings(time.Time) (all []health.Finding) {
	for _, f := range n.listenerFailures {
		all = append(all, health.Found(health.Degraded, "listener-failed", f.setting, f.address, innermost(f.err)).
			About(f.setting).Advise("do.free-port", f.setting))
	}
	return all
}

// innermost is the cause of an error without the steps that failed by it.
func innermost(err error) error {
	for cause := errors.Unwrap(err); cause != nil; cause = errors.Unwrap(err) {
		err = cause
	}
	return err
}
