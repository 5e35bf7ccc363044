package association

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/time/rate"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	bucketName = catalog.SystemBucket + "association"
	// Affairs is the partition of the register, the circles and the books.
	Affairs = "affairs"
)

// Step is a serializable transaction on a partition, with the settings and the time that its decisions rest on. Tables
// read from a Step, and write to its Txn.
type Step struct {
	*db.Txn
	Settings *Settings
	Now      time.Time
	Today    Day
	// Inherited is the Carry of the step before this one in a group commit, or nil. A step that does not set its own
	// Carry passes nothing on, since it may have changed what the value stands for.
	Inherited any

	s       *Service
	changed []string // ids of the parties whose change goes into the audit log
}

// Change commits all that f writes, or nothing, with the contract of [db.Committer.Run]: f may run several times, so it
// must have no other effect. It may call View, but not Change.
func (s *Service) Change(ctx context.Context, partition string, f func(*Step) error) error {
	err := s.runStep(ctx, s.committer.Run, partition, f)
	if errors.Is(err, db.ErrTooManyWrites) {
		return Refuse(phrase.New("affairs.too-many"))
	}
	return err
}

// Pace refuses a person who makes changes faster than hands do. It comes before each that takes no office: any change
// makes the steps of others start again, so one script could keep a treasurer from ever finishing.
func (s *Service) Pace(p *people.Person) error {
	const atOnce, thenEvery = 40, 20 * time.Second
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paces[p.ID] == nil {
		s.paces[p.ID] = rate.NewLimiter(rate.Every(thenEvery), atOnce)
	}
	if !s.paces[p.ID].AllowN(s.Now(), 1) {
		return Refuse(phrase.New("affairs.too-fast"))
	}
	return nil
}

// paced is a Change of Affairs that takes no office.
func (s *Service) paced(ctx context.Context, by *people.Person, f func(*Step) error) error {
	if err := s.Pace(by); err != nil {
		return err
	}
	return s.Change(ctx, Affairs, f)
}

// View has f read as of one moment. f is called again if something changed while it read. What it writes is dropped.
func (s *Service) View(ctx context.Context, partition string, f func(*Step) error) error {
	return s.runStep(ctx, s.committer.View, partition, f)
}

// Peek is View without the one moment: f is called once, and each record is as new as those read before it, or newer.
// It is for pages of a partition that many write at once, where View would start again until they are done.
func (s *Service) Peek(ctx context.Context, partition string, f func(*Step) error) error {
	return s.runStep(ctx, db.Read, partition, f)
}

// Used tells whether the affairs may have stored anything. Unlike a step, it does not make their bucket.
func (s *Service) Used(ctx context.Context) (bool, error) {
	_, err := s.Store.Bucket(ctx, bucketName)
	if errors.Is(err, store.ErrNoBucket) {
		return false, nil
	}
	return err == nil, err
}

// Prefetch starts the barriers that a request about the association will need. See store.Store.Prefetch.
func (s *Service) Prefetch(ctx context.Context) { s.Store.Prefetch(ctx, bucketName) }

// txnRunner is a way to run a transaction: with a commit, on one state, or just behind one barrier.
type txnRunner func(context.Context, db.Partition, func(*db.Txn) error) error

func (s *Service) runStep(ctx context.Context, run txnRunner, partition string, f func(*Step) error) error {
	p, err := db.SystemPartition(ctx, s.Store, bucketName, partition)
	if err != nil {
		return err
	}
	return run(ctx, p, func(tx *db.Txn) error {
		settings, err := s.Settings()
		if err != nil {
			return fmt.Errorf("read the association's settings: %w", err)
		}
		t := &Step{Txn: tx, Settings: settings, Now: s.Now().UTC(), Today: s.Today(settings), Inherited: tx.Carry, s: s}
		tx.Carry = nil
		return f(t)
	})
}
