// Package resolver asks DNS what mail needs to know. Unlike the standard library it tells whether an answer was
// validated by DNSSEC, knows TLSA records, tells a missing name from a missing record, and never appends a search
// domain. It keeps no cache: the recursive resolver that it asks has one.
package resolver

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"grange/internal/lib/redact"
)

// Resolver may be used concurrently. All its errors are *net.DNSError.
type Resolver struct {
	// Server is the IP address and port of a recursive resolver; empty: those of /etc/resolv.conf.
	Server string
}

// NotFound tells that DNS has answered, and has no such record.
func NotFound(err error) bool {
	e, ok := errors.AsType[*net.DNSError](err)
	return ok && e.IsNotFound
}

// Failed tells that DNS gave no answer, so that nothing is known.
func Failed(err error) bool { return err != nil && !NotFound(err) }

func (r Resolver) servers() (all []string) {
	if r.Server != "" {
		return []string{r.Server}
	}
	c, err := dns.ClientConfigFromFile("/etc/resolv.conf")
	if err != nil || len(c.Servers) == 0 {
		return []string{"127.0.0.1:53"}
	}
	for _, s := range c.Servers {
		all = append(all, net.JoinHostPort(s, c.Port))
	}
	return all
}

// lookup gives the records of one type, converted. secure also holds for the answer that there are none.
func lookup[R dns.RR, T any](
	ctx context.Context, r Resolver, name string, kind uint16, convert func(R) T,
) (all []T, secure bool, err error) {
	a, err := r.ask(ctx, name, kind)
	if err != nil {
		return nil, false, err
	}
	for _, rr := range a.Answer {
		if one, ok := rr.(R); ok {
			all = append(all, convert(one))
		}
	}
	if len(all) == 0 {
		err = &net.DNSError{Err: "no such record", Name: name, IsNotFound: true}
	}
	return all, a.AuthenticatedData, err
}

