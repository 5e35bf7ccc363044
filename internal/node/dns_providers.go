package node

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"grange/internal/dns/dnsprovider"
	"grange/internal/dns/dnsprovider/backend"
	"grange/internal/lib/id"
	"grange/internal/lib/textfile"
	"grange/internal/node/endpoints"
	"grange/internal/ops/health"
)

// newDNSProviders makes the service for zones at DNS providers. The leader of the system group writes to them.
func (n *node) newDNSProviders() *dnsprovider.Service {
	return dnsprovider.New(dnsprovider.Options{
		Store: dnsprovider.CatalogStore{Catalog: n.catalog}, Cluster: hex.EncodeToString(n.cluster.ID[:]), Logger: n.log,
		Records: n.dnsRecords, IsWriter: func() bool { return n.leads(id.SystemGroup) },
		IsNameServer: func(host string) bool { return endpoints.IsNameServer(n.dns, host) },
		Synced:       n.observer.DNSProviderSyncs(),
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
