package dnsprovider

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libdns/libdns"

	"grange/internal/dns/dnsprovider/backend"
)

// ZoneRecord is a record as a plan shows it.
type ZoneRecord struct {
	Name string `json:"name"` // in full, without the final dot
	TTL  int    `json:"ttl"`  // in seconds
	Type string `json:"type"`
	Data string `json:"data"` // as in a zone file; TXT in one quoted string
}

// ChangeAction is what a plan does with a record.
type ChangeAction string

// The actions.
const (
	AddRecord    ChangeAction = "add"
	RemoveRecord ChangeAction = "remove"
	ChangeTTL    ChangeAction = "set-ttl"
	// TakeOver makes a record that is already right one of the cluster's, which may change or remove it later.
	TakeOver ChangeAction = "take-over"
)

// RecordChange is one step of a plan.
type RecordChange struct {
	Action ChangeAction `json:"action"`
	Record ZoneRecord   `json:"record"`
}

// Conflict names foreign records that contradict the cluster's.
type Conflict struct {
	// ID is the name and what is contested there, such as "example.org/MX" or "www.example.org/address".
	ID      string       `json:"id"`
	Records []ZoneRecord `json:"records"`
}

// ZonePlan is what a sync would do.
type ZonePlan struct {
	Zone      string         `json:"zone"`
	Changes   []RecordChange `json:"changes"`
	Conflicts []Conflict     `json:"conflicts"`
	// Held are the cluster's records that it no longer wants, and keeps until the operator prunes them.
	Held     []ZoneRecord `json:"held"`
	Warnings []string     `json:"warnings"`
}

// AdoptAll stands for the IDs of all conflicts.
const AdoptAll = "all"

// PlanChoices are the operator's decisions.
type PlanChoices struct {
	// Adopt are the IDs of conflicts whose foreign records are replaced by the cluster's.
	Adopt []string `json:"adopt,omitempty"`
	// Prune removes the held records.
	Prune bool `json:"prune,omitempty"`
}

// planInput is all that a plan depends on. Records are in the canonical form of package backend.
type planInput struct {
	zone         string
	wanted, live []libdns.RR
	limits       backend.Limits
	ledger       ledger
	now          time.Time
	// choices is nil in an automatic sync, which never takes a foreign record over.
	choices *PlanChoices
}

// syncPlan is a plan with the calls that carry it out.
type syncPlan struct {
	ZonePlan

	clear  []libdns.Record // deleted first, because a CNAME record shares its name with no other
	set    []libdns.Record // whole RRsets, foreign records included
	delete []libdns.Record // RRsets that go altogether

	owned    []recordID // that are in the zone, or will be
	claimed  []recordID // those of owned that were foreign
	released []recordID
}

func (p *syncPlan) writes() bool { return len(p.clear)+len(p.set)+len(p.delete) > 0 }

// planner holds the state of makePlan.
type planner struct {
	planInput
	syncPlan

	mine    map[recordID]bool // of the live records
	adopted map[string]bool   // the IDs of conflicts
}

// makePlan decides every change of a zone. It does no I/O.
func makePlan(in planInput) (*syncPlan, error) {
	p := &planner{planInput: in, mine: map[recordID]bool{}, adopted: map[string]bool{}}
	p.ZonePlan = ZonePlan{
		Zone: in.zone, Changes: []RecordChange{}, Conflicts: []Conflict{}, Held: []ZoneRecord{}, Warnings: []string{},
	}
	wanted, live := byName(p.withoutPrematurePolicies(p.publishable())), byName(in.live)
	names := slices.Concat(slices.Collect(maps.Keys(wanted)), slices.Collect(maps.Keys(live)))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		p.planName(wanted[name], live[name])
	}
	if in.choices != nil {
		for _, id := range in.choices.Adopt {
			if id != AdoptAll && !p.adopted[id] {
				return nil, fmt.Errorf("%w: there is no conflict %q in the plan", ErrInvalid, id)
			}
		}
	}
	// A failover or a certificate waits for these, and a rate limit may end the sync before its last request.
	urgency := func(r libdns.Record) int {
		if isAddress(r.RR()) || strings.HasPrefix(r.RR().Name, "_acme-challenge") {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(p.set, func(a, b libdns.Record) int { return urgency(a) - urgency(b) })
	return &p.syncPlan, nil
}

func byName(records []libdns.RR) map[string][]libdns.RR {
	names := map[string][]libdns.RR{}
	for _, r := range records {
		names[r.Name] = append(names[r.Name], r)
	}
	for _, at := range names {
		slices.SortFunc(at, compareRecords)
	}
	return names
}

func compareRecords(a, b libdns.RR) int {
	return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Data, b.Data))
}

func contains(records []libdns.RR, r libdns.RR) bool {
	return slices.ContainsFunc(records, func(other libdns.RR) bool { return compareRecords(other, r) == 0 })
}

