package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/lib/seal"
)

// Settings are plain numbers; the zero value of each stands for its default.
type Settings struct {
	// BodyMemory bounds the memory of all bodies on their way in, in bytes. Default 128 MiB; at least one block per
	// request in flight is waited for. An eighth is reserved for small bodies and items.
	BodyMemory int64
	// GarbageGrace is how long a block that no record names stays on the disks. Default 1 h.
	GarbageGrace time.Duration
	// ReadMemory bounds the memory of all that is read ahead for slow links, in bytes. Default 64 MiB.
	ReadMemory int64
}

func (s Settings) withDefaults() Settings {
	if s.BodyMemory == 0 {
		s.BodyMemory = 128 << 20
	}
	s.BodyMemory = max(s.BodyMemory, 2*block.SizeMax)
	if s.GarbageGrace == 0 {
		s.GarbageGrace = time.Hour
	}
	if s.ReadMemory == 0 {
		s.ReadMemory = 64 << 20
	}
	return s
}

// Options are the parts that a store is made of.
type Options struct {
	Replicas *replica.Groups
	Blocks   block.Store
	Catalog  *catalog.Client
	// Layouts tells where Blocks places what it is given. Default: one node, where nothing ever moves.
	Layouts Layouts
	// Leads tells whether this node leads the group: its garbage is collected here, and nowhere else. Default: always.
	Leads func(id.Group) bool
	// Local are the blocks on this node's disks, which the sweep walks; nil: it has none.
	Local block.Store
	Clock Clock // default time.Now
	// LockClock is what the end of a retention is held against. It may be behind, and should never be ahead: a lock must
	// not end early because a clock is wrong. Default: Clock, but never by more than 15 minutes ahead of what has passed
	// since New.
	LockClock Clock
	// Teller tells targets of events. Without it nobody is told anything.
	Teller Teller
	// Ring are the keys that content is encrypted with; all nodes of a cluster have the same. nil: only with clients' own
	// keys.
	Ring   *seal.Ring
	Logger *slog.Logger
	// Full tells that the disk of the metadata has only its reserve left. Then what adds to it is refused with
	// ErrNoSpace, and deletions go on. It is asked on every write. Default: never.
	Full func() bool
	// Short tells that room for content or metadata is short, so that garbage goes without waiting out its grace.
	// Default: never.
	Short    func() bool
	Settings Settings
}

// Store is the object store of one node, for one request (see Begin) or for whoever has none, such as a worker. Make it
// with New.
type Store struct {
	*parts
	replicas *replica.Request
	from     func() engine.Origin // of the request's changes; nil: nothing is known
}

// parts are what all requests have in common.
type parts struct {
	blocks   block.Store
	catalog  *catalog.Client
	now      Clock
	lockNow  Clock
	ring     *seal.Ring // nil: none
	teller   Teller     // nil: none
	log      *slog.Logger
	full     func() bool
	short    func() bool
	settings Settings
	layouts  Layouts
	leads    func(id.Group) bool
	disks    block.Store // nil: none
	memory   bodyMemory
	ahead    *semaphore.Weighted             // of what is read ahead, in bytes
	usage    lru.Cache[id.Account, *counted] // of accounts with a limit
	logical  atomic.Pointer[LogicalSize]
}

// New puts a store together. It starts nothing; Workers lists what should run beside it.
func New(o Options) *Store {
	s := &parts{
		blocks:   o.Blocks,
		catalog:  o.Catalog,
		now:      o.Clock,
		lockNow:  o.LockClock,
		ring:     o.Ring,
		teller:   o.Teller,
		log:      o.Logger,
		full:     o.Full,
		short:    o.Short,
		settings: o.Settings.withDefaults(),
		layouts:  o.Layouts,
		leads:    o.Leads,
		disks:    o.Local,
		usage:    lru.Cache[id.Account, *counted]{MaxCost: accountsCounted},
	}
	if s.now == nil {
		s.now = time.Now
	}
	if s.lockNow == nil {
		s.lockNow = HeldBack(s.now, time.Now)
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	if s.layouts == nil {
		s.layouts = noLayout{}
	}
	if s.leads == nil {
		s.leads = func(id.Group) bool { return true }
	}
	never := func() bool { return false }
	if s.full == nil {
		s.full = never
	}
	if s.short == nil {
		s.short = never
	}
	s.memory = newBodyMemory(s.settings.BodyMemory)
	s.ahead = semaphore.NewWeighted(s.settings.ReadMemory)
	return &Store{parts: s, replicas: o.Replicas.Apart()}
}

// propose carries out one command and returns its result, which may be a refusal.
func (s *Store) propose(ctx context.Context, g id.Group, c index.Command) (index.Result, error) {
	if err := s.checkLeasedBucket(c); err != nil {
		return index.Result{}, err
	}
	return s.replicas.Propose(ctx, g, s.origin(), c)
}

// errSourceChanged reports that a copy cannot name its source's blocks any more; it is then made by reading.
var errSourceChanged = errors.New("store: source of the copy changed")

// hasRoom refuses what adds to the metadata when only the reserve of its disk is left.
func (s *Store) hasRoom() error {
	if s.full() {
		return fmt.Errorf("%w: the disk of the metadata is nearly full", ErrNoSpace)
	}
	return nil
}

// refusal is the error for a result's code; nil for OK.
func refusal(c engine.Code) error {
	switch c {
	case engine.OK:
		return nil
	case engine.PreconditionFailed:
		return ErrPrecondition
	case engine.NotFound:
		return ErrNoObject
	case engine.NoSuchUpload:
		return ErrNoUpload
	case engine.BucketSealed:
		return ErrNoBucket
	case engine.NotEmpty:
		return ErrNotEmpty
	case engine.QuotaExceeded:
		return ErrQuota
	case engine.Locked:
		return ErrLocked
	case engine.FileLocked:
		return ErrFileLocked
	case engine.NotAtomic:
		return ErrNotAtomic
	case engine.NoObjectLock:
		return ErrNoObjectLock
	case engine.StateConflict:
		return ErrBucketState
	case engine.IsDeleteMarker:
		return ErrDeleteMarker
	case engine.SourceChanged:
		return errSourceChanged
	case engine.PartsChanged, engine.EpochTooOld, engine.OldLayout:
		return fmt.Errorf("%w: the state changed meanwhile (%v)", ErrUnavailable, c)
	default:
		return fmt.Errorf("store: unknown answer %v of the index", c)
	}
}
