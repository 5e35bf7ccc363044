package adminserver

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"grange/internal/admin"
	"grange/internal/dns/dnszone"
	"grange/internal/dns/dnszone/zonefile"
)

func dnsZoneOf(z *dnszone.ZoneInfo) admin.DNSZone {
	out := admin.DNSZone{
		Name: z.Name, ServerDomain: z.ServerDomain, Serial: z.Serial, Delegated: z.Delegated,
		Delegation: dnsRecordsOf(z.Delegation), DNSSEC: z.DNSKEY != nil, Secondaries: []admin.DNSSecondary{},
	}
	if z.DNSKEY != nil {
		out.DNSKEY = zonefile.Value(z.DNSKEY)
	}
	for _, secondary := range z.Secondaries {
		one := admin.DNSSecondary{Host: secondary.Host, Notify: []string{}}
		for _, address := range secondary.Notify {
			one.Notify = append(one.Notify, address.String())
		}
		out.Secondaries = append(out.Secondaries, one)
	}
	return out
}

func (s *Server) listDNSZones(r *http.Request) ([]admin.DNSZone, error) {
	zones, err := s.o.Zones.Zones(r.Context())
	all := []admin.DNSZone{}
	for i := range zones {
		all = append(all, dnsZoneOf(&zones[i]))
	}
	return all, err
}

func (s *Server) dnsZone(ctx context.Context, name string) (admin.DNSZone, error) {
	z, err := s.o.Zones.Zone(ctx, name)
	return dnsZoneOf(&z), err
}

func (s *Server) getDNSZone(r *http.Request) (admin.DNSZone, error) {
	return s.dnsZone(r.Context(), r.PathValue("zone"))
}

func (s *Server) addDNSZone(r *http.Request, in admin.DNSZoneRequest) (admin.DNSZone, error) {
	options := dnszone.ZoneOptions{ServerDomain: in.ServerDomain, DNSSEC: in.DNSSEC}
	name, err := s.o.Zones.AddZone(r.Context(), operator(r), in.Name, options)
	if err != nil {
		return admin.DNSZone{}, err
	}
	return s.dnsZone(r.Context(), name)
}

func (s *Server) changeDNSZone(r *http.Request, in admin.DNSZoneChange) (admin.DNSZone, error) {
	name := r.PathValue("zone")
	if in.DNSSEC != nil && !*in.DNSSEC && !in.Force {
		if err := s.checkUnsigned(r.Context(), name); err != nil {
			return admin.DNSZone{}, err
		}
	}
	change := dnszone.ZoneChange{ServerDomain: in.ServerDomain, DNSSEC: in.DNSSEC}
	if err := s.o.Zones.ChangeZone(r.Context(), operator(r), name, change); err != nil {
		return admin.DNSZone{}, err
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
		return &admin.Error{
			Code: admin.InUse,
			Message: "the parent zone gives no answer, so it may still have the DS record: " +
				"try again, or use --force",
		}
	}
	if err == nil && check.Signed {
		return &admin.Error{Code: admin.InUse, Message: "the parent zone has the DS record of " + z.Name +
			": remove it at the registrar, wait for its TTL (usually a day), and try again, or use --force"}
	}
	return err
}

func (s *Server) removeDNSZone(r *http.Request) error {
	return s.o.Zones.RemoveZone(r.Context(), operator(r), r.PathValue("zone"))
}

func (s *Server) checkDNSDelegation(r *http.Request) (admin.DNSDelegation, error) {
	c, err := s.o.Zones.CheckDelegation(r.Context(), r.PathValue("zone"))
	if errors.Is(err, dnszone.ErrNoAnswer) {
		return admin.DNSDelegation{}, &admin.Error{Code: admin.Unavailable, Message: err.Error()}
	}
	if err != nil {
		return admin.DNSDelegation{}, err
	}
	return admin.DNSDelegation{
		Zone: c.Zone, OK: c.OK(), Delegated: c.Delegated, Bogus: c.Bogus, Missing: dnsRecordsOf(c.Missing),
		Extra: dnsRecordsOf(c.Extra),
	}, nil
}

func (s *Server) addDNSSecondary(r *http.Request, in admin.DNSSecondary) (admin.DNSTransferKey, error) {
	var notify []netip.AddrPort
	for _, text := range in.Notify {
		address, _ := netip.ParseAddrPort(text)
		if ip, err := netip.ParseAddr(text); err == nil {
			address = netip.AddrPortFrom(ip, 53)
		}
		if ip := address.Addr(); address.Port() == 0 || ip.IsUnspecified() || ip.IsMulticast() {
			return admin.DNSTransferKey{},
				invalid("%q is not an IP address to notify, such as 192.0.2.53 or [2001:db8::53]:5353", text)
		}
		notify = append(notify, address)
	}
	z, err := s.o.Zones.Zone(r.Context(), r.PathValue("zone"))
	if err != nil {
		return admin.DNSTransferKey{}, err
	}
	added, err := s.o.Zones.AddSecondary(r.Context(), operator(r), z.Name, in.Host, notify)
	key := admin.DNSTransferKey{Name: added.Host, Algorithm: "hmac-sha256", Secret: added.Secret, Primaries: []string{}}
	for _, rr := range z.Delegation {
		if ns, ok := rr.(*dns.NS); ok && strings.HasPrefix(ns.Ns, "ns-") && strings.HasSuffix(ns.Ns, z.ServerDomain+".") {
			key.Primaries = append(key.Primaries, strings.TrimSuffix(ns.Ns, "."))
		}
	}
	return key, err
}

func (s *Server) removeDNSSecondary(r *http.Request) error {
	return s.o.Zones.RemoveSecondary(r.Context(), operator(r), r.PathValue("zone"), r.PathValue("host"))
}
