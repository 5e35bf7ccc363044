package node

import (
	"log/slog"
	"net"
	"net/netip"
	"time"

	"golang.org/x/time/rate"

	"grange/internal/netx/proxyprotocol"
	"grange/internal/node/config"
)

// behindRelay makes a listener expect the PROXY protocol from the addresses of public.proxy_protocol_from. The admin
// API and LMTP are never behind a relay, and proxies pass DNS on without a header.
func (n *node) behindRelay(s service, l net.Listener) net.Listener {
	if s.operators || s.name == "lmtp" || s.name == "dns" {
		return l
	}
	warnings := &rate.Sometimes{Interval: time.Minute}
	return proxyprotocol.Listener(l, proxyprotocol.Options{
		Trusted: config.Networks(n.c.ProxyProtocolFrom),
		Rejected: func(proxy netip.Addr, err error) {
			warnings.Do(func() {
				n.log.LogAttrs(n.ended, slog.LevelWarn,
					"closed a connection from an address in public.proxy_protocol_from: it must begin with a PROXY header",
					slog.String("service", s.name), slog.Any("proxy", proxy), slog.Any("error", err))
			})
		},
	})
}
