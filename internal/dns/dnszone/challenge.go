package dnszone

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"grange/internal/lib/format"
)

const (
	challengeLabel = "_acme-challenge."
	// challengeLife is how long the record stays if the node that orders dies.
	challengeLife = 15 * time.Minute
	// How long a challenge waits for the sites' name servers, and for a provider's.
	zoneWait, providerWait = 20 * time.Second, 3 * time.Minute
	// challengePoll is the pause between two looks at them.
	challengePoll = 250 * time.Millisecond
)

// challenge is an open ACME DNS-01 challenge (RFC 8555, 8.4). Gateways may store one, so it cannot name any record but
// the TXT record below its domain.
type challenge struct {
	Domain  string    `json:"domain"`
	Value   string    `json:"value"`
	Expires time.Time `json:"expires"`
}

func challengeKey(domain, value string) string {
	sum := sha256.Sum256([]byte(domain + " " + value))
	return hex.EncodeToString(sum[:16])
}

// Controls tells whether the internet sees the challenge records that this cluster publishes for a domain. It does no
// I/O.
func (s *Service) Controls(domain string) bool {
	name := challengeLabel + domain + "."
	z := s.published.Load().state.enclosing(name)
	if z == nil || !z.status.Delegated {
		return s.o.AtProvider(domain)
	}
	return !slices.ContainsFunc(z.own, func(rr dns.RR) bool {
		h := rr.Header()
		return h.Rrtype == dns.TypeNS && dns.IsSubDomain(h.Name, name) || h.Rrtype == dns.TypeCNAME && h.Name == name
	})
}

// ServesWildcard tells whether all names directly below a domain lead to the cluster, and it controls the domain.
func (s *Service) ServesWildcard(domain string) bool {
	_, found := slices.BinarySearch(s.published.Load().state.webHosts, "*."+domain+".")
	return found && s.Controls(domain)
}

// AddChallenge publishes the TXT record that proves control of a domain.
func (s *Service) AddChallenge(ctx context.Context, domain, value string) error {
	if err := s.o.Catalog.Allow(ctx, format.Five); err != nil {
		return err
	}
	c := challenge{Domain: domain, Value: value, Expires: s.o.Now().UTC().Add(challengeLife)}
	if err := challengeSetting.Set(ctx, s.o.Catalog, challengeKey(domain, value), &c); err != nil {
		return fmt.Errorf("publish the ACME challenge for %s: %w", domain, err)
	}
	_, err := s.refresh()
	return err
}

// RemoveChallenge removes a record of [Service.AddChallenge].
func (s *Service) RemoveChallenge(ctx context.Context, domain, value string) error {
	if err := challengeSetting.Set(ctx, s.o.Catalog, challengeKey(domain, value), nil); err != nil {
		return fmt.Errorf("remove the ACME challenge for %s: %w", domain, err)
	}
	return nil
}

// AwaitChallenge waits until every name server of the domain that answers at all has the record. A site that is down
// does not hold up the order, and neither does a router that keeps a site from reaching its own address. After a
// timeout the authority is left to try.
func (s *Service) AwaitChallenge(ctx context.Context, domain, value string) error {
	name := challengeLabel + domain + "."
	servers, hosted, err := s.challengeServers(ctx, name)
	if err != nil {
		return fmt.Errorf("find the name servers of %s: %w", domain, err)
	}
	limit, poll := providerWait, 8*challengePoll
	if hosted {
		limit, poll = zoneWait, challengePoll
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for len(servers) > 0 && waiting.Err() == nil {
		pause(waiting, poll)
		var behind []netip.Addr
		responses := s.o.Network.askAll(waiting, servers, name, dns.TypeTXT)
		for i, response := range responses {
			if response != nil && !hasText(response, value) {
				behind = append(behind, servers[i])
			}
		}
		if hosted || slices.ContainsFunc(responses, func(m *dns.Msg) bool { return m != nil }) {
			servers = behind
		}
	}
	if hosted && s.published.Load().isSigned(name) {
		// Any earlier query may have left an NSEC record in the authority's resolver that denies the name (RFC 8198).
		pause(ctx, (addressTTL+1)*time.Second)
	}
	return ctx.Err()
}

func (p *publication) isSigned(name string) bool {
	z := p.state.enclosing(name)
	return z != nil && z.signer != nil
}

func (s *Service) challengeServers(ctx context.Context, name string) (servers []netip.Addr, hosted bool, _ error) {
	p := s.published.Load()
	z := p.state.enclosing(name)
	if z == nil || !z.status.Delegated {
		servers, err := s.o.Network.serversFor(ctx, parent(name))
		return servers, false, err
	}
	servers = slices.Concat(slices.Collect(maps.Values(p.addresses.Servers))...)
	for _, secondary := range z.Secondaries {
		found, _ := s.o.Network.Resolver.Addresses(ctx, secondary.Host) // the authority will not find it either
		servers = append(servers, found...)
	}
	return servers, true, nil
}

func hasText(response *dns.Msg, value string) bool {
	return slices.ContainsFunc(response.Answer, func(rr dns.RR) bool {
		txt, ok := rr.(*dns.TXT)
		return ok && strings.Join(txt.Txt, "") == value
	})
}
