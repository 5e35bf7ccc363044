package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/clock"
	"grange/internal/cluster/diskspace"
	"grange/internal/cluster/index"
	"grange/internal/cluster/layout"
	"grange/internal/cluster/membership"
	"grange/internal/cluster/recovery"
	"grange/internal/cluster/replica"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/textfile"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
	"grange/internal/node/telemetry"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/store"
)

// replicaHere is the number of the first replica of each group.
const replicaHere id.Replica = 1

// joinCluster asks the cluster of the invitation to let this node in, at its first start.
func (n *node) joinCluster(ctx context.Context) error {
	if n.c.Join == "" {
		return nil
	}
	own, member := n.dir.Cluster()
	text, err := n.readToken(member)
	if err != nil || text == "" {
		return err
	}
	token, err := membership.ParseToken(text)
	if err != nil {
		return fmt.Errorf("join: %w", err)
	}
	if member {
		if own == token.Cluster {
			return nil // joined at an earlier start; the unit file may keep the token
		}
		return &datadir.Error{
			Path: n.dir.Path, Reason: "belongs to another cluster than the invitation",
			Remedy: "start without --join, or name an empty directory with --data-dir",
		}
	}
	n.log.LogAttrs(ctx, slog.LevelInfo, "joining a cluster", slog.Any("through", token.Addresses),
		slog.String("node", n.dir.Node.String()),
		slog.String("address", n.endpoint.Address()))
	_, noPlace := n.placeForKeys()
	w, err := n.askToJoin(ctx, token, membership.Applicant{
		Name: n.proposedName(), Address: n.endpoint.Address(), Role: membership.ProposedRole(n.configuredRole()),
		Program: Version(),
		Format:  format.Current,
		Waits:   true, Settings: n.sharedSettings(), WantsKeys: n.ring == nil && noPlace == nil,
	})
	if err != nil && n.ring == nil && noPlace != nil && strings.Contains(err.Error(), "encryption_key_file") {
		return fmt.Errorf("%w. This one has none: %w", err, noPlace)
	}
	if err != nil {
		return err
	}
	restart, err := n.takeWelcome(ctx, w)
	if err != nil {
		return err
	}
	if err := n.dir.Joined(w); err != nil {
		return err
	}
	if restart {
		n.log.LogAttrs(ctx, slog.LevelInfo, "the node has joined, and starts again with what the cluster has sent")
		return ErrRestart
	}
	n.warnOfDifferences(ctx, w.Settings)
	return nil
}

// readToken is the text of the invitation, wherever the settings say that it is; empty for a member whose token is
// gone.
func (n *node) readToken(member bool) (string, error) {
	switch {
	case membership.IsToken(n.c.Join):
		return n.c.Join, nil
	case n.c.Join == "-" && member:
		return "", nil
	case n.c.Join == "-":
		if n.o.AskToken == nil {
			return "", errors.New("join: nobody can be asked for the token")
		}
		return n.o.AskToken()
	}
	raw, err := textfile.ReadSecret(n.c.Join)
	if errors.Is(err, fs.ErrNotExist) && member {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("join: this is neither a token of \"grange node invite\" nor a file that can be read: %w", err)
	}
	return strings.TrimSpace(string(raw)), nil
}

// configuredRole is the one that the settings propose for this node.
func (n *node) configuredRole() layout.Role {
	r := layout.Role{Zone: n.c.Zone, Witness: n.c.Witness}
	if !n.c.Witness && !n.c.Gateway { // the capacity of a witness is for copies in trust
		r.Capacity = int64(n.c.Capacity)
		if r.Capacity == 0 {
			r.Capacity = n.diskCapacity()
		}
	}
	return r
}

