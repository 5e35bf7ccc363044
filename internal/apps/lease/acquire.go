package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

const (
	// heartbeatInterval is how often a standby's item is rewritten.
	heartbeatInterval = 5 * time.Second
	// headStart is how long the others leave a free lease to the standby that should get it.
	headStart = 10 * time.Second
	// maxBackoff bounds the pause before a program that keeps failing is started again.
	maxBackoff = 30 * time.Second
)

// AcquireRequest is a runner that asks for a lease.
type AcquireRequest struct {
	// Runner is a random id, the same in all calls of one process.
	Runner    string `json:"runner"`
	TTLMillis int64  `json:"ttl_ms"`
	// Directory says whether the runner mounts the lease's directory. It is nil for runners before format 6.
	Directory *bool `json:"directory,omitempty"`
}

// AcquireResult is the answer to an AcquireRequest: a grant, or the reason to wait.
type AcquireResult struct {
	Grant   *HolderGrant `json:"grant,omitempty"`
	Waiting string       `json:"waiting,omitempty"`
}

// HolderGrant is what a new holder gets. The holder must renew the lease once before it starts the program.
type HolderGrant struct {
	Token           uint64 `json:"token"`
	Zone            string `json:"zone"`
	Bucket          string `json:"bucket"`
	Region          string `json:"region"`
	AccessKeyID     string `json:"access_key_id"`
	SecretAccessKey string `json:"secret_access_key"`
	// DirectoryKeyID and DirectorySecret are the access key for the file system, which the program must not get. They
	// are empty without a directory, and before format 6.
	DirectoryKeyID  string `json:"directory_key_id,omitempty"`
	DirectorySecret string `json:"directory_secret,omitempty"`
}

var runnerPattern = regexp.MustCompile(`^[A-Za-z0-9-]{1,64}$`)

// Validate checks what an operator can get wrong.
func (c AcquireRequest) Validate() error {
	if !runnerPattern.MatchString(c.Runner) {
		return refuse(phrase.Invalid, "the id of a runner must have 1 to 64 letters, digits and hyphens")
	}
	if c.TTLMillis < MinTTL.Milliseconds() || c.TTLMillis > MaxTTL.Milliseconds() {
		return refuse(phrase.Invalid, "the TTL must be between 3s and 1h")
	}
	return nil
}

// Acquire gives a lease to the candidate if it is free or has expired, and otherwise lists the candidate as a standby.
// It creates the lease and its bucket at first use. A standby calls it about twice a second; a holder that calls it
// gets the same grant again. When a grant is returned, no earlier holder can change the store.
func (s *Service) Acquire(ctx context.Context, name string, c AcquireRequest) (a AcquireResult, err error) {
	if err := c.Validate(); err != nil {
		return a, err
	}
	if s.o.Self().Gateway {
		return a, refuse(phrase.Invalid, "a gateway cannot hold a lease: run the program beside a storage or witness node")
	}
	if err := s.o.Catalog.Allow(ctx, format.Five); err != nil {
		return a, fmt.Errorf("leases are not available: %w", err)
	}
	err = db.Retry(ctx, func() (err error) {
		a, err = s.tryAcquire(ctx, name, c)
		return err
	})
	if err != nil || a.Grant != nil {
		return a, err
	}
	return a, s.writeHeartbeat(ctx, name, c.Runner)
}

func (s *Service) tryAcquire(ctx context.Context, name string, c AcquireRequest) (AcquireResult, error) {
	l, err := s.readOrCreate(ctx, name)
	if err != nil {
		return AcquireResult{}, err
	}
	if err := l.checkRunner(c); err != nil {
		return AcquireResult{}, err
	}
	p, err := s.partition(ctx, name)
	if err != nil {
		return AcquireResult{}, err
	}
	if l.Holder != nil {
		expired, err := s.expire(ctx, l, p)
		if err != nil {
			return AcquireResult{}, err
		}
		if expired {
			if l, err = s.readExisting(ctx, name); err != nil {
				return AcquireResult{}, err
			}
		}
	}
	switch {
	case l.Holder != nil && l.Holder.Runner == c.Runner:
		return s.holderGrant(ctx, l)
	case l.Holder != nil:
		return AcquireResult{Waiting: "the program runs in zone " + l.Holder.Zone}, s.acceptHandover(ctx, l, c)
	}
	if reason, err := s.reasonToWait(ctx, l, p, c); reason != "" || err != nil {
		return AcquireResult{Waiting: reason}, err
	}
	return s.grant(ctx, l, p, c)
}

