package dnszone

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"grange/internal/cluster/catalog"
	"grange/internal/dns/dnszone/authority"
	"grange/internal/dns/dnszone/zonefile"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/store/record"
)

// Prefixes of settings in the catalog.
const (
	zoneSetting      = "secret/dns/zone/"
	recordsSetting   = "dns/records/"
	statusSetting    = "dns/status/"
	profileSetting   = "dns/node/"
	challengeSetting = "dns/challenge/"
)

const (
	maxZones       = 500
	maxSecondaries = 8
	maxZoneName    = catalog.NameMax - len(zoneSetting)
)

// ErrNotFound reports that there is no such zone, record or secondary.
var ErrNotFound = errors.New("not found")

func refuse(format string, args ...any) error {
	return people.TextInvalid.Errorf(format, args...)
}

// Zone is a domain for which the nodes are the name servers. Names have no final dot.
type Zone struct {
	Name    string    `json:"name"`
	Created time.Time `json:"created"`
	// ServerDomain is the domain of the name servers' names: the site "north" is ns-north.ServerDomain.
	ServerDomain string      `json:"server_domain"`
	Secondaries  []Secondary `json:"secondaries,omitempty"`
	// SigningKey is the private DNSSEC key; nil if the zone is not signed.
	SigningKey []byte `json:"signing_key,omitempty"`
}

// Secondary is an outside name server that copies a zone.
type Secondary struct {
	// Host is its name, which becomes one of the zone's NS records, and the name of its TSIG key.
	Host string `json:"host"`
	// Notify are the addresses that are told of changes.
	Notify []netip.AddrPort `json:"notify,omitempty"`
	// Secret is the key for HMAC-SHA256, in base64.
	Secret string `json:"secret"`
}

func (z *Zone) origin() string { return z.Name + "." }

// domainName converts a domain as people write it to the stored form.
func domainName(text string) (string, error) {
	name, err := zonefile.Name(text)
	name = strings.TrimSuffix(name, ".")
	_, notAnAddress := netip.ParseAddr(name)
	if err != nil || notAnAddress == nil || !strings.Contains(name, ".") || strings.ContainsAny(name, "*_") {
		return "", refuse("%q is not a domain name: write it as example.org", text)
	}
	if len(name) > maxZoneName {
		return "", refuse("a domain name has at most %d characters here", maxZoneName)
	}
	return name, nil
}

// eachRecord decodes the settings below a prefix, and visits them with the rest of their name.
func eachRecord[T any](v catalog.View, prefix string, visit func(name string, one *T, revision uint64)) error {
	return v.EachSetting(prefix, func(s catalog.Setting) error {
		one, err := record.Decode[T](s.Value, "setting "+s.Name)
		if err == nil {
			visit(strings.TrimPrefix(s.Name, prefix), one, s.Revision)
		}
		return err
	})
}

// loadOptional reads a setting; the zero value with revision 0 if there is none.
func loadOptional[T any](v catalog.View, name string) (*T, uint64, error) {
	one, revision, err := record.Setting[T](v, name)
	if errors.Is(err, record.ErrNotFound) {
		return new(T), 0, nil
	}
	return one, revision, err
}

func loadZones(v catalog.View) (all []*Zone, err error) {
	err = eachRecord(v, zoneSetting, func(_ string, z *Zone, _ uint64) { all = append(all, z) })
	return all, err
}

// ZoneOptions are the choices for a new zone.
type ZoneOptions struct {
	// ServerDomain defaults to that of the oldest zone, so that only one domain needs glue records, else to the zone.
	ServerDomain string
	DNSSEC       bool
}

// AddZone makes the nodes answer for a domain, and returns its name as it is stored.
func (s *Service) AddZone(ctx context.Context, by people.Actor, domain string, o ZoneOptions) (string, error) {
	name, err := domainName(domain)
	if err != nil {
		return "", err
	}
	z := Zone{Name: name}
	if err := z.apply(ZoneChange{ServerDomain: o.ServerDomain, DNSSEC: &o.DNSSEC}); err != nil {
		return "", err
	}
	return name, s.amend(ctx, by, func(e *people.Amendment) error {
		others, err := loadZones(e.View)
		switch {
		case err != nil:
			return err
		case slices.ContainsFunc(others, func(other *Zone) bool { return other.Name == name }):
			return people.NameTaken.Errorf("the zone %s exists already", name)
		case len(others) >= maxZones:
			return refuse("a cluster has at most %d zones", maxZones)
		}
		added := z
		added.Created = e.Now
		if added.ServerDomain == "" && len(others) > 0 {
			added.ServerDomain = slices.MinFunc(others, func(a, b *Zone) int { return a.Created.Compare(b.Created) }).
				ServerDomain
		}
		added.ServerDomain = cmp.Or(added.ServerDomain, name)
		e.Set(zoneSetting+name, record.Encode(&added), 0)
		e.Note(audit.Entry{Action: audit.DNSZoneAdded, Name: name})
		return nil
	})
}

// amend makes a change together with its entry in the audit log, and publishes it on this node.
func (s *Service) amend(ctx context.Context, by people.Actor, change func(*people.Amendment) error) error {
	if err := s.o.Catalog.Allow(ctx, format.Five); err != nil {
		return err
	}
	if err := s.o.People.Amend(ctx, by, change); err != nil {
		return err
	}
	_, err := s.refresh()
	return err
}

