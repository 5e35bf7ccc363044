package lease

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

// Holder is the runner that has a lease.
type Holder struct {
	// Token is the fencing token. It is greater than that of every earlier holder.
	Token uint64 `json:"token"`
	Node  string `json:"node"`
	Zone  string `json:"zone"`
	// Since is for display only.
	Since time.Time `json:"since"`

	Runner      string `json:"runner"`
	AccessKeyID string `json:"access_key_id"`
	TTLMillis   int64  `json:"ttl_ms"`
}

// record is the part of a lease that every node has. Renewals do not change it.
type record struct {
	Holder *Holder `json:"holder,omitempty"`
	// Stopped means that an operator wants the program to run nowhere.
	Stopped  bool      `json:"stopped,omitempty"`
	Handover *handover `json:"handover,omitempty"`
	// Failures counts the holders in a row whose command ended by itself. FailedNode is the node of the last one.
	Failures    int    `json:"failures,omitempty"`
	LastFailure string `json:"last_failure,omitempty"`
	FailedNode  string `json:"failed_node,omitempty"`
	// SnapshotRequests wait for a holder, in order. SnapshotFailure is the last result if that was a failure. Both need
	// format.Six.
	SnapshotRequests []SnapshotRequest `json:"snapshot_requests,omitempty"`
	SnapshotFailure  *SnapshotResult   `json:"snapshot_failure,omitempty"`
}

// handover is an operator's request to move the program. The holder is told to stop only once a standby has accepted.
type handover struct {
	// ID tells one request from the next.
	ID   string `json:"id"`
	Zone string `json:"zone,omitempty"` // empty: any other node
	// Runner is the standby that has accepted.
	Runner string `json:"runner,omitempty"`
}

// tokenCounter is the last fencing token of any lease. It outlives the removal of a lease.
type tokenCounter struct {
	Last uint64 `json:"last"`
}

// renewal is the item that a holder rewrites to show that it is alive.
type renewal struct {
	Token uint64 `json:"token"`
	// Count makes each renewal differ from the last.
	Count uint64 `json:"count"`
	// Started means that the holder's command has been started.
	Started bool `json:"started,omitempty"`
	Expired bool `json:"expired,omitempty"`
}

// ends reports whether the item forbids renewals with a token. It can be ahead of the catalog after a restore.
func (r *renewal) ends(token uint64) bool { return r.Token > token || r.Token == token && r.Expired }

// Standby is a runner that waits for a lease.
type Standby struct {
	Node string `json:"node"`
	Zone string `json:"zone"`
	// Count makes each heartbeat differ from the last.
	Count uint64 `json:"count"`
}

var (
	records   = db.Setting[record]{Prefix: catalog.LeaseRecords}
	lastToken = db.Setting[tokenCounter]{Prefix: catalog.LeaseSettings + "token"}

	// These tables are in the lease's partition of the system bucket. A standby's key is its runner's id.
	renewals = db.Table[renewal]{Prefix: "renewal"}
	standbys = db.Table[Standby]{Prefix: "standby/"}
)

const systemBucket = catalog.SystemBucket + "leases"

var namePattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$`)

// ValidName checks the name of a lease.
func ValidName(name string) error {
	if !namePattern.MatchString(name) {
		return refuse(phrase.Invalid, "the name %.60q must have 1 to 40 lower-case letters, digits and inner hyphens", name)
	}
	return nil
}

// BucketName is the name of the bucket that the holders of a lease may read and write.
func BucketName(name string) string { return catalog.LeaseBucketPrefix + name }

// AccountName is the name of the account that owns the bucket. No person or group can have such a name.
func AccountName(name string) string { return "app:" + name }

// HolderOf returns the holder of a lease, or nil if it has none or does not exist.
func HolderOf(v catalog.View, name string) (*Holder, error) {
	r, err := records.Get(v, name)
	if errors.Is(err, db.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read lease %s: %w", name, err)
	}
	return r.Holder, nil
}

// countFailure notes how the present holder has failed.
func (r *record) countFailure(text string) {
	r.Failures++
	r.LastFailure = shorten(text)
	r.FailedNode = r.Holder.Node
}

func shorten(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxTextBytes)], "") }

// refuse returns an error whose text is meant for the operator.
func refuse(kind phrase.Kind, format string, args ...any) error {
	return phrase.NewError(kind, "error.lease", fmt.Sprintf(format, args...))
}
