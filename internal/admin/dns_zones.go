package admin

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/miekg/dns"

	"grange/internal/dns/dnszone"
	"grange/internal/dns/dnszone/zonefile"
	"grange/internal/store/access"
)

// DNSZone is a domain for which the nodes are the name servers.
type DNSZone struct {
	Name string `json:"name"`
	// ServerDomain is the domain of the name servers' names: the site "north" is ns-north.ServerDomain.
	ServerDomain string `json:"server_domain"`
	Serial       uint32 `json:"serial"`
	// Delegated: at the last check, the parent zone named these name servers and no others.
	Delegated bool `json:"delegated"`
	// Delegation are the records to enter at the registrar. It is empty while no site that runs the name server knows a
	// public address.
	Delegation []DNSRecord `json:"delegation"`
	DNSSEC     bool        `json:"dnssec"`
	// DNSKEY is the public key, for registrars that ask for it in place of the DS record.
	DNSKEY      string         `json:"dnskey,omitempty"`
	Secondaries []DNSSecondary `json:"secondaries"`
}

// DNSZoneRequest adds a zone.
type DNSZoneRequest struct {
	Name string `json:"name"`
	// ServerDomain defaults to that of the oldest zone, else to the zone itself.
	ServerDomain string `json:"server_domain,omitempty"`
	DNSSEC       bool   `json:"dnssec,omitempty"`
}

// DNSZoneChange changes the fields that it has.
type DNSZoneChange struct {
	ServerDomain string `json:"server_domain,omitempty"`
	DNSSEC       *bool  `json:"dnssec,omitempty"`
	// Force turns DNSSEC off although the parent zone has a DS record for the key, or cannot be asked.
	Force bool `json:"force,omitempty"`
}

// DNSSecondary is an outside name server that copies a zone.
type DNSSecondary struct {
	// Host is its name in the NS record, and the name of its TSIG key.
	Host string `json:"host"`
	// Notify are IP addresses, with a port unless that is 53.
	Notify []string `json:"notify"`
}

// DNSTransferKey is the TSIG key of a new secondary. It is shown only once.
type DNSTransferKey struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Secret    string `json:"secret"`
	// Primaries are the names of the sites' name servers.
	Primaries []string `json:"primaries"`
}

// DNSDelegation compares the parent zone with what it should say of a zone.
type DNSDelegation struct {
	Zone      string `json:"zone"`
	OK        bool   `json:"ok"`
	Delegated bool   `json:"delegated"`
	// Bogus: the parent's DS records do not fit, so validating resolvers reject the zone.
	Bogus bool `json:"bogus"`
	// Missing should be added at the registrar, and Extra removed.
	Missing []DNSRecord `json:"missing"`
	Extra   []DNSRecord `json:"extra"`
}

func (s *Server) dnsZoneRoutes() []route {
	// Whoever sets MX records or proves names to an authority can read people's future mail.
	const read, manage = access.AdminReadSettings, access.PeopleManage
	return []route{
		{
			method: "GET", path: "/v1/dns/zones", action: read, handle: s.listDNSZones,
			summary: "List the DNS zones.", response: []DNSZone{},
		},
		{
			method: "POST", path: "/v1/dns/zones", action: manage, handle: s.addDNSZone,
			summary: "Add a DNS zone.", request: DNSZoneRequest{}, response: DNSZone{},
		},
		{
			method: "GET", path: "/v1/dns/zones/{zone}", action: read, handle: s.getDNSZone,
			summary: "Describe a DNS zone and its delegation.", response: DNSZone{},
		},
		{
			method: "PATCH", path: "/v1/dns/zones/{zone}", action: manage, handle: s.changeDNSZone,
			summary: "Turn DNSSEC on or off, or rename the name servers.", request: DNSZoneChange{}, response: DNSZone{},
		},
		{
			method: "DELETE", path: "/v1/dns/zones/{zone}", action: manage, handle: s.removeDNSZone,
			summary: "Remove a DNS zone with its own records and keys.",
		},
		{
			method: "GET", path: "/v1/dns/zones/{zone}/delegation", action: read, handle: s.checkDNSDelegation,
			summary: "Ask the parent zone what it says of a zone.", response: DNSDelegation{},
		},
		{
			method: "POST", path: "/v1/dns/zones/{zone}/secondaries", action: manage, handle: s.addDNSSecondary,
			summary: "Let an outside name server transfer a zone.", request: DNSSecondary{}, response: DNSTransferKey{},
		},
		{
			method: "DELETE", path: "/v1/dns/zones/{zone}/secondaries/{host}", action: manage, handle: s.removeDNSSecondary,
			summary: "Remove a secondary and revoke its key.",
		},
		{
			method: "GET", path: "/v1/dns/zones/{zone}/records", action: read, handle: s.listDNSRecords,
			summary: "List the own and the computed records of a zone.", response: []DNSRecord{},
		},
		{
			method: "GET", path: "/v1/dns/zones/{zone}/file", action: read, handle: s.exportDNSZone,
			summary: "Export a zone as a zone file.", response: DNSZoneFile{},
		},
		{
			method: "POST", path: "/v1/dns/zones/{zone}/import", action: manage, handle: s.importDNSZone,
			summary: "Import the records of a zone file, all or none.", request: DNSImport{}, response: DNSChanges{},
		},
		{
			method: "POST", path: "/v1/dns/records", action: manage, handle: s.addDNSRecord,
			summary: "Add an own DNS record.", request: DNSRecordRequest{}, response: DNSChanges{},
		},
		{
			method: "POST", path: "/v1/dns/records/remove", action: manage, handle: s.removeDNSRecords,
			summary: "Remove an own DNS record, or without a value all of a name and type.",
			request: DNSRecordRequest{}, response: DNSChanges{},
		},
	}
}

