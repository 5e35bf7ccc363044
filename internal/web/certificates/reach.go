package certificates

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"
)

const (
	challengePath = "/.well-known/acme-challenge/"
	// addressesMax is how many addresses of a name are tried, and reachTimeout how long one may take.
	addressesMax = 8
	reachTimeout = 5 * time.Second
)

// Resolver finds the addresses of a name, as a *net.Resolver does.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Dialer connects, as a *net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// checkReach says why the authority would not find this cluster under the name of a record; nil: it would. Each address
// of the name must be known as one of ours, or answer for the record's token: the authority chooses one of them. Those
// that are silent count as a home that is off, if another one answers. Many routers do not let a home reach itself from
// outside, so that an address of ours need not answer.
func (m *Manager) checkReach(ctx context.Context, r *record) *OrderError {
	remedy := fmt.Sprintf("Let the DNS records of %s name machines of this cluster only, and port 80 reach them. A home "+
		"whose router does not let it reach itself needs cluster.public_addr.", r.Name)
	found, err := m.o.Resolver.LookupNetIP(ctx, "ip", r.Name)
	if err != nil {
		return &OrderError{Why: fmt.Sprintf("its address cannot be found: %v", err), Remedy: remedy}
	}
	found = found[:min(len(found), addressesMax)]
	var ours []netip.Addr
	if m.o.Addresses != nil {
		ours = m.o.Addresses(ctx)
	}
	reached := false
	for _, a := range found {
		a = a.Unmap()
		if slices.Contains(ours, a) {
			reached = true
			continue
		}
		switch same, err := m.probe(ctx, a, r); {
		case err != nil: // nobody answers
		case same:
			reached = true
		default:
			return &OrderError{Why: fmt.Sprintf("it leads to %s, which is not of this cluster", a), Remedy: remedy}
		}
	}
	if !reached {
		return &OrderError{Why: fmt.Sprintf("nobody answers at port 80 of %v", found), Remedy: remedy}
	}
	return nil
}

// probe tells whether this cluster answers at an address. The error says that nobody does.
func (m *Manager) probe(ctx context.Context, a netip.Addr, r *record) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	conn, err := m.o.Dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(a, 80).String())
	if err != nil {
		return false, err
	}
	client := &http.Client{
		Transport: &http.Transport{
			DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
			DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.Name+challengePath+r.Token, http.NoBody)
	if err != nil {
		return false, errors.Join(err, conn.Close())
	}
	answer, err := client.Do(request)
	if err != nil {
		return false, errors.Join(err, conn.Close())
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, int64(len(r.Answer))+1))
	return err == nil && strings.TrimSpace(string(body)) == r.Answer, nil
}
