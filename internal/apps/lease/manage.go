package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/panics"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

// failingAfter is the number of failures in a row from which a program counts as failing.
const failingAfter = 3

// Status is a lease as operators see it.
type Status struct {
	Name     string
	Holder   *Holder // nil: none
	Standbys []Standby
	Stopped  bool
	// Failures counts the holders in a row whose command ended by itself, and LastFailure tells how the last one did.
	Failures    int
	LastFailure string
	// FailedNode is the node of that holder.
	FailedNode string
	// SnapshotRequests wait for a holder. SnapshotFailure tells why the last one failed, if it did.
	SnapshotRequests []SnapshotRequest
	SnapshotFailure  string
}

// Failing reports whether the program keeps ending by itself.
func (s Status) Failing() bool { return s.Failures >= failingAfter }

// Get returns the status of one lease.
func (s *Service) Get(ctx context.Context, name string) (Status, error) {
	l, err := s.readExisting(ctx, name)
	if err != nil {
		return Status{}, err
	}
	return s.status(ctx, name, l.record)
}

// List returns the status of all leases, by name.
func (s *Service) List(ctx context.Context) ([]Status, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, fmt.Errorf("list leases: %w", err)
	}
	var rows []db.Row[record]
	err = records.Scan(v, "", func(row db.Row[record]) error {
		rows = append(rows, row)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list leases: %w", err)
	}
	all := make([]Status, len(rows))
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(16)
	for i, row := range rows {
		reads.Go(func() error {
			return panics.Do("lease status", func() (err error) {
				all[i], err = s.status(ctx, row.Key, row.Value)
				return err
			})
		})
	}
	return all, reads.Wait()
}

func (s *Service) status(ctx context.Context, name string, r *record) (Status, error) {
	status := Status{Name: name, Holder: r.Holder, Stopped: r.Stopped, Failures: r.Failures, LastFailure: r.LastFailure}
	status.SnapshotRequests = r.SnapshotRequests
	if r.SnapshotFailure != nil {
		status.SnapshotFailure = r.SnapshotFailure.Failure
	}
	status.FailedNode = r.FailedNode
	p, err := s.partition(ctx, name)
	if err != nil {
		return status, err
	}
	waiting, err := readStandbys(ctx, p)
	for _, row := range waiting {
		if r.Holder == nil || r.Holder.Runner != row.Key {
			status.Standbys = append(status.Standbys, *row.Value)
		}
	}
	slices.SortFunc(status.Standbys, func(a, b Standby) int {
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.Node, b.Node))
	})
	return status, err
}

// Stop makes a program run nowhere until Start is called, and waits until the holder has released the lease. requested
// is called once that wish is stored.
func (s *Service) Stop(ctx context.Context, name string, requested func()) error {
	var failures int
	err := s.update(ctx, name, func(l *leaseState) error {
		failures = l.Failures
		l.Stopped = true
		l.Handover = nil
		return nil
	})
	if err != nil {
		return err
	}
	requested()
	return s.await(ctx, name, func(l *leaseState) (bool, error) {
		if !l.Stopped {
			return false, refuse(phrase.InUse, "%s was started again meanwhile", name)
		}
		if l.Failures > failures {
			return false, refuse(phrase.InUse, "%s is stopped, but failed meanwhile: %s", name, l.LastFailure)
		}
		return l.Holder == nil, nil
	})
}

// Start lets a standby start a stopped program, and forgets the program's failures.
func (s *Service) Start(ctx context.Context, name string) error {
	return s.update(ctx, name, func(l *leaseState) error {
		l.Stopped = false
		l.forgetFailures()
		return nil
	})
}

// ForgetFailures resets a program's count of failures.
func (s *Service) ForgetFailures(ctx context.Context, name string) error {
	return s.update(ctx, name, func(l *leaseState) error {
		if l.Failures == 0 {
			return db.SkipWrite
		}
		l.forgetFailures()
		return nil
	})
}

func (r *record) forgetFailures() {
	r.Failures = 0
	r.LastFailure = ""
	r.FailedNode = ""
}

// Remove deletes a lease that has no runners. Its bucket and account stay, and the store no longer protects them.
func (s *Service) Remove(ctx context.Context, name string) error {
	err := db.Retry(ctx, func() error {
		l, err := s.readExisting(ctx, name)
		if err != nil {
			return err
		}
		status, err := s.status(ctx, name, l.record)
		if err != nil {
			return err
		}
		if status.Holder != nil || len(status.Standbys) > 0 {
			return refuse(phrase.InUse, `%s has a holder or a standby: end "grange run %[1]s" on every site first`, name)
		}
		var removal catalog.Batch
		removal.Set(records.Change(name, nil, l.revision))
		removal.Set(directories.Overwrite(name, nil))
		if _, err := s.o.Catalog.Change(ctx, &removal); err != nil {
			return fmt.Errorf("remove lease %s: %w", name, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	p, err := s.partition(ctx, name)
	if err != nil {
		return err
	}
	return s.deleteRenewal(ctx, p)
}

// DeleteData erases the bucket of a removed lease, with the directory and its snapshots. It may be repeated.
func (s *Service) DeleteData(ctx context.Context, name string) error {
	l, err := s.read(ctx, name)
	if err != nil {
		return err
	}
	if l.revision != 0 {
		return refuse(phrase.InUse, `the lease %s still exists: see "grange lease remove"`, name)
	}
	if _, err := s.o.Store.Bucket(ctx, BucketName(name)); errors.Is(err, store.ErrNoBucket) {
		return nil
	}
	b, err := s.existingBucket(ctx, l)
	if err != nil {
		return err
	}
	if err := s.o.Store.EraseBucket(ctx, b); err != nil {
		return fmt.Errorf("erase the bucket of lease %s: %w", name, err)
	}
	return nil
}

// deleteRenewal deletes the last renewal of a removed lease, unless the lease has been created again.
func (s *Service) deleteRenewal(ctx context.Context, p db.Partition) error {
	last, err := readRenewal(ctx, p)
	if err != nil || last.Revision == 0 {
		return err
	}
	// Read after the item: if there is no record now, the item is not a later holder's.
	if l, err := s.read(ctx, p.Key); err != nil || l.revision != 0 {
		return err
	}
	if err := writeRenewal(ctx, p, nil, last.Revision); !db.IsConflict(err) {
		return err
	}
	return nil
}
