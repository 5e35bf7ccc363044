package health

import (
	"maps"
	"slices"
	"time"

	"grange/internal/dns/dnsprovider"
	"grange/internal/dns/dnszone"
	"grange/internal/ops/alert"
	"grange/internal/store/kms"
	"grange/internal/web/certificates"
)

// certificateLeft is how long before its end a certificate is a problem. Those that live for days are renewed sooner.
const certificateLeft = 48 * time.Hour

// destroyedFor is how long the status tells of a key by name that was destroyed; the list of keys does for ever.
const destroyedFor = 30 * 24 * time.Hour

// CheckCertificateFile reports that the certificate in a file has expired, or soon will.
func CheckCertificateFile(path string, end, now time.Time) []Finding {
	switch {
	case now.After(end):
		return []Finding{Found(Critical, "certificate-file.expired", path,
			end.Format(time.DateOnly)).About(path).Advise("do.renew")}
	case end.Sub(now) < certificateLeft:
		return []Finding{Found(Degraded, "certificate-file.expires", path,
			end.UTC().Format("2006-01-02 15:04 MST")).About(path).Advise("do.renew")}
	}
	return nil
}

// CheckKMSKeys reports disabled and recently destroyed KMS keys, whose objects cannot be read.
func CheckKMSKeys(keys []*kms.Key, now time.Time) (all []Finding) {
	for _, k := range keys {
		switch {
		case !k.Destroyed.IsZero() && now.Sub(k.Destroyed) < destroyedFor:
			all = append(all, Found(Healthy, "key-destroyed", k.Name, k.Destroyed).About(k.Name))
		case k.Destroyed.IsZero() && k.Disabled:
			all = append(all, Found(Healthy, "key-disabled", k.Name).About(k.Name))
		}
	}
	return all
}

// CheckDelegations reports the DNS zones whose records at the registrar need a change.
func CheckDelegations(problems []*dnszone.DelegationCheck) (all []Finding) {
	for _, c := range problems {
		found := Found(Healthy, "dns-delegation.outdated", c.Zone)
		if c.Bogus && c.Delegated {
			found = Found(Degraded, "dns-delegation.bogus", c.Zone)
		} else if !c.Delegated {
			found = Found(Healthy, "dns-delegation.missing", c.Zone)
		}
		all = append(all, found.About(c.Zone).Advise("do.dns-delegation", c.Zone))
	}
	return all
}

// CheckDNSProviders reports the zones at DNS providers that are not kept current, or cannot fail over.
func CheckDNSProviders(zones []dnsprovider.ZoneStatus) (all []Finding) {
	for _, z := range zones {
		var f Finding
		switch {
		case z.State == dnsprovider.Failing:
			f = Found(Degraded, "dns-provider-fails", z.Zone, z.Error)
		case z.State == dnsprovider.InConflict:
			f = Found(Healthy, "dns-provider-conflict", z.Zone, z.FirstConflict)
		case z.State == dnsprovider.NotApplied:
			f = Found(Healthy, "dns-provider-idle", z.Zone)
		case !z.HasFailover():
			ttl := time.Duration(z.MinTTL) * time.Second
			all = append(all, Found(Healthy, "dns-provider-slow", z.Zone, ttl).About(z.Zone))
			continue
		default:
			continue
		}
		all = append(all, f.About(z.Zone).Advise("do.dns-provider-plan", z.Zone))
	}
	return all
}

// CheckWebhooks reports the webhooks whose last delivery failed.
func CheckWebhooks(e Events) (all []Finding) {
	for _, f := range e.Failing {
		all = append(all, Found(Degraded, "webhook-fails", f.Name, f.Error).About(f.Name).
			Advise("do.repair-webhook"))
	}
	return all
}

// CheckACME reports the names that have no certificate, or will have none.
func CheckACME(problems []certificates.Finding) (all []Finding) {
	for _, f := range problems {
		state := Healthy
		if f.Broken {
			state = Degraded
		}
		found := FindingOf(state, f.Text).About(f.Name)
		if f.Remedy != "" {
			found = found.Advise("do.certificate", f.Remedy)
		}
		all = append(all, found)
	}
	return all
}

// CheckAlertTargets reports the targets that take no messages. The map has their errors by name.
func CheckAlertTargets(failing map[string]string) (all []Finding) {
	for _, name := range slices.Sorted(maps.Keys(failing)) {
		all = append(all, Found(Healthy, alert.FailingKind, name, failing[name]).About(name).Advise("do.test-alert", name))
	}
	return all
}