// startGroups runs the host of the groups, with the system group.
func (n *node) startGroups(ctx context.Context) error {
	n.members = membership.NewDirectory(n.dir.Node, func() catalog.View { return n.catalog.View() }, n.dir.Identity.Peers)
	n.shortages = diskspace.NewCluster(diskspace.ClusterOptions{
		Self: n.dir.Node, Local: n.room, Members: n.members, Network: n.rpc, BlocksFull: n.takesNoContent, Logger: n.log,
		Groups: func() *raftgroup.Host { return n.groups },
	})
	n.clocks = clock.New(clock.Options{
		Self: n.dir.Node, Members: n.members, Caller: n.rpc, Local: store.HeldBack(time.Now, time.Now),
	})
	n.groups = raftgroup.NewHost(raftgroup.Options{
		Clock: n.clocks.CommandTime, Admits: n.admits,
		Store: n.meta, Node: n.dir.Node, Transport: n.rpc, Router: n.members, Caller: n.rpc, StreamCaller: n.rpc,
		HasRoom: n.room.HasSpace, Shortage: n.shortages,
		Reads:  readModes[n.c.Reads],
		Logger: n.log, Events: n.groupEvents(), Core: core.Config{Copied: n.dir.Copied},
	})
	n.catalog = catalog.NewClient(replica.Guard(n.groups, n.quorum), n.meta, replica.Fence)
	if n.ring != nil {
		n.catalog.SetSecrets(n.ring)
	}
	n.rolledBack = recovery.NewRollbacks(recovery.RollbackOptions{
		Self: n.dir.Node, Catalog: n.catalog, Members: n.members, Caller: n.rpc, Logger: n.log,
		SystemReplica: n.dir.SystemReplica, Rejoined: n.dir.Joined,
	})
	n.recovery = recovery.NewCoordinator(recovery.Options{
		Self: n.dir.Node, Store: n.meta, Groups: n.groups, Catalog: n.catalog, Members: n.members, Network: n.rpc,
		Freshness: n.upToDate, Restart: n.restartSoon, Logger: n.log,
	})
	if err := n.openSystemGroup(); err != nil {
		return err
	}
	n.rpc.Methods.Handle(n.shortages.Handlers())
	var groupsEnded context.CancelFunc
	n.linked, groupsEnded = context.WithCancel(context.WithoutCancel(ctx))
	n.run("consensus groups", func(ctx context.Context) error {
		defer groupsEnded()
		return n.groups.Run(ctx)
	})
	n.run("how old this node's state is", func(ctx context.Context) error { return n.upToDate.Run(ctx, n.groups) })
	n.run("majority of the groups", n.watchQuorum)
	n.run("full disks", n.shortages.Run)
	known, ok := n.dir.Cluster()
	if !ok {
		return nil
	}
	switch stored, err := n.catalog.View().Cluster(); {
	case errors.Is(err, catalog.ErrNotFound): // it joined, and nothing has arrived yet
	case err != nil:
		return err
	case stored.ID != known:
		return n.dir.Join(stored.ID) // says that the metadata is that of another cluster
	}
	return n.startTransport(known)
}

// openSystemGroup opens the replica of the catalog that this node has, or begins one.
func (n *node) openSystemGroup() error {
	g := raftgroup.GroupConfig{
		ID: id.SystemGroup, StateMachine: catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)),
		Replica: n.dir.SystemReplica(),
	}
	if g.Replica == 0 {
		g.Members = []raftgroup.Member{{Replica: replicaHere, Node: n.dir.Node}}
	}
	return n.groups.AddGroup(g)
}

// enterCluster makes the cluster, or meets the one that this node is a member of, and opens its groups of which it has
// a replica.
func (n *node) enterCluster(ctx context.Context) (err error) {
	if _, ok := n.dir.Cluster(); ok {
		n.awaitIntroduction(ctx)
		err = n.awaitCatalog(ctx)
	} else {
		err = n.makeCluster(ctx)
	}
	if err != nil {
		return err
	}
	if err := n.members.Refresh(); err != nil {
		return err
	}
	if err := n.openStored(); err != nil {
		return err
	}
	n.run("recovery of the catalog", n.recovery.Finish)
	n.run("trust in the data directory", n.trustDirectory)
	n.members.Watch(n.openGroups)
	n.members.Watch(n.keepFormat)
	n.members.Watch(n.followNames)
	n.run("directory of the cluster", n.members.Run)
	driver := membership.NewDriver(membership.DriverOptions{
		Self: n.dir.Node, Groups: n.groups, Catalog: n.catalog, Directory: n.members, Logger: n.log,
		Led: func(ctx context.Context, who id.Node) (int, error) { return membership.AskLed(ctx, n.rpc, who) },
	})
	n.driver.Store(driver)
	n.run("membership of the groups", driver.Run)
	n.run("own entry in the catalog", n.describeSelf)
	n.run("addresses of the nodes", n.meet.Run)
	return nil
}