func (s *Service) readOrCreate(ctx context.Context, name string) (*leaseState, error) {
	l, err := s.read(ctx, name)
	if err != nil {
		return nil, err
	}
	if _, err := l.view.Setting(store.RestoreSetting); err == nil {
		return nil, refuse(phrase.InUse, `no program starts until "grange restore" has ended`)
	}
	if l.revision != 0 {
		return l, nil
	}
	all, err := records.List(l.view)
	if err != nil {
		return nil, fmt.Errorf("count leases: %w", err)
	}
	if len(all) >= maxLeases {
		return nil, refuse(phrase.Invalid, `there are %d leases already: see "grange lease remove"`, maxLeases)
	}
	if err := s.createBucket(ctx, l); err != nil {
		return nil, err
	}
	if err := s.write(ctx, l); err != nil {
		return nil, err
	}
	return s.readExisting(ctx, name)
}

// createBucket creates the bucket of a new lease and its account, unless they exist.
func (s *Service) createBucket(ctx context.Context, l *leaseState) error {
	bucketName := BucketName(l.name)
	account, err := l.view.AccountByName(AccountName(l.name))
	if errors.Is(err, catalog.ErrNotFound) {
		account, err = s.o.Catalog.CreateAccount(ctx, AccountName(l.name), "Data of grange run "+l.name)
	}
	if errors.Is(err, catalog.ErrExists) { // another node was first
		return fmt.Errorf("%w: %w", catalog.ErrConflict, err)
	}
	if err != nil {
		return fmt.Errorf("create the account of lease %s: %w", l.name, err)
	}
	b, err := s.o.Store.Bucket(ctx, bucketName)
	if errors.Is(err, store.ErrNoBucket) {
		b, err = s.o.Store.CreateBucket(ctx,
			store.BucketOptions{Name: bucketName, Who: &access.Principal{Account: account.ID}})
	}
	switch {
	case errors.Is(err, store.ErrBucketOwned): // another node was first
		return fmt.Errorf("%w: %w", catalog.ErrConflict, err)
	case errors.Is(err, store.ErrBucketExists), err == nil && b.Account != account.ID:
		return errForeignBucket(l.name)
	case err != nil:
		return fmt.Errorf("create the bucket of lease %s: %w", l.name, err)
	}
	return nil
}

// expire takes the lease from its holder if this node has seen no renewal for the holder's TTL, or if another node has
// begun to do so. After that, l is outdated.
func (s *Service) expire(ctx context.Context, l *leaseState, p db.Partition) (expired bool, err error) {
	holder := l.Holder
	last, err := readRenewal(ctx, p)
	if err != nil {
		return false, err
	}
	if !last.Value.ends(holder.Token) {
		silence := s.unchanged.observe(l.name, "renewal", [2]uint64{holder.Token, last.Revision})
		if silence < time.Duration(holder.TTLMillis)*time.Millisecond {
			return false, nil
		}
		if err := writeRenewal(ctx, p, &renewal{Token: holder.Token, Expired: true}, last.Revision); err != nil {
			return false, err
		}
	}
	if l.Stopped || l.Handover != nil && l.Handover.Runner != "" { // whoever waits must not take this for a clean stop
		l.countFailure("the holder fell silent before it had stopped: its last unsynced changes may be lost")
	}
	if err := s.clearHolder(ctx, l); err != nil {
		return false, err
	}
	s.log.LogAttrs(ctx, slog.LevelWarn, "lease expired", slog.String("lease", l.name),
		slog.String("zone", holder.Zone), slog.Uint64("token", holder.Token))
	return true, nil
}

// reasonToWait tells why the candidate may not take a free lease yet, or returns "". Safety does not depend on it.
func (s *Service) reasonToWait(ctx context.Context, l *leaseState, p db.Partition, c AcquireRequest) (string, error) {
	if l.Stopped {
		return `the program was stopped by an operator: see "grange lease start"`, nil
	}
	free := s.unchanged.observe(l.name, "free", l.revision)
	if l.Handover != nil && l.Handover.Runner != "" {
		if l.Handover.Runner != c.Runner && free < headStart {
			return "the program is being handed over to another node", nil
		}
		return "", nil
	}
	if free < backoff(l.Failures) {
		return "the program keeps failing, and is started again after a pause", nil
	}
	self := s.o.Self().Node
	if l.FailedNode != self || free >= backoff(l.Failures)+headStart {
		return "", nil
	}
	waiting, err := readStandbys(ctx, p)
	if slices.ContainsFunc(waiting, func(row db.Row[Standby]) bool { return row.Value.Node != self }) {
		return "the program failed here, so another node tries first", nil
	}
	return "", err
}

// backoff is the pause after a number of failures in a row.
func backoff(failures int) time.Duration {
	if failures < 2 {
		return 0
	}
	return min(time.Second<<min(failures-2, 10), maxBackoff)
}

