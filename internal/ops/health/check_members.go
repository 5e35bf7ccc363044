package health

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
)

// Expelled is the only health check of a node that is no member any more.
var Expelled = Found(Critical, "expelled").Advise("do.join-anew")

// CheckTwins reports the members that run twice.
func CheckTwins(twins []id.Node) (all []Finding) {
	for _, n := range twins {
		all = append(all, Found(Critical, "node-twice", n.Short()).About(n.String()).Advise("do.stop-copy"))
	}
	return all
}

// CheckWaiting reports the nodes that an operator has to accept or to refuse.
func CheckWaiting(waiting []membership.Waiting, now time.Time) (all []Finding) {
	for _, w := range waiting {
		all = append(all, Found(Healthy, "node-waits", now.Sub(w.Since), strconv.Quote(w.Name),
			strconv.Quote(w.Role.Zone)).About(w.Node.String()).Advise("do.accept", w.Node.Short()))
	}
	return all
}

// Staleness is how a node's data may be behind the cluster's.
type Staleness struct {
	// RolledBack counts the replicas whose disk went back in time.
	RolledBack int
	// StaleReads says that all reads may be answered without a majority.
	StaleReads bool
	// Awaited are the nodes that have yet to confirm that a copied data directory is current.
	Awaited []id.Node
}

// CheckStaleness reports that a node's disk is an old copy, or may be one.
func CheckStaleness(s Staleness) (all []Finding) {
	if s.RolledBack > 0 {
		all = append(all, Found(Degraded, "rolled-back", s.RolledBack))
	}
	if s.StaleReads {
		all = append(all, Found(Checking, "stale-reads"))
	}
	var names []string
	for _, n := range s.Awaited {
		names = append(names, n.Short())
	}
	if len(names) > 0 {
		slices.Sort(names)
		list := strings.Join(names, ", ")
		all = append(all, Found(Degraded, "directory-copied", list).Advise("do.start", list))
	}
	return all
}