func filter(records []libdns.RR, keep func(libdns.RR) bool) []libdns.RR {
	return slices.DeleteFunc(slices.Clone(records), func(r libdns.RR) bool { return !keep(r) })
}

func isAddress(r libdns.RR) bool { return r.Type == "A" || r.Type == "AAAA" }

func isCNAME(r libdns.RR) bool { return r.Type == "CNAME" }

func (p *planner) isMine(r libdns.RR) bool { return p.mine[idOf(r)] }

// planName plans the records of one name.
func (p *planner) planName(wanted, live []libdns.RR) {
	for _, r := range live {
		p.mine[idOf(r)] = p.ledger.owns(idOf(r), p.now)
		if !p.isMine(r) && p.choices != nil && contains(wanted, r) {
			p.claim(r)
			p.note(TakeOver, r)
		}
	}
	wanted = p.resolveConflicts(wanted, live)
	foreign := filter(live, func(r libdns.RR) bool { return !p.isMine(r) })
	held := p.hold(wanted, foreign, filter(live, p.isMine))
	swapsCNAME := slices.ContainsFunc(wanted, isCNAME) != slices.ContainsFunc(live, isCNAME) && len(wanted) > 0
	var types []string
	for _, r := range slices.Concat(wanted, live) {
		types = append(types, r.Type)
	}
	slices.Sort(types)
	for _, recordType := range slices.Compact(types) {
		ofType := func(r libdns.RR) bool { return r.Type == recordType }
		before := filter(live, ofType)
		after := setAfter(before, filter(wanted, ofType), filter(slices.Concat(foreign, held), ofType))
		if !p.compareSets(before, after) {
			continue
		}
		switch {
		case len(after) > 0:
			p.set = appendRecords(p.set, after)
		case swapsCNAME:
			p.clear = appendRecords(p.clear, before)
		default:
			p.delete = appendRecords(p.delete, before)
		}
	}
	for _, r := range live {
		if p.isMine(r) {
			p.owned = append(p.owned, idOf(r))
		}
	}
}

func appendRecords(to []libdns.Record, records []libdns.RR) []libdns.Record {
	for _, r := range records {
		to = append(to, r)
	}
	return to
}

func (p *planner) claim(r libdns.RR) {
	p.mine[idOf(r)] = true
	p.claimed = append(p.claimed, idOf(r))
}

func (p *planner) note(action ChangeAction, r libdns.RR) {
	p.Changes = append(p.Changes, RecordChange{Action: action, Record: p.show(r)})
}

func (p *planner) show(r libdns.RR) ZoneRecord {
	shown := ZoneRecord{
		Name: libdns.AbsoluteName(r.Name, p.zone), TTL: int(r.TTL / time.Second), Type: r.Type, Data: r.Data,
	}
	if r.Type == "TXT" {
		shown.Data = strconv.Quote(r.Data)
	}
	return shown
}

// hold returns the cluster's records at a name that stay although they are not wanted. They are the name's last
// addresses, or all records if the cluster wants none in the zone: either may come from a fault.
func (p *planner) hold(wanted, foreign, mine []libdns.RR) (held []libdns.RR) {
	resolves := slices.ContainsFunc(slices.Concat(wanted, foreign), func(r libdns.RR) bool {
		return isAddress(r) || isCNAME(r)
	})
	for _, r := range mine {
		doubtful := len(p.wanted) == 0 || isAddress(r) && !resolves
		switch {
		case !doubtful || slices.Contains(p.ledger.Released, idOf(r)):
		case p.choices != nil && p.choices.Prune:
			p.released = append(p.released, idOf(r))
		default:
			held = append(held, r)
			p.Held = append(p.Held, p.show(r))
		}
	}
	return held
}

// setAfter is an RRset with the wanted records and the untouchable ones. A set has one TTL (RFC 2181, 5.2), so the
// cluster's applies only where there are no others.
func setAfter(before, wanted, untouchable []libdns.RR) []libdns.RR {
	after := slices.Clone(untouchable)
	for _, r := range wanted {
		if contains(after, r) {
			continue
		}
		switch {
		case len(untouchable) == 0:
			r.TTL = wanted[0].TTL
		case contains(before, r):
			r.TTL = before[slices.IndexFunc(before, func(old libdns.RR) bool { return old.Data == r.Data })].TTL
		default:
			r.TTL = untouchable[0].TTL
		}
		after = append(after, r)
	}
	return after
}

// compareSets notes the differences between two states of an RRset, and tells whether there are any.
func (p *planner) compareSets(before, after []libdns.RR) bool {
	noted := len(p.Changes)
	for _, r := range before {
		if !contains(after, r) {
			p.note(RemoveRecord, r)
		}
	}
	for _, r := range after {
		switch {
		case !contains(before, r):
			p.note(AddRecord, r)
			p.owned = append(p.owned, idOf(r))
		case !slices.Contains(before, r):
			p.note(ChangeTTL, r)
		}
	}
	return len(p.Changes) > noted
}