// plain is a name in lower case, without the final dot.
func plain(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// Exists tells whether there is such a name, whatever records it has (RFC 8020). After an alias, NXDOMAIN is
// about its target (RFC 6604, 3).
func (r Resolver) Exists(ctx context.Context, name string) (bool, error) {
	a, err := r.ask(ctx, name, dns.TypeA)
	return err == nil && (a.Rcode == dns.RcodeSuccess || len(a.Answer) > 0), err
}

// LookupTXT gives one string for each record.
func (r Resolver) LookupTXT(ctx context.Context, name string) ([]string, error) {
	all, _, err := lookup(ctx, r, name, dns.TypeTXT, func(t *dns.TXT) string {
		return unescape(strings.Join(t.Txt, ""))
	})
	return all, err
}

// Tags finds the one TXT record of the form "v=version; name=value; ..."; nil: there is none, or more than one.
func (r Resolver) Tags(ctx context.Context, name, version string) (found map[string]string, err error) {
	all, err := r.LookupTXT(ctx, name)
	if Failed(err) {
		return nil, err
	}
	for _, text := range all {
		if first, _, _ := strings.Cut(text, ";"); ParseTags(first)["v"] != version {
			continue
		}
		if found != nil {
			return nil, nil //nolint:nilnil // several count as none
		}
		found = ParseTags(text)
	}
	return found, nil
}

// ParseTags reads a list of tags (RFC 6376, 3.2), and skips what is none.
func ParseTags(text string) map[string]string {
	tags := map[string]string{}
	for tag := range strings.SplitSeq(text, ";") {
		if name, value, ok := strings.Cut(tag, "="); ok {
			tags[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}
	return tags
}

// MX gives the mail servers of a domain, the preferred first. The host of a null MX (RFC 7505) is empty.
func (r Resolver) MX(ctx context.Context, domain string) (all []*net.MX, secure bool, err error) {
	all, secure, err = lookup(ctx, r, domain, dns.TypeMX, func(mx *dns.MX) *net.MX {
		return &net.MX{Host: plain(mx.Mx), Pref: mx.Preference}
	})
	slices.SortStableFunc(all, func(a, b *net.MX) int { return cmp.Compare(a.Pref, b.Pref) })
	return all, secure, err
}

// LookupMX is MX as the standard library has it.
func (r Resolver) LookupMX(ctx context.Context, domain string) ([]*net.MX, error) {
	all, _, err := r.MX(ctx, domain)
	return all, err
}

func toAddr(ip net.IP) netip.Addr {
	a, _ := netip.AddrFromSlice(ip)
	return a.Unmap()
}

// Addresses gives those of a host, IPv4 first.
func (r Resolver) Addresses(ctx context.Context, host string) (all []netip.Addr, err error) {
	v4, _, err4 := lookup(ctx, r, host, dns.TypeA, func(a *dns.A) netip.Addr { return toAddr(a.A) })
	if Failed(err4) {
		return nil, err4
	}
	v6, _, err6 := lookup(ctx, r, host, dns.TypeAAAA, func(a *dns.AAAA) netip.Addr { return toAddr(a.AAAA) })
	if all = slices.Concat(v4, v6); len(all) == 0 {
		return nil, err6
	}
	return all, nil
}

// LookupNetIP is Addresses as the standard library has it, for both families.
func (r Resolver) LookupNetIP(ctx context.Context, _, host string) ([]netip.Addr, error) {
	return r.Addresses(ctx, host)
}

// LookupIPAddr is the same in the older types.
func (r Resolver) LookupIPAddr(ctx context.Context, host string) (all []net.IPAddr, err error) {
	found, err := r.Addresses(ctx, host)
	for _, a := range found {
		all = append(all, net.IPAddr{IP: a.AsSlice()})
	}
	return all, err
}

// ForIPv6 is a Resolver for questions about an IPv6 address, to which a host's IPv4 addresses are no answer.
type ForIPv6 struct{ Resolver }

// LookupIPAddr fails if either family does.
func (r ForIPv6) LookupIPAddr(ctx context.Context, host string) ([]net.IPAddr, error) {
	if _, err := r.ask(ctx, host, dns.TypeAAAA); err != nil {
		return nil, err
	}
	return r.Resolver.LookupIPAddr(ctx, host)
}

// LookupAddr gives the reverse names of an address, with their final dots.
func (r Resolver) LookupAddr(ctx context.Context, address string) ([]string, error) {
	name, _ := dns.ReverseAddr(address) // what is no address has no name
	all, _, err := lookup(ctx, r, name, dns.TypePTR, func(p *dns.PTR) string { return p.Ptr })
	return all, err
}

// ReverseName is the name of an address that leads back to it (RFC 8601, 3); "": it has none.
func (r Resolver) ReverseName(ctx context.Context, a netip.Addr) (string, error) {
	names, err := r.LookupAddr(ctx, a.String())
	if Failed(err) {
		return "", err
	}
	for _, name := range names[:min(len(names), 3)] {
		back, err := r.Addresses(ctx, name)
		if Failed(err) {
			return "", err
		}
		if slices.Contains(back, a) {
			return plain(name), nil
		}
	}
	return "", nil
}

// SRV gives the servers of a service.
func (r Resolver) SRV(ctx context.Context, name string) ([]net.SRV, error) {
	all, _, err := lookup(ctx, r, name, dns.TypeSRV, func(s *dns.SRV) net.SRV {
		return net.SRV{Target: plain(s.Target), Port: s.Port, Priority: s.Priority, Weight: s.Weight}
	})
	return all, err
}

// TLSA gives the validated records for SMTP at a host, and the name that has them: that at the end of its aliases, or
// else its own (RFC 7672, 2.2.2). Zones that are not signed are not asked. Having no records is no error.
func (r Resolver) TLSA(ctx context.Context, host string) (_ []*dns.TLSA, base string, _ error) {
	target := func(c *dns.CNAME) string { return plain(c.Target) }
	bases := []string{host}
	aliases, secure, err := lookup(ctx, r, host, dns.TypeA, target)
	if len(aliases) > 0 && secure {
		bases = []string{aliases[len(aliases)-1], host}
	} else if len(aliases) > 0 {
		_, secure, err = lookup(ctx, r, host, dns.TypeCNAME, target)
	}
	for i := 0; i < len(bases) && secure && !Failed(err); i++ {
		all, valid, failure := lookup(ctx, r, "_25._tcp."+bases[i], dns.TypeTLSA, func(t *dns.TLSA) *dns.TLSA { return t })
		if err = failure; len(all) > 0 && valid {
			return all, bases[i], nil
		}
	}
	if Failed(err) {
		return nil, "", err
	}
	return nil, "", nil
}

// Listed tells whether a block list names an address (RFC 5782). An error code of the list is an error, not an entry.
// So is an entry in a list that names every address, as some do when they close.
func (r Resolver) Listed(ctx context.Context, list string, a netip.Addr) (bool, error) {
	listed, err := r.hasEntry(ctx, list, a)
	if !listed || a == neverListed {
		return listed, err
	}
	if all, _ := r.hasEntry(ctx, list, neverListed); all {
		return false, temporary(ListName(list), "the list names every address")
	}
	return true, nil
}

// neverListed is in no working list (RFC 5782, 5).
var neverListed = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// ListName is the name of a block list as it may be shown.
func ListName(list string) string { return redact.BlockList(list) }

func (r Resolver) hasEntry(ctx context.Context, list string, a netip.Addr) (bool, error) {
	name, _ := dns.ReverseAddr(a.WithZone("").String())
	name = strings.TrimSuffix(strings.TrimSuffix(name, "in-addr.arpa."), "ip6.arpa.") + list
	codes, _, err := lookup(ctx, r, name, dns.TypeA, func(a *dns.A) netip.Addr { return toAddr(a.A) })
	switch {
	case NotFound(err):
		return false, nil
	case err != nil && ListName(list) != list: // the error quotes the key
		return false, temporary(ListName(list), "the lookup failed")
	case err != nil:
		return false, err
	case !slices.ContainsFunc(codes, isEntryCode):
		return false, temporary(ListName(list), "the list does not answer this resolver")
	}
	return true, nil
}

// isEntryCode is false for the codes with which lists refuse public or busy resolvers (127.255.255.x, 127.0.0.1 and
// 127.0.0.255), and for the address of a domain that was given up.
func isEntryCode(code netip.Addr) bool {
	return netip.MustParsePrefix("127.0.0.0/16").Contains(code) && code != neverListed &&
		code != netip.AddrFrom4([4]byte{127, 0, 0, 255})
}
