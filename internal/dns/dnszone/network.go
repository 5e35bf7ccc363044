package dnszone

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/miekg/dns"

	"grange/internal/lib/panics"
	"grange/internal/mail/mta/resolver"
)

const (
	queryTimeout = 2 * time.Second
	// maxServers bounds the name servers of one zone that are asked.
	maxServers = 8
)

// Network is how the service looks at DNS from outside.
type Network struct {
	Resolver resolver.Resolver
	// Port is that of other name servers; 0 means 53.
	Port uint16
}

var errNoServers = errors.New("no name servers were found")

// serversFor finds the addresses of the name servers of the closest zone at or above a name.
func (n Network) serversFor(ctx context.Context, name string) ([]netip.Addr, error) {
	for ; name != ""; name = parent(name) {
		hosts, err := n.Resolver.LookupNS(ctx, name)
		if resolver.Failed(err) {
			return nil, err
		}
		var all []netip.Addr
		for _, host := range hosts[:min(len(hosts), maxServers)] {
			found, _ := n.Resolver.Addresses(ctx, host) // the other servers will do
			all = append(all, found[:min(len(found), maxServers)]...)
		}
		if len(all) > 0 {
			return all, nil
		}
	}
	return nil, errNoServers
}

// ask sends a question to one name server, without recursion.
func (n Network) ask(ctx context.Context, server netip.Addr, name string, qtype uint16) (*dns.Msg, error) {
	query := new(dns.Msg).SetQuestion(name, qtype).SetEdns0(1232, false)
	query.RecursionDesired = false
	port := n.Port
	if port == 0 {
		port = 53
	}
	address := netip.AddrPortFrom(server, port).String()
	client := dns.Client{Timeout: queryTimeout}
	response, _, err := client.ExchangeContext(ctx, query, address)
	if err == nil && response.Truncated {
		client.Net = "tcp"
		response, _, err = client.ExchangeContext(ctx, query, address)
	}
	if err != nil {
		return nil, err
	}
	if response.Rcode != dns.RcodeSuccess && response.Rcode != dns.RcodeNameError {
		return nil, fmt.Errorf("%s answers %s", server, dns.RcodeToString[response.Rcode])
	}
	return response, nil
}

// askAll asks all servers at once. The response of a server that gives none is nil.
func (n Network) askAll(ctx context.Context, servers []netip.Addr, name string, qtype uint16) []*dns.Msg {
	responses := make([]*dns.Msg, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() {
			defer panics.Recover("DNS lookup", nil)
			responses[i], _ = n.ask(ctx, server, name, qtype)
		})
	}
	asking.Wait()
	return responses
}

// askAny returns the response of the first server that gives one.
func (n Network) askAny(ctx context.Context, servers []netip.Addr, name string, qtype uint16) (*dns.Msg, error) {
	err := errNoServers
	for _, server := range servers {
		var response *dns.Msg
		if response, err = n.ask(ctx, server, name, qtype); err == nil {
			return response, nil
		}
	}
	return nil, err
}