// makeCluster makes a cluster of this node alone, or meets the one that was made at a start that did not come to its
// end.
func (n *node) makeCluster(ctx context.Context) (err error) {
	first := catalog.Node{ID: n.dir.Node, Zone: n.c.Zone, Address: n.endpoint.Address(), Version: Version()}
	if n.cluster, err = n.catalog.Init(ctx, catalog.InitOptions{First: first}); err != nil {
		return err
	}
	if err := n.dir.Join(n.cluster.ID); err != nil {
		return err
	}
	return n.startTransport(n.cluster.ID)
}

// introductionMax is how long a start waits until this node may take part in the catalog's decisions. Then it goes on,
// so that an operator can ask it what is wrong.
const introductionMax = 8 * time.Second

// awaitIntroduction waits until the other voters have said that this node's replica of the catalog is not an old one,
// or until it was replaced.
func (n *node) awaitIntroduction(ctx context.Context) {
	if err := n.members.Refresh(); err != nil {
		n.log.LogAttrs(ctx, slog.LevelDebug, "the stored catalog cannot be read yet", slog.Any("error", err))
	}
	n.run("replicas whose disk went back in time", n.rolledBack.Run)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(introductionMax); time.Now().Before(end); {
		_, leaving := n.rolledBack.List()[id.SystemGroup]
		s, err := n.groups.Status(ctx, id.SystemGroup)
		switch {
		case leaving:
		case err == nil && len(s.Awaits) == 0:
			return
		case errors.Is(err, raftgroup.ErrUnknownGroup):
			if err := n.openSystemGroup(); err != nil && !errors.Is(err, raftgroup.ErrLeaving) {
				n.cannotOpen(id.SystemGroup, err)
				return
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

var errNoCatalog = errors.New("the node has joined, and waits for the other nodes to send the catalog")

// awaitCatalog waits until this node's replica of the catalog has the cluster's record: at once but for the first
// start.
func (n *node) awaitCatalog(ctx context.Context) (err error) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	told := time.Now()
	for {
		n.cluster, err = n.catalog.View().Cluster()
		if !errors.Is(err, catalog.ErrNotFound) {
			n.state.Start()
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		if time.Since(told) > troublePause {
			told = time.Now()
			n.state.Wait(errNoCatalog)
			n.log.LogAttrs(ctx, slog.LevelWarn, "waiting for the cluster to send its catalog",
				slog.String("cluster", n.dir.Identity.Cluster))
		}
	}
}

// openStored opens the replicas that are on this node's disk. The catalog may not name them any more: then they hear
// from their groups whether they can go.
func (n *node) openStored() error {
	stored, err := raftgroup.StoredGroups(n.meta)
	if err != nil {
		return fmt.Errorf("look for replicas: %w", err)
	}
	for _, g := range stored {
		if g == id.SystemGroup {
			continue
		}
		if err := n.groups.AddGroup(raftgroup.GroupConfig{
			ID:           g,
			StateMachine: n.indexMachine(g),
		}); err != nil {
			n.cannotOpen(g, err)
		}
	}
	return nil
}

func (n *node) cannotOpen(g id.Group, err error) {
	n.unopened.note(g, err)
	n.observer.Tell(telemetry.TroubleQuarantine, "group cannot be opened", slog.Uint64("group", uint64(g)),
		slog.String("error", err.Error()))
}

// openGroups opens the groups of which this node became a member. Where an old replica is still leaving, it is called
// again when that one is gone. Where s still has the number of one that is gone, a newer state follows.
func (n *node) openGroups(s *membership.State) {
	for _, g := range s.Groups {
		if n.groups.Has(g.ID) {
			n.unopened.note(g.ID, nil)
			continue
		}
		err := n.openGroup(g)
		if g.ID == id.SystemGroup && errors.Is(err, core.ErrRemoved) {
			// the others went on without this node, and may take it back
			n.rolledBack.Add(g.ID, max(n.dir.SystemReplica(), replicaHere))
		}
		if err != nil && !errors.Is(err, raftgroup.ErrLeaving) && !errors.Is(err, core.ErrRemoved) {
			n.cannotOpen(g.ID, err)
		}
	}
}

// unopened are the groups whose replicas on the disk could not be opened, and why.
type unopened struct {
	mu  sync.Mutex
	why map[id.Group]error
}

// note keeps why a replica could not be opened; nil: it could.
func (u *unopened) note(g id.Group, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if err == nil {
		delete(u.why, g)
		return
	}
	if u.why == nil {
		u.why = map[id.Group]error{}
	}
	u.why[g] = err
}

func (u *unopened) all() map[id.Group]error {
	u.mu.Lock()
	defer u.mu.Unlock()
	return maps.Clone(u.why)
}

func (n *node) openGroup(g catalog.Group) error {
	if g.ID == id.SystemGroup { // its old replica was rolled back, and is gone
		err := n.openSystemGroup()
		if err == nil {
			n.rolledBack.Remove(g.ID)
		}
		return err
	}
	i := slices.IndexFunc(g.Members, func(m catalog.Member) bool { return m.Node == n.dir.Node })
	if i < 0 {
		return nil
	}
	own := g.Members[i].Replica
	c := raftgroup.GroupConfig{ID: g.ID, StateMachine: n.indexMachine(g.ID), Replica: own}
	if own == replicaHere && len(g.Members) == 1 {
		c.Members = []raftgroup.Member{{Replica: own, Node: n.dir.Node}} // nobody else can tell this replica who is a member
	}
	return n.groups.AddGroup(c)
}

// diskCapacity is how much the block directories can hold.
func (n *node) diskCapacity() (total int64) {
	dirs := n.c.BlockDirs
	if len(dirs) == 0 {
		dirs = []config.BlockDir{{Path: n.dir.Path}}
	}
	for _, d := range dirs {
		total += cmp.Or(int64(d.Capacity), diskspace.FileSystemSize(d.Path))
	}
	return total
}

// describeSelf corrects what the catalog knows of this node, as soon as the cluster can decide, and whenever the node
// has moved.
func (n *node) describeSelf(ctx context.Context) error {
	for {
		err := n.updateSelf(ctx)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the node stops
		}
		if err == nil {
			select {
			case <-ctx.Done():
				return nil
			case <-n.endpoint.Changed():
				continue
			}
		}
		n.log.LogAttrs(ctx, slog.LevelWarn, "the cluster cannot be told of this node's address and version yet",
			slog.Any("error", err))
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(troublePause):
		}
	}
}

func (n *node) updateSelf(ctx context.Context) error {
	v, err := n.catalog.Read(ctx)
	if err != nil {
		return err
	}
	known, err := v.Node(n.dir.Node)
	if err != nil {
		return err
	}
	address := new(n.endpoint.Address())
	if known.Address != *address || known.Version != Version() || known.Format != format.Current {
		err := n.catalog.UpdateNode(ctx, n.dir.Node, catalog.NodeUpdate{
			Address: address, Version: new(Version()), Format: new(format.Current),
		})
		if err != nil {
			return err
		}
	}
	if err := n.tellNewBuckets(ctx); err != nil {
		return err
	}
	if known.Name != "" {
		return nil
	}
	_, err = n.catalog.NameNodeFirst(ctx, n.dir.Node, n.proposedName())
	if errors.Is(err, format.ErrNotYet) {
		return nil // followNames says when
	}
	return err
}

// takeRole gives the first node of a cluster its role; others wait for an administrator to apply the layout.
func (n *node) takeRole(ctx context.Context) error {
	if n.dir.Identity.Replica > 0 {
		return nil
	}
	if err := n.members.Refresh(); err != nil {
		return err
	}
	return membership.FirstLayout(ctx, n.catalog, n.members.State(), n.dir.Node, n.configuredRole())
}

// indexMachine is the state machine of an index group, which tells what changes to those who wait for it.
func (n *node) indexMachine(g id.Group) *index.Machine {
	return index.NewMachine(raftgroup.StateSpace(g)).Telling(func(at, topic uint64) { n.changes.Changed(g, at, topic) })
}
