package backend

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// glueTTL stands for the TTL of glue records, which the registry chooses.
const glueTTL = 24 * time.Hour

// hostRegistry is a registrar's list of the hosts of a domain that are name servers. Host names are relative.
type hostRegistry interface {
	hosts(ctx context.Context, domain string) (map[string][]string, error)
	create(ctx context.Context, domain, host string, addresses []string) error
	update(ctx context.Context, domain, host string, addresses []string) error
	remove(ctx context.Context, domain, host string) error
}

// glueZone shows a registrar's hosts as a zone of A and AAAA records.
type glueZone struct{ registry hostRegistry }

func (glueZone) limits(context.Context, string) (Limits, error) {
	return Limits{MinTTL: glueTTL, MaxTTL: glueTTL, Types: []string{"A", "AAAA"}}, nil
}

func (g glueZone) read(ctx context.Context, zone string, _ map[setKey]bool) ([]storedRecord, error) {
	hosts, err := g.registry.hosts(ctx, zone)
	var records []storedRecord
	for host, addresses := range hosts {
		for _, address := range addresses {
			rr := fromText(zone, host, addressType(address), address, inSeconds(glueTTL))
			records = append(records, storedRecord{RR: rr, raw: address})
		}
	}
	return records, err
}

func addressType(address string) string {
	if strings.Contains(address, ":") {
		return "AAAA"
	}
	return "A"
}

// write sends both address families of a host in one request, because registries apply changes with a delay.
func (g glueZone) write(ctx context.Context, zone string, changes []setChange) error {
	before, err := g.registry.hosts(ctx, zone)
	if err != nil {
		return err
	}
	after := map[string][]string{}
	var hosts []setChange
	for _, c := range changes {
		if _, ok := after[c.name]; !ok {
			after[c.name] = slices.Clone(before[c.name])
			hosts = append(hosts, c)
		}
		others := slices.DeleteFunc(after[c.name], func(a string) bool { return addressType(a) == c.recordType })
		after[c.name] = slices.Concat(others, c.values())
	}
	return writeEach(hosts, func(c *setChange) error {
		if _, ok := before[c.name]; !ok {
			return g.registry.create(ctx, zone, c.name, after[c.name])
		}
		if len(after[c.name]) == 0 {
			return g.registry.remove(ctx, zone, c.name)
		}
		return g.registry.update(ctx, zone, c.name, after[c.name])
	})
}

type gandiRegistry struct{ api *restAPI }

type gandiHost struct {
	Name string   `json:"name,omitempty"`
	IPs  []string `json:"ips"`
}

func newGandiGlue(a Account, transport http.RoundTripper) (driver, error) {
	api, err := newGandiAPI(a, transport)
	return glueZone{gandiRegistry{api}}, err
}

func (gandiRegistry) path(domain string) string { return "/domain/domains/" + domain + "/hosts" }

func (g gandiRegistry) hosts(ctx context.Context, domain string) (map[string][]string, error) {
	listed, err := getLinked[gandiHost](ctx, g.api, g.path(domain), "")
	hosts := map[string][]string{}
	for _, host := range listed {
		hosts[strings.ToLower(host.Name)] = host.IPs
	}
	return hosts, err
}

func (g gandiRegistry) create(ctx context.Context, domain, host string, addresses []string) error {
	return g.api.send(ctx, http.MethodPost, g.path(domain), gandiHost{Name: host, IPs: addresses}, nil)
}

func (g gandiRegistry) update(ctx context.Context, domain, host string, addresses []string) error {
	return g.api.send(ctx, http.MethodPut, g.path(domain)+"/"+url.PathEscape(host), gandiHost{IPs: addresses}, nil)
}

func (g gandiRegistry) remove(ctx context.Context, domain, host string) error {
	return g.api.send(ctx, http.MethodDelete, g.path(domain)+"/"+url.PathEscape(host), nil, nil)
}

type ovhRegistry struct{ api *ovhAPI }

type ovhHost struct {
	Host string   `json:"host,omitempty"`
	IPs  []string `json:"ips"`
}

func newOVHGlue(a Account, transport http.RoundTripper) (driver, error) {
	api, err := newOVHAPI(a, transport)
	return glueZone{ovhRegistry{api}}, err
}

func (ovhRegistry) path(domain string) string { return "/domain/" + domain + "/glueRecord" }

func (o ovhRegistry) hostPath(domain, host string) string {
	return o.path(domain) + "/" + url.PathEscape(host+"."+domain)
}

func (o ovhRegistry) hosts(ctx context.Context, domain string) (map[string][]string, error) {
	if err := o.api.readClock(ctx); err != nil {
		return nil, err
	}
	var names []string
	if err := o.api.get(ctx, o.path(domain), &names); err != nil {
		return nil, err
	}
	hosts := map[string][]string{}
	for _, name := range names {
		var host ovhHost
		if err := o.api.get(ctx, o.path(domain)+"/"+url.PathEscape(name), &host); err != nil {
			return nil, err
		}
		hosts[relativeName(name, domain)] = host.IPs
	}
	return hosts, nil
}

func (o ovhRegistry) create(ctx context.Context, domain, host string, addresses []string) error {
	return o.api.send(ctx, http.MethodPost, o.path(domain), ovhHost{Host: host + "." + domain, IPs: addresses}, nil)
}

func (o ovhRegistry) update(ctx context.Context, domain, host string, addresses []string) error {
	return o.api.send(ctx, http.MethodPost, o.hostPath(domain, host)+"/update", ovhHost{IPs: addresses}, nil)
}

func (o ovhRegistry) remove(ctx context.Context, domain, host string) error {
	return o.api.send(ctx, http.MethodDelete, o.hostPath(domain, host), nil, nil)
}
