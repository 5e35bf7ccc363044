// Package recovery brings back a cluster that has lost its majority, and a node whose disk went back in time.
//
// A cluster whose majority is lost for good goes on in three steps, each of which may be interrupted:
//
//  1. The node that is asked compares what the nodes that are left have, and gives each the same plan
//     ("recovery/prepare").
//  2. When all have it on stable storage they are told to carry it out ("recovery/go"), and start again. Before a node
//     opens its groups it makes the replicas that are kept their groups' only voters, and gives up all others.
//  3. The one that keeps the catalog forgets the lost nodes there. The others get new replicas, as after a disk that
//     went back in time.
//
// So the lost nodes, should they ever come back, are strangers.
package recovery

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/relay"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

// The calls between the surviving nodes.
const (
	MethodSurvey  = "recovery/survey"
	MethodPrepare = "recovery/prepare"
	MethodGo      = "recovery/go"

	recoveryVersion = 1
	recoveryTimeout = 10 * time.Second
	// silentMin is for how long no leader must have been heard before anybody takes part in a recovery.
	silentMin = 10 * time.Second
	// sureWithin is how long a node waits to be sure whether there is a majority.
	sureWithin = 2 * silentMin
	// StopTimeout is how long requests in flight may take when the node starts again for a recovery.
	StopTimeout = 2 * time.Second
)

// recoveryKey holds the plan of a recovery until it is carried out.
var recoveryKey = kv.NodeSpace().Key([]byte{'v'})

// storedRecovery is a plan with how far this node is.
type storedRecovery struct {
	Version  int                 `json:"version"`
	Plan     membership.Recovery `json:"plan"`
	Approved bool                `json:"approved"` // all others have it, too
	Applied  bool                `json:"applied"`  // to the replicas here; the catalog is to be told
}

// Options connect a Coordinator to its node.
type Options struct {
	Self      id.Node
	Store     kv.Store
	Groups    *raftgroup.Host
	Catalog   *catalog.Client
	Members   *membership.Directory
	Network   *relay.Network
	Freshness *Freshness
	// RaiseGeneration tells clients that the history was rewritten.
	RaiseGeneration func(context.Context, *catalog.Client) error
	// Restart restarts the node once the current call has been answered.
	Restart func()
	Logger  *slog.Logger
}

// Coordinator is one node's part in a recovery.
type Coordinator struct{ o Options }

// NewCoordinator returns the Coordinator of a node whose groups are open.
func NewCoordinator(o Options) *Coordinator { return &Coordinator{o} }

func readRecovery(store kv.Store) (r storedRecovery, ok bool, err error) {
	raw, err := store.Get(recoveryKey)
	if errors.Is(err, kv.ErrNotFound) {
		return r, false, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &r)
	}
	if err == nil && r.Version != recoveryVersion {
		err = fmt.Errorf("the plan of a recovery has version %d: start the program that made it", r.Version)
	}
	return r, err == nil, err
}

// Pending tells whether this node stops to carry out a recovery.
func Pending(store kv.Store) bool {
	r, ok, err := readRecovery(store)
	return err == nil && ok && r.Approved && !r.Applied
}

func setRecovery(w kv.Writer, r storedRecovery) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return w.Set(recoveryKey, raw)
}

func (c *Coordinator) keepRecovery(r storedRecovery) error {
	b := c.o.Store.NewWriteBatch()
	return errors.Join(setRecovery(b, r), b.Commit(true), b.Close())
}

// Apply carries out an approved plan, before any group is opened.
func Apply(ctx context.Context, store kv.Store, self id.Node, log *slog.Logger) error {
	r, ok, err := readRecovery(store)
	if err != nil || !ok || !r.Approved || r.Applied {
		return err
	}
	stored, err := raftgroup.StoredGroups(store)
	if err != nil {
		return err
	}
	b := store.NewWriteBatch()
	defer func() { _ = b.Close() }()
	for _, g := range stored {
		kept := slices.ContainsFunc(r.Plan.Kept, func(k membership.RecoveredReplica) bool {
			return k.Group == g &&
				k.Node == self
		})
		if kept {
			err = core.MakeOnlyVoter(store, b, g, self)
		} else {
			err = core.GiveUp(store, b, g)
		}
		if err != nil {
			return err
		}
	}
	r.Applied = true
	if keepsCatalog(r.Plan, self) {
		err = setRecovery(b, r)
	} else {
		err = b.Delete(recoveryKey)
	}
	if err := errors.Join(err, b.Commit(true)); err != nil {
		return fmt.Errorf("carry out the recovery: %w", err)
	}
	log.LogAttrs(ctx, slog.LevelWarn, "recovery: this node goes on without the nodes that are lost",
		slog.Int("groups", len(stored)),
		slog.Any("lost", r.Plan.Lost))
	return nil
}

