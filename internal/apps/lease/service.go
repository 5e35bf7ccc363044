package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

// The limits of a lease's TTL.
const (
	MinTTL     = 3 * time.Second
	DefaultTTL = 25 * time.Second
	MaxTTL     = time.Hour
)

const (
	maxLeases   = 256
	maxStandbys = 32
	// maxTextBytes bounds the description of a failure.
	maxTextBytes = 256
	// readTimeout bounds a read of the catalog within calls that wait for a long time.
	readTimeout = 30 * time.Second
)

// Location is the node through which runners call a Service.
type Location struct {
	Node, Zone string
	// Gateway means that the node may not change the cluster's own records, and so cannot hold a lease.
	Gateway bool
}

// Options are the parts of a Service. All but Logger are needed.
type Options struct {
	Store   *store.Store
	Catalog *catalog.Client
	Self    func() Location
	// Region is the S3 region that holders are told.
	Region string
	Logger *slog.Logger
}

// Service is one node's access to all leases. It may be used concurrently.
type Service struct {
	o         Options
	log       *slog.Logger
	unchanged changeTimer

	mu struct {
		sync.Mutex
		problems []Problem
	}
}

// New returns a Service. One node at a time should call [Service.Monitor] regularly.
func New(o Options) *Service {
	s := &Service{o: o, log: o.Logger}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	return s
}

// leaseState is a lease's record as of one linearizable read of the catalog.
type leaseState struct {
	*record
	name     string
	revision uint64 // 0: the lease does not exist
	view     catalog.View
}

func (s *Service) read(ctx context.Context, name string) (*leaseState, error) {
	if err := ValidName(name); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, fmt.Errorf("read lease %s: %w", name, err)
	}
	row, err := records.GetOrZero(v, name)
	if err != nil {
		return nil, fmt.Errorf("read lease %s: %w", name, err)
	}
	return &leaseState{record: row.Value, name: name, revision: row.Revision, view: v}, nil
}

func (s *Service) readExisting(ctx context.Context, name string) (*leaseState, error) {
	l, err := s.read(ctx, name)
	if err == nil && l.revision == 0 {
		return nil, refuse(phrase.NotFound, `there is no lease %q: see "grange lease list"`, name)
	}
	return l, err
}

// heldWith reports whether the lease's holder has a token.
func (l *leaseState) heldWith(token uint64) bool { return l.Holder != nil && l.Holder.Token == token }

// change is the write of the record, conditional on the revision that was read.
func (l *leaseState) change() catalog.SettingChange {
	return records.Change(l.name, l.record, l.revision)
}

func (s *Service) write(ctx context.Context, l *leaseState) error {
	if err := db.WriteSetting(ctx, s.o.Catalog, l.change()); err != nil {
		return fmt.Errorf("write lease %s: %w", l.name, err)
	}
	return nil
}

// update changes the record of an existing lease. change may run several times, and may return db.SkipWrite.
func (s *Service) update(ctx context.Context, name string, change func(*leaseState) error) error {
	return db.Retry(ctx, func() error {
		l, err := s.readExisting(ctx, name)
		if err != nil {
			return err
		}
		if err := change(l); errors.Is(err, db.SkipWrite) {
			return nil
		} else if err != nil {
			return err
		}
		return s.write(ctx, l)
	})
}

// clearHolder writes the record without its holder, and deletes the holder's access key in the same command.
func (s *Service) clearHolder(ctx context.Context, l *leaseState) error {
	if err := s.deleteDirectoryKey(ctx, l); err != nil {
		return err
	}
	keyID := l.Holder.AccessKeyID
	l.Holder = nil
	err := s.o.Catalog.With(l.change()).DeleteKey(ctx, keyID)
	if errors.Is(err, catalog.ErrNotFound) { // deleted by an operator, or by another node, in which case this conflicts
		return s.write(ctx, l)
	}
	if err != nil {
		return fmt.Errorf("delete the access key of lease %s: %w", l.name, err)
	}
	return nil
}

func (s *Service) partition(ctx context.Context, name string) (db.Partition, error) {
	p, err := db.SystemPartition(ctx, s.o.Store, systemBucket, name)
	if err != nil {
		return p, fmt.Errorf("open the items of lease %s: %w", name, err)
	}
	return p, nil
}

// readRenewal returns a lease's last renewal: a zero one with revision 0 if there was none.
func readRenewal(ctx context.Context, p db.Partition) (db.Row[renewal], error) {
	row, err := renewals.GetRow(ctx, p, "")
	if errors.Is(err, db.ErrNotFound) {
		return db.Row[renewal]{Value: new(renewal)}, nil
	}
	if err != nil {
		return row, fmt.Errorf("read the renewal of lease %s: %w", p.Key, err)
	}
	return row, nil
}

// writeRenewal replaces a lease's renewal, on the condition that it still has a revision.
func writeRenewal(ctx context.Context, p db.Partition, next *renewal, revision uint64) error {
	if err := p.Commit(ctx, renewals.Write("", next, db.IfRevision(revision))); err != nil {
		return fmt.Errorf("write the renewal of lease %s: %w", p.Key, err)
	}
	return nil
}

func readStandbys(ctx context.Context, p db.Partition) ([]db.Row[Standby], error) {
	rows, _, err := standbys.Page(ctx, p, db.Query{Limit: maxStandbys})
	if err != nil {
		return nil, fmt.Errorf("list the standbys of lease %s: %w", p.Key, err)
	}
	return rows, nil
}