func dnsZoneOf(z *dnszone.ZoneInfo) DNSZone {
	out := DNSZone{
		Name: z.Name, ServerDomain: z.ServerDomain, Serial: z.Serial, Delegated: z.Delegated,
		Delegation: dnsRecordsOf(z.Delegation), DNSSEC: z.DNSKEY != nil, Secondaries: []DNSSecondary{},
	}
	if z.DNSKEY != nil {
		out.DNSKEY = zonefile.Value(z.DNSKEY)
	}
	for _, secondary := range z.Secondaries {
		one := DNSSecondary{Host: secondary.Host, Notify: []string{}}
		for _, address := range secondary.Notify {
			one.Notify = append(one.Notify, address.String())
		}
		out.Secondaries = append(out.Secondaries, one)
	}
	return out
}

func (s *Server) listDNSZones(r *http.Request) (any, error) {
	zones, err := s.o.Zones.Zones(r.Context())
	all := []DNSZone{}
	for i := range zones {
		all = append(all, dnsZoneOf(&zones[i]))
	}
	return all, err
}

func (s *Server) dnsZone(ctx context.Context, name string) (DNSZone, error) {
	z, err := s.o.Zones.Zone(ctx, name)
	return dnsZoneOf(&z), err
}

func (s *Server) getDNSZone(r *http.Request) (any, error) {
	return s.dnsZone(r.Context(), r.PathValue("zone"))
}

func (s *Server) addDNSZone(r *http.Request) (any, error) {
	in, err := body[DNSZoneRequest](r)
	if err != nil {
		return nil, err
	}
	options := dnszone.ZoneOptions{ServerDomain: in.ServerDomain, DNSSEC: in.DNSSEC}
	name, err := s.o.Zones.AddZone(r.Context(), operator(r), in.Name, options)
	if err != nil {
		return nil, err
	}
	return s.dnsZone(r.Context(), name)
}

func (s *Server) changeDNSZone(r *http.Request) (any, error) {
	in, err := body[DNSZoneChange](r)
	if err != nil {
		return nil, err
	}
	name := r.PathValue("zone")
	if in.DNSSEC != nil && !*in.DNSSEC && !in.Force {
		if err := s.checkUnsigned(r.Context(), name); err != nil {
			return nil, err
		}
	}
	change := dnszone.ZoneChange{ServerDomain: in.ServerDomain, DNSSEC: in.DNSSEC}
	if err := s.o.Zones.ChangeZone(r.Context(), operator(r), name, change); err != nil {
		return nil, err
	}
	return s.dnsZone(r.Context(), name)
}

// checkUnsigned refuses to destroy a key that the parent zone may still vouch for: the zone would vanish for every
// validating resolver.
func (s *Server) checkUnsigned(ctx context.Context, name string) error {
	z, err := s.o.Zones.Zone(ctx, name)
	if err != nil || z.DNSKEY == nil {
		return err
	}
	check, err := s.o.Zones.CheckDelegation(ctx, name)
	if errors.Is(err, dnszone.ErrNoAnswer) {
		return &Error{Code: InUse, Message: "the parent zone gives no answer, so it may still have the DS record: " +
			"try again, or use --force"}
	}
	if err == nil && check.Signed {
		return &Error{Code: InUse, Message: "the parent zone has the DS record of " + z.Name +
			": remove it at the registrar, wait for its TTL (usually a day), and try again, or use --force"}
	}
	return err
}

func (s *Server) removeDNSZone(r *http.Request) (any, error) {
	return nil, s.o.Zones.RemoveZone(r.Context(), operator(r), r.PathValue("zone"))
}