func keepsCatalog(r membership.Recovery, self id.Node) bool {
	return slices.ContainsFunc(r.Kept, func(k membership.RecoveredReplica) bool {
		return k.Group == id.SystemGroup &&
			k.Node == self
	})
}

// Finish tells the catalog, which only this node has by now. The others cannot join before.
func (c *Coordinator) Finish(ctx context.Context) error {
	r, ok, err := readRecovery(c.o.Store)
	if err != nil || !ok || !r.Applied {
		return err
	}
	report := rate.Sometimes{Interval: reportInterval}
	for err = c.recoverCatalog(ctx, r); err != nil && ctx.Err() == nil; err = c.recoverCatalog(ctx, r) {
		report.Do(func() {
			c.o.Logger.LogAttrs(ctx, slog.LevelError, "recovery: the lost nodes cannot be removed yet", slog.Any("error", err))
		})
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
	return nil
}

func (c *Coordinator) recoverCatalog(ctx context.Context, r storedRecovery) error {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	change, err := r.Plan.Change(c.o.Members.State())
	if err != nil {
		return err
	}
	if err := c.o.Catalog.Recover(ctx, change); err != nil {
		return fmt.Errorf("finish the recovery: %w", err)
	}
	b := c.o.Store.NewWriteBatch()
	if err := errors.Join(b.Delete(recoveryKey), b.Commit(true), b.Close()); err != nil {
		return err
	}
	c.o.Logger.LogAttrs(ctx, slog.LevelWarn, "recovery: the lost nodes were removed, and cannot come back",
		slog.Any("lost", r.Plan.Lost))
	return c.o.Members.Refresh()
}

// surveyWhenSure is survey for a node that may have lost its majority, or started, only seconds ago. It waits until the
// catalog has answered, or no leader was heard for silentMin.
func (c *Coordinator) surveyWhenSure(ctx context.Context) (membership.Survivor, error) {
	tick := time.NewTicker(raftgroup.DefaultTick)
	defer tick.Stop()
	for end := time.Now().Add(sureWithin); time.Now().Before(end) && c.doubtsMajority(ctx); {
		<-tick.C
	}
	return c.survey(ctx)
}

// doubtsMajority tells whether the catalog does not answer, though a leader was heard lately. That one may be this
// node: a leader needs up to two election timeouts to see that it is alone.
func (c *Coordinator) doubtsMajority(ctx context.Context) bool {
	status, err := c.o.Groups.Status(ctx, id.SystemGroup)
	if err != nil || silence(status) >= silentMin {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.o.Groups.Barrier(ctx, id.SystemGroup) != nil
}

// survey tells what this node could go on from. It is refused while there is a majority.
func (c *Coordinator) survey(ctx context.Context) (s membership.Survivor, err error) {
	s.Node, s.UpTo = c.o.Self, c.o.Freshness.until().UTC().Truncate(time.Second)
	for _, g := range c.o.Groups.Groups() {
		status, err := c.o.Groups.Status(ctx, g)
		if errors.Is(err, raftgroup.ErrQuarantined) || errors.Is(err, raftgroup.ErrUnknownGroup) {
			continue // set aside or removed: it is nothing to go on from
		}
		if err != nil {
			return s, err
		}
		if g == id.SystemGroup && silence(status) < silentMin {
			return s, fmt.Errorf("node %s hears of a leader, or did less than %d seconds ago: nothing is to be recovered",
				s.Node.Short(), int(silentMin.Seconds()))
		}
		if status.Applied > 0 {
			s.Replicas = append(s.Replicas, membership.StoredReplica{
				Group: g, Replica: status.Replica, LastTerm: status.LastTerm, Last: status.Last,
			})
		}
	}
	return s, nil
}

// Handlers serve the other nodes that are left. Each node looks for itself whether there is a majority, and
// whether it cannot reach those who are called lost.
func (c *Coordinator) Handlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		MethodSurvey: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
			s, err := c.surveyWhenSure(ctx)
			if err != nil {
				return nil, err
			}
			return json.Marshal(s)
		},
		MethodPrepare: func(ctx context.Context, _ id.Node, raw []byte) ([]byte, error) {
			r := storedRecovery{Version: recoveryVersion}
			if err := json.Unmarshal(raw, &r.Plan); err != nil {
				return nil, err
			}
			return nil, c.prepareRecovery(ctx, r)
		},
		MethodGo: func(ctx context.Context, _ id.Node, raw []byte) ([]byte, error) {
			return nil, c.approveRecovery(ctx, string(raw))
		},
	}
}

