package node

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

	"grange/internal/admin"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
)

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

const (
	methodSurvey  = "recovery/survey"
	methodPrepare = "recovery/prepare"
	methodGo      = "recovery/go"

	recoveryVersion = 1
	recoveryTimeout = 10 * time.Second
	// silentMin is for how long no leader must have been heard before anybody takes part in a recovery.
	silentMin = 10 * time.Second
	// sureWithin is how long a node waits to be sure whether there is a majority.
	sureWithin = 2 * silentMin
	// recoveryStop is how long requests in flight may take when the node starts again for a recovery.
	recoveryStop = 2 * time.Second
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

func (n *node) readRecovery() (r storedRecovery, ok bool, err error) {
	raw, err := n.meta.Get(recoveryKey)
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

// recovers tells whether this node stops to carry out a recovery.
func (n *node) recovers() bool {
	r, ok, err := n.readRecovery()
	return err == nil && ok && r.Approved && !r.Applied
}

func setRecovery(w kv.Writer, r storedRecovery) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return w.Set(recoveryKey, raw)
}

func (n *node) keepRecovery(r storedRecovery) error {
	b := n.meta.NewWriteBatch()
	return errors.Join(setRecovery(b, r), b.Commit(true), b.Close())
}

// applyRecovery carries out an approved plan, before any group is opened.
func (n *node) applyRecovery(ctx context.Context) error {
	r, ok, err := n.readRecovery()
	if err != nil || !ok || !r.Approved || r.Applied {
		return err
	}
	stored, err := raftgroup.StoredGroups(n.meta)
	if err != nil {
		return err
	}
	b := n.meta.NewWriteBatch()
	defer func() { _ = b.Close() }()
	for _, g := range stored {
		kept := slices.ContainsFunc(r.Plan.Kept, func(k membership.RecoveredReplica) bool {
			return k.Group == g &&
				k.Node == n.dir.node
		})
		if kept {
			err = core.MakeOnlyVoter(n.meta, b, g, n.dir.node)
		} else {
			err = core.GiveUp(n.meta, b, g)
		}
		if err != nil {
			return err
		}
	}
	if r.Applied = true; n.keepsCatalog(r.Plan) {
		err = setRecovery(b, r)
	} else {
		err = b.Delete(recoveryKey)
	}
	if err := errors.Join(err, b.Commit(true)); err != nil {
		return fmt.Errorf("carry out the recovery: %w", err)
	}
	n.log.LogAttrs(ctx, slog.LevelWarn, "recovery: this node goes on without the nodes that are lost",
		slog.Int("groups", len(stored)),
		slog.Any("lost", r.Plan.Lost))
	return nil
}

func (n *node) keepsCatalog(r membership.Recovery) bool {
	return slices.ContainsFunc(r.Kept, func(k membership.RecoveredReplica) bool {
		return k.Group == id.SystemGroup &&
			k.Node == n.dir.node
	})
}

// finishRecovery tells the catalog, which only this node has by now. The others cannot join before.
func (n *node) finishRecovery(ctx context.Context) error {
	r, ok, err := n.readRecovery()
	if err != nil || !ok || !r.Applied {
		return err
	}
	var told seldom
	for err = n.recoverCatalog(ctx, r); err != nil && ctx.Err() == nil; err = n.recoverCatalog(ctx, r) {
		if told.due() {
			n.log.LogAttrs(ctx, slog.LevelError, "recovery: the lost nodes cannot be removed yet", slog.Any("error", err))
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
	return nil
}

func (n *node) recoverCatalog(ctx context.Context, r storedRecovery) error {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	change, err := r.Plan.Change(n.members.State())
	if err != nil {
		return err
	}
	if err := n.catalog.Recover(ctx, change); err != nil {
		return fmt.Errorf("finish the recovery: %w", err)
	}
	b := n.meta.NewWriteBatch()
	if err := errors.Join(b.Delete(recoveryKey), b.Commit(true), b.Close()); err != nil {
		return err
	}
	n.log.LogAttrs(ctx, slog.LevelWarn, "recovery: the lost nodes were removed, and cannot come back",
		slog.Any("lost", r.Plan.Lost))
	return n.members.Refresh()
}

// surveyWhenSure is survey for a node that may have lost its majority, or started, only seconds ago. It waits until the
// catalog has answered, or no leader was heard for silentMin.
func (n *node) surveyWhenSure(ctx context.Context) (membership.Survivor, error) {
	tick := time.NewTicker(raftgroup.DefaultTick)
	defer tick.Stop()
	for end := time.Now().Add(sureWithin); time.Now().Before(end) && n.doubtsMajority(ctx); {
		<-tick.C
	}
	return n.survey(ctx)
}

// doubtsMajority tells whether the catalog does not answer, though a leader was heard lately. That one may be this
// node: a leader needs up to two election timeouts to see that it is alone.
func (n *node) doubtsMajority(ctx context.Context) bool {
	status, err := n.groups.Status(ctx, id.SystemGroup)
	if err != nil || silence(status) >= silentMin {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return n.groups.Barrier(ctx, id.SystemGroup) != nil
}

// survey tells what this node could go on from. It is refused while there is a majority.
func (n *node) survey(ctx context.Context) (s membership.Survivor, err error) {
	s.Node, s.UpTo = n.dir.node, n.upToDate.until().UTC().Truncate(time.Second)
	for _, g := range n.groups.Groups() {
		status, err := n.groups.Status(ctx, g)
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

// recoveryHandlers serve the other nodes that are left. Each node looks for itself whether there is a majority, and
// whether it cannot reach those who are called lost.
func (n *node) recoveryHandlers() map[string]transport.Handler {
	return map[string]transport.Handler{
		methodSurvey: func(ctx context.Context, _ id.Node, _ []byte) ([]byte, error) {
			s, err := n.surveyWhenSure(ctx)
			if err != nil {
				return nil, err
			}
			return json.Marshal(s)
		},
		methodPrepare: func(ctx context.Context, _ id.Node, raw []byte) ([]byte, error) {
			r := storedRecovery{Version: recoveryVersion}
			if err := json.Unmarshal(raw, &r.Plan); err != nil {
				return nil, err
			}
			return nil, n.prepareRecovery(ctx, r)
		},
		methodGo: func(ctx context.Context, _ id.Node, raw []byte) ([]byte, error) {
			return nil, n.approveRecovery(ctx, string(raw))
		},
	}
}

func (n *node) prepareRecovery(ctx context.Context, r storedRecovery) error {
	if _, err := n.survey(ctx); err != nil {
		return err
	}
	for _, lost := range r.Plan.Lost {
		if lost == n.dir.node || n.rpc.Up(lost) {
			return fmt.Errorf("node %s is not lost: node %s reaches it", lost.Short(), n.dir.node.Short())
		}
	}
	return n.keepRecovery(r)
}

// approveRecovery lets the plan of an id hold here, and starts the node again.
func (n *node) approveRecovery(ctx context.Context, plan string) error {
	r, ok, err := n.readRecovery()
	if err != nil {
		return err
	}
	if !ok || r.Plan.ID != plan {
		return errors.New("this node has another plan of a recovery, or none: begin anew")
	}
	if _, err := n.survey(ctx); err != nil {
		return err
	}
	r.Approved = true
	if err := n.keepRecovery(r); err != nil {
		return err
	}
	n.run("recovery", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second): // so that the answer is sent
			return ErrRestart
		}
	})
	return nil
}

// Recovery implements admin.Cluster: what is left, and what a recovery would do.
func (c clusterAPI) Recovery(ctx context.Context) (admin.Recovery, error) {
	_, view, err := c.planRecovery(ctx)
	return view, err
}

func (c clusterAPI) planRecovery(ctx context.Context) (membership.Recovery, admin.Recovery, error) {
	n := c.n
	view := admin.Recovery{ReadsStale: n.quorum.AllReads(), Left: []admin.Survivor{}, Lost: []admin.LostNode{}}
	own, err := n.surveyWhenSure(ctx)
	if err != nil {
		return membership.Recovery{}, view, &admin.Error{Code: admin.InUse, Message: err.Error()}
	}
	survivors := []membership.Survivor{own}
	s := n.members.State()
	for _, other := range n.members.Members() {
		if other == n.dir.node || !n.rpc.Up(other) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, sureWithin)
		raw, err := n.rpc.Call(ctx, other, methodSurvey, nil)
		cancel()
		var left membership.Survivor
		if err == nil {
			err = json.Unmarshal(raw, &left)
		}
		if err != nil {
			return membership.Recovery{}, view, &admin.Error{
				Code:    admin.InUse,
				Message: fmt.Sprintf("node %s is up, and does not take part: %v", other.Short(), err),
			}
		}
		survivors = append(survivors, left)
	}
	plan, err := membership.PlanRecovery(s, survivors)
	if err != nil {
		view.Problem = problemText(err)
	}
	for _, left := range survivors {
		kept := 0
		for _, k := range plan.Kept {
			if k.Node == left.Node {
				kept++
			}
		}
		view.Left = append(view.Left, admin.Survivor{
			Node: left.Node.String(), Name: s.Nodes[left.Node].Name, Zone: s.Nodes[left.Node].Zone,
			Groups: len(left.Replicas), Newest: kept, UpTo: left.UpTo,
		})
	}
	for _, info := range nodesByZone(s) {
		if slices.Contains(plan.Lost, info.ID) {
			view.Lost = append(view.Lost, admin.LostNode{Node: info.ID.String(), Name: info.Name, Zone: info.Zone})
		}
	}
	return plan, view, nil
}

// Recover implements admin.Cluster.
func (c clusterAPI) Recover(ctx context.Context, lost []string) (admin.Recovery, error) {
	plan, view, err := c.planRecovery(ctx)
	if err != nil {
		return view, err
	}
	if view.Problem != "" {
		return view, &admin.Error{Code: admin.Invalid, Message: view.Problem}
	}
	named := make([]string, 0, len(lost))
	for _, name := range lost {
		n, err := find(c.n.members.State(), name)
		if err != nil {
			return view, err
		}
		named = append(named, n.ID.String())
	}
	for _, n := range view.Lost {
		if !slices.Contains(named, n.Node) {
			return view, &admin.Error{Code: admin.InUse, Message: fmt.Sprintf(
				"node %s is away, too, and was not named: look again at \"grange recover\"", admin.Called(n.Name, n.Node))}
		}
	}
	if len(view.Lost) == 0 || len(view.Lost) != len(lost) {
		return view, &admin.Error{
			Code:    admin.InUse,
			Message: "other nodes are away than were named: look again at \"grange recover\"",
		}
	}
	var name [8]byte
	_, _ = rand.Read(name[:]) // never fails: crypto/rand.Read ends the program instead
	plan.ID = hex.EncodeToString(name[:])
	raw, err := json.Marshal(plan)
	if err != nil {
		return view, err
	}
	for _, step := range []struct {
		method  string
		request []byte
		own     func() error
	}{
		{methodPrepare, raw, func() error {
			return c.n.prepareRecovery(ctx, storedRecovery{
				Version: recoveryVersion,
				Plan:    plan,
			})
		}},
		{methodGo, []byte(plan.ID), func() error { return c.n.approveRecovery(ctx, plan.ID) }},
	} {
		for _, left := range view.Left[1:] {
			other, err := id.ParseNode(left.Node)
			if err != nil {
				return view, err
			}
			if _, err := c.n.rpc.Call(ctx, other, step.method, step.request); err != nil {
				return view, &admin.Error{Code: admin.InUse, Message: fmt.Sprintf("node %s does not take part: %v", other.Short(),
					err)}
			}
		}
		if err := step.own(); err != nil {
			return view, err
		}
	}
	return view, nil
}

// ReadStale implements admin.Cluster.
func (c clusterAPI) ReadStale(_ context.Context, on bool) error {
	c.n.quorum.SetAllReads(on)
	return nil
}
