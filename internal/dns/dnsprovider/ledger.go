package dnsprovider

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/libdns/libdns"
)

const (
	// maxOwnedRecords makes a zone's ledger fit into one sealed setting of the catalog.
	maxOwnedRecords = 2000
	// maxRetiredRecords bounds the other two lists of a ledger.
	maxRetiredRecords = 200
	// retiredFor is how long a record stays owned after it was last seen or wanted. It is well above syncTimeout.
	retiredFor = 15 * time.Minute
)

// recordID identifies a record by name, type and data, in 72 bits.
type recordID string

func idOf(r libdns.RR) recordID {
	sum := sha256.Sum256([]byte(r.Name + "\x00" + r.Type + "\x00" + r.Data))
	return recordID(base64.RawURLEncoding.EncodeToString(sum[:9]))
}

// ledger lists the records of a zone that the cluster may change.
type ledger struct {
	Owned []recordID `json:"owned,omitempty"` // sorted
	// Retired are owned records that have left the zone, with the Unix time when that was noticed.
	Retired map[recordID]int64 `json:"retired,omitempty"`
	// Released are held records that the operator allowed to be removed.
	Released []recordID `json:"released,omitempty"`
}

func (l *ledger) owns(id recordID, now time.Time) bool {
	if _, ok := slices.BinarySearch(l.Owned, id); ok {
		return true
	}
	since, ok := l.Retired[id]
	return ok && now.Sub(time.Unix(since, 0)) < retiredFor
}

// next is the ledger in which exactly the given records are owned, and the others are retired.
func (l *ledger) next(owned []recordID, now time.Time) (ledger, error) {
	next := ledger{Owned: slices.Compact(slices.Sorted(slices.Values(owned)))}
	if len(next.Owned) > maxOwnedRecords {
		return ledger{}, fmt.Errorf("the zone would have %d records of the cluster; at most %d can be kept at a provider",
			len(next.Owned), maxOwnedRecords)
	}
	retired := map[recordID]int64{}
	maps.Copy(retired, l.Retired)
	for _, id := range l.Owned {
		retired[id] = now.Unix()
	}
	maps.DeleteFunc(retired, func(id recordID, _ int64) bool { return next.owns(id, now) || !l.owns(id, now) })
	oldestFirst := slices.Sorted(maps.Keys(retired))
	slices.SortStableFunc(oldestFirst, func(a, b recordID) int { return int(retired[a] - retired[b]) })
	for _, id := range oldestFirst[:max(0, len(retired)-maxRetiredRecords)] {
		delete(retired, id)
	}
	if len(retired) > 0 {
		next.Retired = retired
	}
	for _, id := range l.Released {
		if slices.Contains(next.Owned, id) {
			next.Released = append(next.Released, id)
		}
	}
	return next, nil
}
