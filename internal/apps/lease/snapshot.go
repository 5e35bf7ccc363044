package lease

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// MaxSnapshots bounds the snapshots of one directory, besides the daily ones.
	MaxSnapshots = 100
	// DailyPrefix begins the names of the snapshots that a holder takes and deletes by itself.
	DailyPrefix = "daily-"

	snapshotKeyPrefix   = catalog.DirectoryPrefix + "snapshot/"
	maxSnapshotRequests = 8
)

// Snapshot is a state of a lease's directory. Its object's key has all of these fields.
type Snapshot struct {
	// Number orders the snapshots of a directory, whatever the clocks said.
	Number uint64
	Name   string
	// Time is for display only.
	Time time.Time
}

// Key is that of the snapshot's object.
func (s Snapshot) Key() string {
	return fmt.Sprintf("%s%016x.%d.%s", snapshotKeyPrefix, s.Number, s.Time.Unix(), s.Name)
}

// IsDaily reports whether the holder took the snapshot by itself.
func (s Snapshot) IsDaily() bool { return strings.HasPrefix(s.Name, DailyPrefix) }

// ParseSnapshotKey is the inverse of Snapshot.Key.
func ParseSnapshotKey(key string) (Snapshot, bool) {
	rest, ok := strings.CutPrefix(key, snapshotKeyPrefix)
	fields := strings.SplitN(rest, ".", 3)
	if !ok || len(fields) != 3 {
		return Snapshot{}, false
	}
	number, badNumber := strconv.ParseUint(fields[0], 16, 62)
	seconds, badTime := strconv.ParseInt(fields[1], 10, 64)
	s := Snapshot{Number: number, Name: fields[2], Time: time.Unix(seconds, 0).UTC()}
	return s, badNumber == nil && badTime == nil && s.Key() == key
}

var snapshotPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$`)

// ValidSnapshotName checks the name of a new snapshot.
func ValidSnapshotName(name string) error {
	if !snapshotPattern.MatchString(name) {
		return refuse(phrase.Invalid, "the snapshot name %.60q must have 1 to 100 letters, digits, dots, hyphens and "+
			"underscores, and begin with a letter or digit", name)
	}
	if strings.HasPrefix(name, DailyPrefix) {
		return refuse(phrase.Invalid, "names that begin with %q are reserved for the automatic snapshots", DailyPrefix)
	}
	return nil
}

// Snapshots lists the snapshots of a lease's directory, oldest first. It needs neither a holder nor the lease's record.
func (s *Service) Snapshots(ctx context.Context, name string) ([]Snapshot, error) {
	if err := ValidName(name); err != nil {
		return nil, err
	}
	b, err := s.o.Store.Bucket(ctx, BucketName(name))
	if errors.Is(err, store.ErrNoBucket) {
		_, err = s.readExisting(ctx, name)
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("look up the bucket of lease %s: %w", name, err)
	}
	page, err := s.o.Store.List(ctx, b, store.ListOptions{Prefix: snapshotKeyPrefix, Max: 10 * MaxSnapshots})
	if err != nil {
		return nil, fmt.Errorf("list the snapshots of lease %s: %w", name, err)
	}
	var all []Snapshot
	for i := range page.Entries {
		if snapshot, ok := ParseSnapshotKey(page.Entries[i].Key); ok {
			all = append(all, snapshot)
		}
	}
	return all, nil
}

// SnapshotAction is what an operator asks for.
type SnapshotAction string

// The actions.
const (
	TakeSnapshot   SnapshotAction = "take"
	DeleteSnapshot SnapshotAction = "delete"
	// RevertToSnapshot is carried out only while the command does not run.
	RevertToSnapshot SnapshotAction = "revert"
)

// SnapshotRequest waits in a lease's record until a holder has carried it out, which may happen more than once.
type SnapshotRequest struct {
	ID     string         `json:"id"`
	Action SnapshotAction `json:"action"`
	Name   string         `json:"name"`
	// Present is the name of the snapshot to take before reverting.
	Present string `json:"present,omitempty"`
}

// SnapshotResult is a holder's answer to a SnapshotRequest.
type SnapshotResult struct {
	ID      string `json:"id"`
	Failure string `json:"failure,omitempty"`
}

// RequestSnapshot asks the holder for an action, and waits for the result. Without a holder it returns at once, and the
// next holder acts before it starts the program. requested is called once the request is stored.
func (s *Service) RequestSnapshot(
	ctx context.Context, name string, action SnapshotAction, snapshot string, requested func(),
) error {
	if err := s.o.Catalog.Allow(ctx, format.Six); err != nil {
		return fmt.Errorf("snapshots are not available: %w", err)
	}
	request := SnapshotRequest{ID: rand.Text(), Action: action, Name: snapshot}
	if action == RevertToSnapshot {
		request.Present = "before-revert-" + time.Now().UTC().Format("20060102-") + strings.ToLower(request.ID[:6])
	}
	held := false
	err := s.update(ctx, name, func(l *leaseState) error {
		if err := s.checkSnapshotRequest(ctx, l, request); err != nil {
			return err
		}
		held = l.Holder != nil
		if action == RevertToSnapshot { // it may be their remedy, and should not wait for their backoff
			l.forgetFailures()
		}
		l.SnapshotRequests = append(slices.Clip(l.SnapshotRequests), request)
		return nil
	})
	if err != nil {
		return err
	}
	requested()
	return s.await(ctx, name, func(l *leaseState) (bool, error) {
		if l.SnapshotFailure != nil && l.SnapshotFailure.ID == request.ID {
			return false, refuse(phrase.InUse, "%s", l.SnapshotFailure.Failure)
		}
		return !held || l.Stopped && l.Holder == nil || !slices.Contains(l.SnapshotRequests, request), nil
	})
}

func (s *Service) checkSnapshotRequest(ctx context.Context, l *leaseState, request SnapshotRequest) error {
	protected, err := l.hasDirectory()
	if err != nil {
		return err
	}
	if !protected {
		return refuse(phrase.InUse, "%s has not been started with --dir since the upgrade was finished", l.name)
	}
	if len(l.SnapshotRequests) >= maxSnapshotRequests {
		return refuse(phrase.InUse, "%d requests wait for %s to start already", maxSnapshotRequests, l.name)
	}
	all, err := s.Snapshots(ctx, l.name)
	if err != nil {
		return err
	}
	exists := slices.ContainsFunc(all, func(other Snapshot) bool { return other.Name == request.Name })
	for _, earlier := range l.SnapshotRequests {
		if earlier.Name == request.Name {
			exists = earlier.Action != DeleteSnapshot
		}
	}
	switch {
	case request.Action == TakeSnapshot && exists:
		return refuse(phrase.Exists, "%s has a snapshot %s already", l.name, request.Name)
	case request.Action == TakeSnapshot:
		return ValidSnapshotName(request.Name)
	case !exists:
		return refuse(phrase.NotFound, `there is no snapshot %.100q: see "grange lease snapshot list %s"`,
			request.Name, l.name)
	}
	return nil
}

// finishSnapshotRequest removes the first request if result answers it, or returns db.SkipWrite.
func (r *record) finishSnapshotRequest(result *SnapshotResult) error {
	if len(r.SnapshotRequests) == 0 || r.SnapshotRequests[0].ID != result.ID {
		return db.SkipWrite
	}
	r.SnapshotRequests = r.SnapshotRequests[1:]
	r.SnapshotFailure = nil
	if result.Failure != "" {
		r.SnapshotFailure = &SnapshotResult{ID: result.ID, Failure: shorten(result.Failure)}
	}
	return nil
}
