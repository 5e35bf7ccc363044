// Package storetest makes whole stores in memory, for tests of the store and of the faces above it.
package storetest

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/block/mem"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/replica"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	memkv "grange/internal/lib/kv/mem"
	"grange/internal/lib/seal"
	"grange/internal/lib/watch"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
	"grange/internal/store"
	"grange/internal/store/access"
)

// Parts are what a store in memory is made of, for tests that look or reach below it.
type Parts struct {
	*store.Store
	Replicas *replica.Groups
	DB       kv.Store
	Groups   Groups
	Blocks   block.Store
	Catalog  *catalog.Client
	// Key acts for the account "tester" and may do everything.
	Key     *catalog.AccessKey
	cluster *Cluster // nil: there is one node
}

// Groups are the consensus groups as tests see them.
type Groups interface {
	raftgroup.Proposer
	// Before sets a function that sees each command before it is applied; its error is the answer to the proposal.
	Before(f func(group id.Group, command []byte) error)
}

// All are the parts of all nodes of the store, for work that every node does.
func (p *Parts) All() (all []*Parts) {
	if p.cluster == nil {
		return []*Parts{p}
	}
	for _, n := range p.cluster.Nodes {
		all = append(all, n.Parts)
	}
	return all
}

// Options are what a store and its access to the groups are made of.
type Options struct {
	store.Options
	Replica replica.Options
}

// Option changes how a store is put together.
type Option func(*Options)

// WithSettings sets the store's settings.
func WithSettings(s store.Settings) Option { return func(o *Options) { o.Settings = s } }

// WithPatience sets how long a request is held.
func WithPatience(d time.Duration) Option { return func(o *Options) { o.Replica.Patience = d } }

// WithRing gives the store keys to encrypt with, which also seal the secrets of the catalog.
func WithRing(r *seal.Ring) Option { return func(o *Options) { o.Ring = r } }

// WithBlocks replaces the block store.
func WithBlocks(wrap func(block.Store) block.Store) Option {
	return func(o *Options) { o.Blocks = wrap(o.Blocks) }
}

// indexGroups is how many groups hold the objects of a store.
const indexGroups = 2

// New makes an empty store with two index groups and the key "tester" (secret "testersecret").
func New(t testing.TB, options ...Option) *Parts {
	t.Helper()
	return NewAtFormat(t, 0, options...)
}

// NewAtFormat is New for a cluster that still writes an earlier format. 0 is the current one.
func NewAtFormat(t testing.TB, clusterFormat uint32, options ...Option) *Parts {
	t.Helper()
	db, changes := memkv.New(), watch.New()
	groups := grouptest.New(db)
	groups.Add(id.SystemGroup, catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)))
	for g := id.FirstIndexGroup; g < id.FirstIndexGroup+indexGroups; g++ {
		groups.Add(g, watched(changes, g))
	}
	groups.Applied(changes.Applied)
	client := catalog.NewClient(groups, db, replica.Fence)
	node := catalog.Node{ID: id.Node{1}, Zone: "here", Capacity: 1 << 40}
	if _, err := client.Init(t.Context(), catalog.InitOptions{
		First: node, IndexGroups: indexGroups,
		Copies: 1, Format: clusterFormat,
	}); err != nil {
		t.Fatal(err)
	}
	key, _, err := client.ImportKey(t.Context(), "tester", "testersecret",
		catalog.KeyOptions{Account: "tester", CreateBuckets: true})
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Replica: replica.Options{Proposer: groups, State: db, Changes: changes}}
	o.Blocks = mem.New()
	p := o.build(t, db, groups, client, options)
	p.Key = &key
	return p
}

// watched is the machine of an index group, which tells what changes.
func watched(changes *watch.Hub, g id.Group) *index.Machine {
	return index.NewMachine(raftgroup.StateSpace(g)).Telling(func(index, topic uint64) {
		changes.Changed(g, index,
			topic)
	})
}

// build puts a store together when the options have had their say.
func (o *Options) build(t testing.TB, db kv.Store, groups Groups, client *catalog.Client, options []Option) *Parts {
	o.Catalog, o.Replica.Catalog = client, client
	if _, isBenchmark := t.(*testing.B); !isBenchmark {
		// Requests speculate and are repeated as between sites. With the default, the machine's load would decide.
		o.Replica.SlowBarrier = time.Nanosecond
	}
	for _, option := range options {
		option(o)
	}
	if o.Local == nil && o.Replica.Caller == nil {
		o.Local = o.Blocks
	}
	if o.Ring != nil {
		client.SetSecrets(o.Ring)
	}
	o.Replicas = replica.New(o.Replica)
	return &Parts{
		Store: store.New(o.Options), Replicas: o.Replicas, DB: db, Groups: groups, Blocks: o.Blocks, Catalog: client,
	}
}

// Beside is another store over the same state and blocks, changed by the function.
func (p *Parts) Beside(change func(*store.Options)) *store.Store {
	o := store.Options{Blocks: p.Blocks, Catalog: p.Catalog}
	change(&o)
	o.Replicas = replica.New(replica.Options{Proposer: p.Groups, State: p.DB, Catalog: o.Catalog})
	return store.New(o)
}

// Begin gives the parts for one request, as Store.Begin does.
func (p *Parts) Begin(ctx context.Context, o store.RequestOptions) *Parts {
	begun := *p
	begun.Store = p.Store.Begin(ctx, o)
	return &begun
}

// Who is who asks with Key.
func (p *Parts) Who() *access.Principal { return (&access.Identity{Key: p.Key}).Principal(nil) }

// Bucket makes a bucket of the tester's.
func (p *Parts) Bucket(t testing.TB, name string) *catalog.Bucket {
	t.Helper()
	b, err := p.CreateBucket(t.Context(), store.BucketOptions{Name: name, Who: p.Who()})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// WithClockLeap makes the time unconfirmed while leapt is set.
func WithClockLeap(leapt *atomic.Bool) Option {
	return func(o *Options) {
		o.LockClock = func() time.Time {
			if leapt.Load() {
				return time.Time{}
			}
			return time.Now()
		}
	}
}
