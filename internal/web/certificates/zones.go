package certificates

import (
	"context"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// Zones is the DNS that the cluster publishes itself, by its own name servers or through a provider. Names in it are
// proved by DNS-01 (RFC 8555, 8.4), which works whichever site is down.
type Zones interface {
	// Controls tells whether the authority will see a challenge record for a domain. It does no I/O.
	Controls(domain string) bool
	// ServesWildcard tells whether all names directly below a domain lead to the cluster, and it Controls the domain.
	ServesWildcard(domain string) bool
	AddChallenge(ctx context.Context, domain, value string) error
	AwaitChallenge(ctx context.Context, domain, value string) error
	RemoveChallenge(ctx context.Context, domain, value string) error
}

// zoneSolver is the acmez.Solver for Zones.
type zoneSolver struct{ zones Zones }

// Present implements acmez.Solver.
func (s zoneSolver) Present(ctx context.Context, c acme.Challenge) error {
	return s.zones.AddChallenge(ctx, c.Identifier.Value, c.DNS01KeyAuthorization())
}

// Wait implements acmez.Waiter.
func (s zoneSolver) Wait(ctx context.Context, c acme.Challenge) error {
	return s.zones.AwaitChallenge(ctx, c.Identifier.Value, c.DNS01KeyAuthorization())
}

// CleanUp implements acmez.Solver. It also runs after the order was cancelled.
func (s zoneSolver) CleanUp(ctx context.Context, c acme.Challenge) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	return s.zones.RemoveChallenge(ctx, c.Identifier.Value, c.DNS01KeyAuthorization())
}

// usesZones tells whether the next order of a record is proved in the cluster's own DNS. After a failure, every third
// order is: a name without a wildcard tries HTTP-01 and TLS-ALPN-01 in between.
func (m *Manager) usesZones(r *record) bool {
	if m.o.Zones == nil {
		return false
	}
	if domain, ok := strings.CutPrefix(r.Name, "*."); ok {
		return m.o.Zones.ServesWildcard(domain)
	}
	return m.o.Zones.Controls(r.Name) && (r.Failure == nil || !r.Failure.Asked || r.Failure.Times%3 == 0)
}
