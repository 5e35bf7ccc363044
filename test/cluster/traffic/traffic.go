// Package traffic lets concurrent clients work on a few keys of an object store through all its nodes, and records for
// package history what each of them was told.
//
// A client makes one request at a time and never repeats one. Keys stand in spaces (see package history); from time to
// time all clients move on to new spaces, so that the history of each stays short enough to be checked.
package traffic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"grange/internal/netx/s3sign"
	"grange/test/cluster/history"
	"grange/test/cluster/s3"
)

// Node is one that clients speak to.
type Node struct {
	Number int
	Host   string           // host and port of its S3 API
	HTTP   *http.Client     // from where its clients stand
	Now    func() time.Time // what its clock shows: requests are signed for that
}

// Options say what the clients do.
type Options struct {
	Nodes     []Node
	Buckets   []string
	AccessKey string
	SecretKey string
	Region    string
	Seed      uint64
	Clients   int           // of each node; 0 means 2
	Spaces    int           // that are in use at a time; 0 means 4
	Round     time.Duration // after which new spaces are used; 0 means 10 s
	Patience  time.Duration // with one request; 0 means 60 s
	Rest      time.Duration // of a client between two requests
	// Stale is the share of gets, 0 to 1, whose answer is replaced by what the client saw of the key before: what a
	// broken store would do. It shows that such a store would be found out.
	Stale float64
}

func (o Options) withDefaults() Options {
	set := func(v *int, to int) {
		if *v == 0 {
			*v = to
		}
	}
	set(&o.Clients, 2)
	set(&o.Spaces, 4)
	if o.Round == 0 {
		o.Round = 10 * time.Second
	}
	if o.Patience == 0 {
		o.Patience = time.Minute
	}
	return o
}

// Failure is a request that gave no answer, or one that a healthy store does not give.
type Failure struct {
	Node         int
	Call, Return time.Duration
	What         string
	// NotSent says that there was no connection, so that the server cannot have heard of it.
	NotSent bool
}

// String is the failure on a line.
func (f Failure) String() string {
	return fmt.Sprintf("%10.3f – %10.3f  node %d: %s", f.Call.Seconds(), f.Return.Seconds(), f.Node, f.What)
}

// Load is clients at work.
type Load struct {
	o     Options
	began time.Time
	mu    struct {
		sync.Mutex
		ops      []history.Op
		failures []Failure
		corrupt  []string
		spaces   []string // that were ever used
		counts   map[string]int
		stale    int
		clients  int // that there ever were
	}
}

// New prepares a load. Its clock begins now.
func New(o Options) *Load {
	l := &Load{o: o.withDefaults(), began: time.Now()}
	l.mu.counts = map[string]int{}
	return l
}

// Now is the time on the load's clock.
func (l *Load) Now() time.Duration { return time.Since(l.began) }

// MakeBuckets makes the buckets, and repeats that until it succeeds or ctx ends.
func (l *Load) MakeBuckets(ctx context.Context) error {
	c := l.client(l.o.Nodes[0])
	for _, b := range l.o.Buckets {
		for {
			a, err := c.s3.Do(ctx, s3.Request{Method: http.MethodPut, Bucket: b})
			if err == nil && (a.OK() || a.Code == "BucketAlreadyOwnedByYou") {
				break
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("make bucket %s: %v: %w", b, a, errors.Join(err, ctx.Err()))
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
	return nil
}

// Run lets the clients of all nodes work until ctx ends, and waits for the answers that they wait for.
func (l *Load) Run(ctx context.Context) { l.RunAt(ctx, l.o.Nodes...) }

// RunAt is Run with the clients of some nodes, which need not be among those of the options.
func (l *Load) RunAt(ctx context.Context, nodes ...Node) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for range l.o.Clients {
		for _, n := range nodes {
			c := l.client(n)
			wg.Go(func() { c.run(ctx) })
		}
	}
}

// Final reads all keys of all spaces through every node, in the same history: what was acknowledged must still be
// there.
func (l *Load) Final(ctx context.Context) { l.FinalAt(ctx, l.o.Nodes...) }

// FinalAt is Final through some nodes.
func (l *Load) FinalAt(ctx context.Context, nodes ...Node) {
	const together = 4 // requests at each node
	var wg sync.WaitGroup
	defer wg.Wait()
	spaces := l.spacesSoFar()
	for _, n := range nodes {
		for first := range together {
			c := l.client(n)
			wg.Go(func() {
				for i := first; i < len(spaces); i += together {
					c.list(ctx, spaces[i])
					for key := range history.Keys {
						c.read(ctx, spaces[i], key, http.MethodGet)
					}
				}
			})
		}
	}
}

func (l *Load) spacesSoFar() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.mu.spaces)
}

// Result is what a load has seen.
type Result struct {
	Ops      []history.Op
	Failures []Failure
	Corrupt  []string       // answers whose content is not what its tag says, and the like
	Counts   map[string]int // of operations that succeeded, by what was done
	Stale    int            // answers that were replaced, see Options.Stale
}