// amendZone is amend for a zone that exists. It stores the zone as change leaves it, so that all changes of a zone and
// of its records are serialized by one revision.
func (s *Service) amendZone(
	ctx context.Context, by people.Actor, domain string, change func(*people.Amendment, *Zone) error,
) error {
	name, err := domainName(domain)
	if err != nil {
		return err
	}
	return s.amend(ctx, by, func(e *people.Amendment) error {
		z, revision, err := loadOptional[Zone](e.View, zoneSetting+name)
		if revision == 0 {
			return cmp.Or(err, noZone(name))
		}
		if err := change(e, z); err != nil {
			return err
		}
		var value []byte
		if z.Name != "" {
			value = record.Encode(z)
		}
		e.Set(zoneSetting+name, value, revision)
		return nil
	})
}

func noZone(name string) error {
	return fmt.Errorf("%w: the zone %s; \"grange dns zone list\" shows those that exist", ErrNotFound, name)
}

// ZoneChange lists what to change of a zone. Zero values change nothing.
type ZoneChange struct {
	ServerDomain string
	DNSSEC       *bool
}

func (z *Zone) apply(c ZoneChange) (err error) {
	if c.ServerDomain != "" {
		if z.ServerDomain, err = domainName(c.ServerDomain); err != nil {
			return err
		}
	}
	switch {
	case c.DNSSEC == nil:
	case !*c.DNSSEC:
		z.SigningKey = nil
	case z.SigningKey == nil:
		z.SigningKey, err = authority.GenerateKey()
	}
	return err
}

// ChangeZone changes a zone. Turning DNSSEC off destroys the key.
func (s *Service) ChangeZone(ctx context.Context, by people.Actor, domain string, c ZoneChange) error {
	return s.amendZone(ctx, by, domain, func(e *people.Amendment, z *Zone) error {
		if err := z.apply(c); err != nil {
			return err
		}
		detail := fmt.Sprintf("ns-*.%s, DNSSEC %t", z.ServerDomain, z.SigningKey != nil)
		e.Note(audit.Entry{Action: audit.DNSZoneChanged, Name: z.Name, Detail: detail})
		return nil
	})
}

// RemoveZone removes a zone with its records and keys, unless it has the names of another zone's name servers.
func (s *Service) RemoveZone(ctx context.Context, by people.Actor, domain string) error {
	return s.amendZone(ctx, by, domain, func(e *people.Amendment, z *Zone) error {
		others, err := loadZones(e.View)
		if err != nil {
			return err
		}
		for _, other := range others {
			if other.Name != z.Name && dns.IsSubDomain(z.origin(), other.ServerDomain+".") {
				return people.NotNow.Errorf(
					"the name servers of %s are named in %s: change that first with \"grange dns zone change\"", other.Name, z.Name)
			}
		}
		_, revision, err := loadOptional[ownRecords](e.View, recordsSetting+z.Name)
		if revision != 0 {
			e.Set(recordsSetting+z.Name, nil, revision)
		}
		e.Note(audit.Entry{Action: audit.DNSZoneRemoved, Name: z.Name})
		*z = Zone{}
		return err
	})
}

// AddSecondary lets an outside name server transfer a zone, and returns it with its new key.
func (s *Service) AddSecondary(
	ctx context.Context, by people.Actor, domain, host string, notify []netip.AddrPort,
) (Secondary, error) {
	host, err := domainName(host)
	if err != nil {
		return Secondary{}, err
	}
	if len(notify) > maxSecondaries {
		return Secondary{}, refuse("a secondary has at most %d addresses", maxSecondaries)
	}
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	added := Secondary{Host: host, Notify: notify, Secret: base64.StdEncoding.EncodeToString(secret)}
	return added, s.amendZone(ctx, by, domain, func(e *people.Amendment, z *Zone) error {
		if z.secondary(host) >= 0 {
			return people.NameTaken.Errorf("%s is a secondary of %s already", host, z.Name)
		}
		if len(z.Secondaries) >= maxSecondaries {
			return refuse("a zone has at most %d secondaries", maxSecondaries)
		}
		z.Secondaries = append(z.Secondaries, added)
		e.Note(audit.Entry{Action: audit.DNSZoneChanged, Name: z.Name, Detail: "+ secondary " + host})
		return nil
	})
}

// RemoveSecondary revokes the key of a secondary and removes its NS record.
func (s *Service) RemoveSecondary(ctx context.Context, by people.Actor, domain, host string) error {
	host, err := domainName(host)
	if err != nil {
		return err
	}
	return s.amendZone(ctx, by, domain, func(e *people.Amendment, z *Zone) error {
		i := z.secondary(host)
		if i < 0 {
			return fmt.Errorf("%w: the secondary %s of %s", ErrNotFound, host, z.Name)
		}
		z.Secondaries = slices.Delete(z.Secondaries, i, i+1)
		e.Note(audit.Entry{Action: audit.DNSZoneChanged, Name: z.Name, Detail: "- secondary " + host})
		return nil
	})
}

// secondary is the index of the secondary with a name, or -1.
func (z *Zone) secondary(host string) int {
	return slices.IndexFunc(z.Secondaries, func(s Secondary) bool { return s.Host == host })
}