// grant makes the candidate the holder of a free lease: steps 2 and 3 in the package comment.
func (s *Service) grant(ctx context.Context, l *leaseState, p db.Partition, c AcquireRequest) (AcquireResult, error) {
	bucket, err := s.existingBucket(ctx, l)
	if err != nil {
		return AcquireResult{}, err
	}
	if err := s.o.Catalog.RaiseFences(ctx, l.view); err != nil {
		return AcquireResult{}, fmt.Errorf("fence the former holder of lease %s: %w", l.name, err)
	}
	protect, err := s.prepareDirectory(ctx, l, bucket, c)
	if err != nil {
		return AcquireResult{}, err
	}
	last, err := readRenewal(ctx, p)
	if err != nil {
		return AcquireResult{}, err
	}
	counter, err := lastToken.GetOrZero(l.view, "")
	if err != nil {
		return AcquireResult{}, fmt.Errorf("read the last fencing token: %w", err)
	}
	// The counter alone makes tokens grow. The time carries that over a restore, which turns the counter back.
	now := time.Now()
	token := max(counter.Value.Last+1, last.Value.Token+1, uint64(max(now.UnixMilli(), 0)))
	keyID, secret := catalog.NewFencedKey()
	self := s.o.Self()
	l.Handover = nil
	l.Holder = &Holder{
		Token: token, Node: self.Node, Zone: self.Zone, Since: now.UTC().Truncate(time.Second),
		Runner: c.Runner, AccessKeyID: keyID, TTLMillis: c.TTLMillis,
	}
	atomically := s.o.Catalog.With(l.change()).With(lastToken.Change("", &tokenCounter{token}, counter.Revision))
	if protect {
		atomically = atomically.With(directories.Change(l.name, &directoryRecord{Since: l.Holder.Since}, 0))
	}
	if _, _, err := atomically.ImportKey(ctx, keyID, secret, keyOptions(l.name, bucket)); err != nil {
		return AcquireResult{}, fmt.Errorf("grant lease %s: %w", l.name, err)
	}
	s.log.LogAttrs(ctx, slog.LevelInfo, "lease acquired", slog.String("lease", l.name), slog.Uint64("token", token))
	_ = s.deleteHeartbeat(ctx, p, c.Runner) // if this fails, Monitor deletes it
	l, err = s.read(ctx, l.name)
	if err != nil {
		return AcquireResult{}, err
	}
	if !l.heldWith(token) {
		return AcquireResult{}, fmt.Errorf("grant lease %s: %w", l.name, catalog.ErrConflict)
	}
	return s.holderGrant(ctx, l)
}

func keyOptions(name string, bucket *catalog.Bucket) catalog.KeyOptions {
	return catalog.KeyOptions{
		Name: "grange run " + name, Account: AccountName(name),
		Scope: []catalog.Grant{{Bucket: bucket.ID, Rights: catalog.Read | catalog.Write}},
	}
}

// holderGrant answers the holder, also one that asks again because it did not receive its grant.
func (s *Service) holderGrant(ctx context.Context, l *leaseState) (AcquireResult, error) {
	key, err := l.view.AccessKey(l.Holder.AccessKeyID)
	if errors.Is(err, catalog.ErrNotFound) {
		return AcquireResult{Waiting: "the access key of the lease was deleted"}, nil
	}
	if err != nil {
		return AcquireResult{}, fmt.Errorf("read the access key of lease %s: %w", l.name, err)
	}
	g := &HolderGrant{
		Token: l.Holder.Token, Zone: l.Holder.Zone, Bucket: BucketName(l.name), Region: s.o.Region,
		AccessKeyID: key.ID, SecretAccessKey: key.Secret,
	}
	if err := s.addDirectoryKey(ctx, l, g); err != nil {
		return AcquireResult{}, err
	}
	return AcquireResult{Grant: g}, nil
}

// writeHeartbeat lists a runner as a standby, unless this node has done so within heartbeatInterval.
func (s *Service) writeHeartbeat(ctx context.Context, name, runner string) error {
	subject := "heartbeat/" + runner
	if age := s.unchanged.observe(name, subject, true); age > 0 && age < heartbeatInterval {
		return nil
	}
	s.unchanged.forget(name, subject)
	p, err := s.partition(ctx, name)
	if err != nil {
		return err
	}
	self := s.o.Self()
	_, err = standbys.Upsert(ctx, p, runner, func(standby *Standby, exists bool) error {
		*standby = Standby{Node: self.Node, Zone: self.Zone, Count: standby.Count + 1}
		if exists {
			return nil
		}
		others, err := readStandbys(ctx, p)
		if len(others) == maxStandbys {
			return refuse(phrase.InUse, "lease %s has %d standbys already", name, maxStandbys)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("register a standby of lease %s: %w", name, err)
	}
	s.unchanged.observe(name, subject, true)
	return nil
}

func (s *Service) deleteHeartbeat(ctx context.Context, p db.Partition, runner string) error {
	s.unchanged.forget(p.Key, "heartbeat/"+runner)
	_, err := standbys.Update(ctx, p, runner, func(*Standby) error { return db.DeleteRow })
	if err != nil && !errors.Is(err, db.ErrNotFound) {
		return fmt.Errorf("remove a standby of lease %s: %w", p.Key, err)
	}
	return nil
}