func (c *Coordinator) prepareRecovery(ctx context.Context, r storedRecovery) error {
	if _, err := c.survey(ctx); err != nil {
		return err
	}
	for _, lost := range r.Plan.Lost {
		if lost == c.o.Self || c.o.Network.Up(lost) {
			return fmt.Errorf("node %s is not lost: node %s reaches it", lost.Short(), c.o.Self.Short())
		}
	}
	return c.keepRecovery(r)
}

// approveRecovery lets the plan of an id hold here, and starts the node again.
func (c *Coordinator) approveRecovery(ctx context.Context, plan string) error {
	r, ok, err := readRecovery(c.o.Store)
	if err != nil {
		return err
	}
	if !ok || r.Plan.ID != plan {
		return errors.New("this node has another plan of a recovery, or none: begin anew")
	}
	if _, err := c.survey(ctx); err != nil {
		return err
	}
	r.Approved = true
	if err := c.keepRecovery(r); err != nil {
		return err
	}
	c.o.Restart()
	return nil
}

// reportInterval is the time between two log lines about something that is retried.
const reportInterval = 10 * time.Second

// Survivors asks this node and all that it reaches which replicas they have; this node comes first. It fails while any
// of them hears of a leader.
func (c *Coordinator) Survivors(ctx context.Context) ([]membership.Survivor, error) {
	own, err := c.surveyWhenSure(ctx)
	if err != nil {
		return nil, err
	}
	survivors := []membership.Survivor{own}
	for _, other := range c.o.Members.Members() {
		if other == c.o.Self || !c.o.Network.Up(other) {
			continue
		}
		survivor, err := c.askSurvivor(ctx, other)
		if err != nil {
			return nil, fmt.Errorf("node %s is up, and does not take part: %w", other.Short(), err)
		}
		survivors = append(survivors, survivor)
	}
	return survivors, nil
}

func (c *Coordinator) askSurvivor(ctx context.Context, other id.Node) (s membership.Survivor, err error) {
	ctx, cancel := context.WithTimeout(ctx, sureWithin)
	defer cancel()
	raw, err := c.o.Network.Call(ctx, other, MethodSurvey, nil)
	if err != nil {
		return s, err
	}
	err = json.Unmarshal(raw, &s)
	return s, err
}

// PeerError reports a survivor that refused a step of the recovery, or did not answer.
type PeerError struct {
	Node id.Node
	Err  error
}

func (e *PeerError) Error() string {
	return fmt.Sprintf("node %s does not take part: %v", e.Node.Short(), e.Err)
}

func (e *PeerError) Unwrap() error { return e.Err }

// Execute stores the plan on all survivors, and then has them restart to apply it. This node is the last in each step.
func (c *Coordinator) Execute(ctx context.Context, plan membership.Recovery, survivors []membership.Survivor) error {
	var name [8]byte
	_, _ = rand.Read(name[:]) // never fails: crypto/rand.Read ends the program instead
	plan.ID = hex.EncodeToString(name[:])
	raw, err := json.Marshal(plan)
	if err != nil {
		return fmt.Errorf("encode the recovery plan: %w", err)
	}
	if err := c.callOthers(ctx, survivors, MethodPrepare, raw); err != nil {
		return err
	}
	if err := c.prepareRecovery(ctx, storedRecovery{Version: recoveryVersion, Plan: plan}); err != nil {
		return err
	}
	if err := c.callOthers(ctx, survivors, MethodGo, []byte(plan.ID)); err != nil {
		return err
	}
	return c.approveRecovery(ctx, plan.ID)
}

func (c *Coordinator) callOthers(ctx context.Context, all []membership.Survivor, method string, request []byte) error {
	for _, s := range all {
		if s.Node == c.o.Self {
			continue
		}
		if _, err := c.o.Network.Call(ctx, s.Node, method, request); err != nil {
			return &PeerError{Node: s.Node, Err: err}
		}
	}
	return nil
}