func (s *Server) checkDNSDelegation(r *http.Request) (any, error) {
	c, err := s.o.Zones.CheckDelegation(r.Context(), r.PathValue("zone"))
	if errors.Is(err, dnszone.ErrNoAnswer) {
		return nil, &Error{Code: Unavailable, Message: err.Error()}
	}
	if err != nil {
		return nil, err
	}
	return DNSDelegation{
		Zone: c.Zone, OK: c.OK(), Delegated: c.Delegated, Bogus: c.Bogus, Missing: dnsRecordsOf(c.Missing),
		Extra: dnsRecordsOf(c.Extra),
	}, nil
}

func (s *Server) addDNSSecondary(r *http.Request) (any, error) {
	in, err := body[DNSSecondary](r)
	if err != nil {
		return nil, err
	}
	var notify []netip.AddrPort
	for _, text := range in.Notify {
		address, _ := netip.ParseAddrPort(text)
		if ip, err := netip.ParseAddr(text); err == nil {
			address = netip.AddrPortFrom(ip, 53)
		}
		if ip := address.Addr(); address.Port() == 0 || ip.IsUnspecified() || ip.IsMulticast() {
			return nil, invalid("%q is not an IP address to notify, such as 192.0.2.53 or [2001:db8::53]:5353", text)
		}
		notify = append(notify, address)
	}
	z, err := s.o.Zones.Zone(r.Context(), r.PathValue("zone"))
	if err != nil {
		return nil, err
	}
	added, err := s.o.Zones.AddSecondary(r.Context(), operator(r), z.Name, in.Host, notify)
	key := DNSTransferKey{Name: added.Host, Algorithm: "hmac-sha256", Secret: added.Secret, Primaries: []string{}}
	for _, rr := range z.Delegation {
		if ns, ok := rr.(*dns.NS); ok && strings.HasPrefix(ns.Ns, "ns-") && strings.HasSuffix(ns.Ns, z.ServerDomain+".") {
			key.Primaries = append(key.Primaries, strings.TrimSuffix(ns.Ns, "."))
		}
	}
	return key, err
}

func (s *Server) removeDNSSecondary(r *http.Request) (any, error) {
	return nil, s.o.Zones.RemoveSecondary(r.Context(), operator(r), r.PathValue("zone"), r.PathValue("host"))
}

func dnsZonePath(zone string) string { return "/v1/dns/zones/" + url.PathEscape(zone) }

// DNSZones lists the DNS zones.
func (c *Client) DNSZones(ctx context.Context) (out []DNSZone, err error) {
	return out, c.call(ctx, http.MethodGet, "/v1/dns/zones", nil, nil, &out)
}

// DNSZone describes a DNS zone.
func (c *Client) DNSZone(ctx context.Context, zone string) (out DNSZone, err error) {
	return out, c.call(ctx, http.MethodGet, dnsZonePath(zone), nil, nil, &out)
}

// AddDNSZone adds a DNS zone.
func (c *Client) AddDNSZone(ctx context.Context, z DNSZoneRequest) (out DNSZone, err error) {
	return out, c.call(ctx, http.MethodPost, "/v1/dns/zones", nil, z, &out)
}

// ChangeDNSZone changes a DNS zone.
func (c *Client) ChangeDNSZone(ctx context.Context, zone string, change DNSZoneChange) (out DNSZone, err error) {
	return out, c.call(ctx, http.MethodPatch, dnsZonePath(zone), nil, change, &out)
}

// RemoveDNSZone removes a DNS zone.
func (c *Client) RemoveDNSZone(ctx context.Context, zone string) error {
	return c.call(ctx, http.MethodDelete, dnsZonePath(zone), nil, nil, nil)
}

// CheckDNSDelegation asks the parent zone what it says of a zone.
func (c *Client) CheckDNSDelegation(ctx context.Context, zone string) (out DNSDelegation, err error) {
	return out, c.call(ctx, http.MethodGet, dnsZonePath(zone)+"/delegation", nil, nil, &out)
}

// AddDNSSecondary lets an outside name server transfer a zone.
func (c *Client) AddDNSSecondary(ctx context.Context, zone string, s DNSSecondary) (out DNSTransferKey, err error) {
	return out, c.call(ctx, http.MethodPost, dnsZonePath(zone)+"/secondaries", nil, s, &out)
}

// RemoveDNSSecondary removes a secondary.
func (c *Client) RemoveDNSSecondary(ctx context.Context, zone, host string) error {
	return c.call(ctx, http.MethodDelete, dnsZonePath(zone)+"/secondaries/"+url.PathEscape(host), nil, nil, nil)
}
