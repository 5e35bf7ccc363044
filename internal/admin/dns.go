package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
)

// DNS is what the domain name system should say about this cluster.
type DNS struct {
	Names []DNSName `json:"names"`
	// Addresses are those at which the nodes' web services are reached from outside, as far as they know.
	Addresses []string `json:"addresses"`
	// Measured are all public addresses of the nodes that report them, reached or not.
	Measured []string `json:"measured,omitempty"`
	// Unmeasured are the public addresses of the other nodes, such as those of an older release.
	Unmeasured []string `json:"unmeasured,omitempty"`
	// Services let devices find calendars and contacts by a mail address.
	Services []DNSService `json:"services,omitempty"`
}

// DNSService is an SRV record, and the TXT record with its path (RFC 6764).
type DNSService struct {
	Name string `json:"name"` // such as _caldavs._tcp.example.org
	Host string `json:"host"`
	Port uint16 `json:"port"`
	Path string `json:"path"`
}

// DNSName is a name that should lead to a node.
type DNSName struct {
	Name string `json:"name"` // may begin with "*."
	For  string `json:"for"`  // what is found there
	// Expected are the addresses at which the services of this name are reached from outside.
	Expected []string `json:"expected,omitempty"`
}

// dns tells which names should lead here: those of the settings, of sites and of routes.
func (s *Server) dns(r *http.Request) (any, error) {
	d := DNS{Names: s.o.DNSNames()}
	sites, err := s.o.Sites.All(r.Context(), nil)
	if err != nil {
		return nil, err
	}
	for _, one := range sites {
		for _, domain := range one.Domains {
			d.Names = append(d.Names, DNSName{Name: domain, For: "the site " + one.Bucket.Name})
		}
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	routes, err := ReadRoutes(v)
	if err != nil {
		return nil, err
	}
	for _, one := range routes {
		d.Names = append(d.Names, DNSName{Name: one.Host, For: "another program"})
	}
	if s.o.DNSServices != nil {
		if d.Services, err = s.o.DNSServices(r.Context()); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(d.Names, func(a, b DNSName) int { return strings.Compare(a.Name, b.Name) })
	s.o.AddAddresses(&d)
	return d, nil
}

// DNS asks what the domain name system should say.
func (c *Client) DNS(ctx context.Context) (d DNS, err error) {
	return d, c.call(ctx, http.MethodGet, "/v1/dns", nil, nil, &d)
}