// Result gives what was seen so far.
func (l *Load) Result() Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Result{
		Ops: slices.Clone(l.mu.ops), Failures: slices.Clone(l.mu.failures), Corrupt: slices.Clone(l.mu.corrupt),
		Counts: maps.Clone(l.mu.counts), Stale: l.mu.stale,
	}
}

// client is one of them.
type client struct {
	l      *Load
	number int
	node   Node
	s3     *s3.Client
	random *rand.Rand
	writes int
	known  map[string]string // by space and key: the tag seen last
	first  map[string]string // by space and key: the tag seen first
	last   written
}

// written is what a client wrote.
type written struct {
	op   history.Op
	body []byte
}

func (l *Load) client(n Node) *client {
	l.mu.Lock()
	defer l.mu.Unlock()
	number := l.mu.clients
	l.mu.clients++
	return &client{
		l: l, number: number, node: n,
		s3: &s3.Client{
			HTTP: n.HTTP, Host: n.Host, Now: n.Now,
			Signer: &s3sign.Signer{AccessKey: l.o.AccessKey, SecretKey: l.o.SecretKey, Region: l.o.Region},
		},
		random: rand.New(rand.NewPCG(l.o.Seed, uint64(number))),
		known:  map[string]string{}, first: map[string]string{},
	}
}

func (c *client) run(ctx context.Context) {
	for ctx.Err() == nil {
		if !c.step(ctx) {
			// Whoever gets an error waits a moment, as people and programs do.
			select {
			case <-ctx.Done():
			case <-time.After(200 * time.Millisecond):
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(c.l.o.Rest):
		}
	}
}

// space draws one of those that are in use now.
func (c *client) space() string {
	round := int(c.l.Now() / c.l.o.Round)
	n := c.random.IntN(c.l.o.Spaces)
	name := spaceName(c.l.o.Buckets[n%len(c.l.o.Buckets)], fmt.Sprintf("r%d/s%d/", round, n))
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	if !slices.Contains(c.l.mu.spaces, name) {
		c.l.mu.spaces = append(c.l.mu.spaces, name)
	}
	return name
}

// step does one operation, and tells whether it was answered.
func (c *client) step(ctx context.Context) bool {
	space, key := c.space(), c.random.IntN(history.Keys)
	switch x := c.random.IntN(100); {
	case x < 7 && len(c.last.body) > 0:
		return c.readPart(ctx)
	case x < 25:
		return c.read(ctx, space, key, http.MethodGet)
	case x < 35:
		return c.read(ctx, space, key, http.MethodHead)
	case x < 50:
		return c.list(ctx, space)
	case x < 70:
		return c.put(ctx, space, key, history.Put)
	case x < 80:
		return c.put(ctx, space, key, history.PutNew)
	case x < 90:
		return c.put(ctx, space, key, history.PutMatch)
	case x < 94:
		return c.multipart(ctx, space, key)
	default:
		return c.remove(ctx, space, key)
	}
}

// call makes a request for an operation, and notes when.
func (c *client) call(ctx context.Context, o *history.Op, r s3.Request) (s3.Answer, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.l.o.Patience)
	defer cancel()
	o.Call = c.l.Now()
	a, err := c.s3.Do(ctx, r)
	o.Return = c.l.Now()
	return a, err
}

// record keeps an operation that was answered.
func (c *client) record(o history.Op, what string) bool {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	c.l.mu.ops = append(c.l.mu.ops, o)
	if o.Outcome == history.Refused {
		what += " refused"
	}
	c.l.mu.counts[what]++
	return true
}

// failed keeps an operation that was not, or by an error that no client should get.
func (c *client) failed(o history.Op, what string, a s3.Answer, err error) bool {
	f := c.failure(o, what, a, err)
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	c.l.mu.failures = append(c.l.mu.failures, f)
	if !f.NotSent {
		o.Outcome, o.Note = history.Unknown, f.What
		c.l.mu.ops = append(c.l.mu.ops, o)
	}
	return false
}

// failedBefore keeps the failure of a call that leads to an operation and changes nothing itself.
func (c *client) failedBefore(o history.Op, what string, a s3.Answer, err error) bool {
	f := c.failure(o, what, a, err)
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	c.l.mu.failures = append(c.l.mu.failures, f)
	return false
}

func (c *client) failure(o history.Op, what string, a s3.Answer, err error) Failure {
	if o.Note != "" {
		what += " (" + o.Note + ")"
	}
	f := Failure{Node: c.node.Number, Call: o.Call, Return: o.Return, What: what + ": " + a.String()}
	if err != nil {
		f.What = what + ": " + err.Error()
	}
	dial, ok := errors.AsType[*net.OpError](err)
	f.NotSent = ok && dial.Op == "dial"
	return f
}

// corrupt keeps an answer that contradicts itself.
func (c *client) corrupt(format string, args ...any) {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	c.l.mu.corrupt = append(c.l.mu.corrupt, fmt.Sprintf("%.3f node %d: ", c.l.Now().Seconds(), c.node.Number)+
		fmt.Sprintf(format, args...))
}
