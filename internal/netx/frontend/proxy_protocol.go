package frontend

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"golang.org/x/time/rate"

	"grange/internal/netx/proxyprotocol"
)

// BehindRelay makes the listener of a service expect the PROXY protocol from the trusted addresses.
func BehindRelay(l net.Listener, service string, trusted []netip.Prefix, log *slog.Logger) net.Listener {
	warnings := &rate.Sometimes{Interval: time.Minute}
	return proxyprotocol.Listener(l, proxyprotocol.Options{
		Trusted: trusted,
		Rejected: func(proxy netip.Addr, err error) {
			warnings.Do(func() {
				log.LogAttrs(context.Background(), slog.LevelWarn,
					"closed a connection from an address in public.proxy_protocol_from: it must begin with a PROXY header",
					slog.String("service", service), slog.Any("proxy", proxy), slog.Any("error", err))
			})
		},
	})
}
