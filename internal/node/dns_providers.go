package node

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/miekg/dns"

	"grange/internal/dns/dnsprovider"
	"grange/internal/dns/dnsprovider/backend"
	"grange/internal/lib/id"
	"grange/internal/lib/textfile"
	"grange/internal/ops/health"
)

// newDNSProviders makes the service for zones at DNS providers. The leader of the system group writes to them.
func (n *node) newDNSProviders() *dnsprovider.Service {
	return dnsprovider.New(dnsprovider.Options{
		Store: dnsprovider.CatalogStore{Catalog: n.catalog}, Cluster: hex.EncodeToString(n.cluster.ID[:]), Logger: n.log,
		Records: n.dnsRecords, IsNameServer: n.isNameServer, IsWriter: func() bool { return n.leads(id.SystemGroup) },
		Synced: n.observer.DNSProviderSyncs(),
	})
}

// startDNSProviders comes after openDNS, which computes the records.
func (n *node) startDNSProviders(context.Context) error {
	n.run("DNS providers", restartAfterPanic("DNS providers", n.providers.Run))
	return nil
}

// readUpdateServer makes the client for acme.nameserver.
func readUpdateServer(address, keyFile string) (*backend.UpdateServer, error) {
	key, err := textfile.ReadSecret(keyFile)
	if err != nil {
		return nil, err
	}
	server, err := backend.NewUpdateServer(address, string(key))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", keyFile, err)
	}
	return server, nil
}

// isNameServer tells whether a host is in the NS records of one of the cluster's zones.
func (n *node) isNameServer(host string) bool {
	if !strings.HasPrefix(host, "ns-") { // spares a pass over the zones for most names
		return false
	}
	for origin, zone := range n.dns.Current() {
		for _, rr := range zone.Records() {
			if ns, ok := rr.(*dns.NS); ok && ns.Hdr.Name == origin && ns.Ns == host+"." {
				return true
			}
		}
	}
	return false
}

// dnsProviderFindings are told by the writer only, so that each is listed once.
func (n *node) dnsProviderFindings(time.Time) (all []health.Finding) {
	if n.state.Err() != nil { // other nodes ask while this one starts
		return nil
	}
	zones, err := n.providers.List()
	if len(zones) == 0 && err == nil || !n.leads(id.SystemGroup) {
		return nil
	}
	if err != nil {
		all = append(all, health.Found(health.Degraded, "dns-provider-fails.unreadable", err))
	}
	return append(all, health.CheckDNSProviders(zones)...)
}
