package dnsprovider

import (
	"maps"
	"slices"
	"strings"

	"github.com/libdns/libdns"
)

// textPolicies are the TXT records of which a name may have only one, by how they begin.
var textPolicies = map[string]string{
	"v=spf1": "SPF", "v=dmarc1": "DMARC", "v=stsv1": "MTA-STS", "v=tlsrptv1": "TLSRPT", "path=": "path",
}

// purposeOf names what a record decides for its name, if a second record could contradict it; otherwise it is empty.
func purposeOf(r libdns.RR) string {
	switch r.Type {
	case "A", "AAAA", "ALIAS":
		return "address"
	case "CNAME", "MX", "SRV", "NS":
		return r.Type
	case "TXT":
		if strings.Contains(r.Name, "._domainkey") {
			return "DKIM"
		}
		for prefix, policy := range textPolicies {
			if strings.HasPrefix(strings.ToLower(r.Data), prefix) {
				return policy
			}
		}
	}
	return ""
}

// contradicts tells whether a foreign record is in the way of a wanted one of the same name.
func contradicts(foreign, wanted libdns.RR) bool {
	return isCNAME(foreign) || isCNAME(wanted) || purposeOf(foreign) != "" && purposeOf(foreign) == purposeOf(wanted)
}

// resolveConflicts finds the conflicts at one name, adopts those that the operator chose, and returns the wanted
// records that the others leave room for.
func (p *planner) resolveConflicts(wanted, live []libdns.RR) []libdns.RR {
	conflicts := map[string][]libdns.RR{}
	for _, r := range live {
		// A foreign address is a conflict even if it is right today: it could not be removed when its site fails.
		if p.isMine(r) || contains(wanted, r) && !isAddress(r) {
			continue
		}
		if slices.ContainsFunc(wanted, func(w libdns.RR) bool { return contradicts(r, w) }) {
			id := libdns.AbsoluteName(r.Name, p.zone) + "/" + conflictLabel(r)
			conflicts[id] = append(conflicts[id], r)
		}
	}
	var obstacles []libdns.RR
	for _, id := range slices.Sorted(maps.Keys(conflicts)) {
		if p.adopts(id) {
			p.adopted[id] = true
			for _, r := range conflicts[id] {
				p.claim(r)
			}
			continue
		}
		conflict := Conflict{ID: id}
		for _, r := range conflicts[id] {
			conflict.Records = append(conflict.Records, p.show(r))
		}
		p.Conflicts = append(p.Conflicts, conflict)
		obstacles = append(obstacles, conflicts[id]...)
	}
	return filter(wanted, func(w libdns.RR) bool {
		// What the cluster publishes already is kept current, so that a foreign record does not stop a failover.
		published := slices.ContainsFunc(live, func(r libdns.RR) bool {
			return p.isMine(r) && purposeOf(r) == purposeOf(w)
		})
		return !slices.ContainsFunc(obstacles, func(o libdns.RR) bool {
			return contradicts(o, w) && (!published || isCNAME(o) || isCNAME(w))
		})
	})
}

func (p *planner) adopts(conflictID string) bool {
	return p.choices != nil && (slices.Contains(p.choices.Adopt, conflictID) || slices.Contains(p.choices.Adopt, AdoptAll))
}

// mailPolicies are the records that tell other servers to distrust all mail servers but the cluster's, with the labels
// that stand before the mail domain.
var mailPolicies = map[string]string{"SPF": "", "DMARC": "_dmarc.", "MTA-STS": "_mta-sts."}

// withoutPrematurePolicies leaves out new mail policies of a domain whose MX records still lead elsewhere: they would
// have its mail refused or quarantined.
func (p *planner) withoutPrematurePolicies(wanted []libdns.RR) []libdns.RR {
	return filter(wanted, func(r libdns.RR) bool {
		prefix, isPolicy := mailPolicies[purposeOf(r)]
		if !isPolicy || slices.ContainsFunc(p.live, func(l libdns.RR) bool {
			return l.Name == r.Name && purposeOf(l) == purposeOf(r)
		}) {
			return true
		}
		domain := strings.TrimPrefix(libdns.AbsoluteName(r.Name, p.zone), prefix)
		if !p.mailIsElsewhere(domain) {
			return true
		}
		p.warn("New SPF, DMARC and MTA-STS records for %s wait until its MX records lead to the cluster.", domain)
		return false
	})
}

// mailIsElsewhere tells whether a conflict keeps all of the cluster's MX records for a domain out of the zone.
func (p *planner) mailIsElsewhere(domain string) bool {
	isMX := func(r libdns.RR) bool { return r.Type == "MX" && libdns.AbsoluteName(r.Name, p.zone) == domain }
	live, wanted := filter(p.live, isMX), filter(p.wanted, isMX)
	isOurs := func(r libdns.RR) bool { return contains(wanted, r) || p.ledger.owns(idOf(r), p.now) }
	return len(live) > 0 && len(wanted) > 0 && !slices.ContainsFunc(live, isOurs) && !p.adopts(domain+"/MX")
}

func conflictLabel(r libdns.RR) string {
	if purposeOf(r) == "" {
		return r.Type
	}
	return purposeOf(r)
}
