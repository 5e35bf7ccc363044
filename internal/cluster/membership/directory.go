package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/lib/cadence"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
)

// refreshEvery is how soon a change of the catalog shows in a directory that was not told of it.
const refreshEvery = 500 * time.Millisecond

// Links tells how the lines to other nodes are.
type Links interface {
	// RTT is the measured round trip to a node; 0 when it is not known.
	RTT(n id.Node) time.Duration
	// Up tells whether the node can be reached from here.
	Up(n id.Node) bool
}

// Peer is a node and where it was reached last.
type Peer struct {
	Node    id.Node `json:"node"`
	Address string  `json:"address"` // host:port
}

// Directory is what the catalog says of nodes, groups and layouts, in memory. It follows this node's replica of the
// system group, which may lag behind; nothing that must be decided is decided by it. All methods may be called
// concurrently.
type Directory struct {
	self  id.Node
	view  func() catalog.View
	first []Peer // who is known before the catalog is

	state atomic.Pointer[State]
	again atomic.Bool // the watchers are to be called although the catalog is the same
	links atomic.Pointer[Links]

	mu struct {
		sync.Mutex
		watchers []func(*State)
	}
	wake chan struct{}
}

// State is one state of the catalog. It does not change.
type State struct {
	Revision uint64
	Cluster  catalog.Cluster
	Nodes    map[id.Node]catalog.Node
	Groups   map[id.Group]catalog.Group
	Waiting  []Waiting // to be accepted, by id
	expelled map[id.Node]bool
	layout   catalog.Layout
	holders  [][]block.Holder // of each partition
	storing  []id.Node        // the nodes that may have blocks, by id
}

// NewDirectory is a directory that knows of the given peers until the catalog says more.
func NewDirectory(self id.Node, view func() catalog.View, first []Peer) *Directory {
	d := &Directory{self: self, view: view, first: first, wake: make(chan struct{}, 1)}
	d.state.Store(&State{})
	return d
}

// SetLinks tells the directory how near the other nodes are.
func (d *Directory) SetLinks(l Links) { d.links.Store(&l) }

// Up tells whether a node can be reached from here.
func (d *Directory) Up(n id.Node) bool {
	links := d.links.Load()
	return links != nil && (*links).Up(n)
}

// Watch calls f with each new state, the present one first, from the goroutine that refreshes.
func (d *Directory) Watch(f func(*State)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.watchers = append(d.mu.watchers, f)
	f(d.state.Load())
}

// State is the present state.
func (d *Directory) State() *State { return d.state.Load() }

// Wake says that the catalog may have changed.
func (d *Directory) Wake() {
	select {
	case d.wake <- struct{}{}:
	default: // it is going to look anyway
	}
}

// Again has the watchers called again, with the present state: what they did about it may have another outcome now.
func (d *Directory) Again() {
	d.again.Store(true)
	d.Wake()
}

// Run follows the catalog until ctx ends.
func (d *Directory) Run(ctx context.Context) error {
	tick := cadence.NewTicker(refreshEvery)
	defer tick.Stop()
	for {
		if err := d.Refresh(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-d.wake:
		case <-tick.C:
		}
	}
}

// Refresh looks at the catalog now.
func (d *Directory) Refresh() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	v := d.view()
	revision, err := v.Revision()
	if err != nil {
		return fmt.Errorf("read the catalog's revision: %w", err)
	}
	if revision == d.state.Load().Revision && !d.again.Swap(false) {
		return nil
	}
	s, err := readState(v, revision)
	if errors.Is(err, catalog.ErrNotFound) { // the cluster is not made yet, or has not arrived here
		if !d.again.Swap(false) {
			return nil
		}
		s, err = d.state.Load(), nil
	}
	if err != nil {
		return fmt.Errorf("read the catalog: %w", err)
	}
	d.state.Store(s)
	for _, f := range d.mu.watchers {
		f(s)
	}
	return nil
}

func readState(v catalog.View, revision uint64) (*State, error) {
	cluster, err := v.Cluster()
	if err != nil {
		return nil, err
	}
	nodes, err := v.Nodes()
	if err != nil {
		return nil, err
	}
	groups, err := v.Groups()
	if err != nil {
		return nil, err
	}
	l, err := v.Layout()
	if err != nil {
		return nil, err
	}
	s := newState(revision, cluster, nodes, groups, l)
	if s.expelled, err = expelled(v); err != nil {
		return nil, err
	}
	s.Waiting, err = waiting(v)
	return s, err
}

func newState(
	revision uint64, cluster catalog.Cluster, nodes []catalog.Node, groups []catalog.Group, l catalog.Layout,
) *State {
	s := &State{
		Revision: revision, Cluster: cluster, Nodes: make(map[id.Node]catalog.Node, len(nodes)),
		Groups: make(map[id.Group]catalog.Group, len(groups)), layout: l,
	}
	for _, n := range nodes {
		s.Nodes[n.ID] = n
	}
	for _, g := range groups {
		s.Groups[g.ID] = g
	}
	storing := map[id.Node]bool{}
	for _, placed := range l.Partitions {
		var holders []block.Holder
		for _, n := range placed {
			storing[n] = true
			holders = append(holders, block.Holder{Node: n, Zone: s.Nodes[n].Zone})
		}
		s.holders = append(s.holders, holders)
	}
	for _, f := range l.Former {
		storing[f.Node] = true
	}
	for _, n := range nodes {
		if n.Capacity > 0 || n.Witness && cluster.Format >= format.Two { // witnesses keep copies in trust
			storing[n.ID] = true
		}
	}
	for n := range storing {
		s.storing = append(s.storing, n)
	}
	slices.SortFunc(s.storing, compareNodes)
	return s
}

func compareNodes(a, b id.Node) int { return slices.Compare(a[:], b[:]) }

// Layout is the current layout; the zero Layout when there is none.
func (s *State) Layout() catalog.Layout { return s.layout }

// Expelled tells whether a node was shut out for ever. It may still be among the Nodes, until others have its tasks.
func (s *State) Expelled(n id.Node) bool { return s.expelled[n] }

// Decides tells whether a node is trusted with the cluster itself: it votes, or has a role in which it may, or was
// accepted for one. Others, which are gateways, serve clients and no more. While older programs are in the cluster all
// decide.
func (s *State) Decides(n id.Node) bool {
	if len(s.Nodes) == 0 || s.Cluster.Format < format.Two {
		return true
	}
	if s.Expelled(n) {
		return false
	}
	known := s.Nodes[n]
	if p := known.Proposed; p != nil && canVote(catalog.Node{Capacity: p.Capacity, Witness: p.Witness}) {
		return true
	}
	for _, g := range s.Groups {
		if slices.ContainsFunc(g.Members, func(m catalog.Member) bool { return m.Node == n && !m.Learner }) {
			return true
		}
	}
	return canVote(known)
}

// Epoch is that of the layout.
func (s *State) Epoch() uint64 { return s.layout.Epoch }

// Holders are the nodes that are to hold the block: see block.Placement.
func (s *State) Holders(a block.Address) []block.Holder {
	placed := s.placed(a.Hash)
	return placed[:min(s.layout.CopiesOf(a.Bucket), len(placed))]
}

// placed are the nodes of the partition, which hold the blocks of those buckets that have most copies.
func (s *State) placed(h id.Hash) []block.Holder {
	if len(s.holders) == 0 {
		return nil
	}
	return s.holders[layout.Partition(h, len(s.holders))]
}

// Holders are the nodes that are to hold the block: see block.Placement.
func (d *Directory) Holders(a block.Address) []block.Holder { return d.state.Load().Holders(a) }

// Others are the nodes that may have a copy of the block besides: see block.Placement.
func (d *Directory) Others(a block.Address) []id.Node {
	s := d.state.Load()
	var others []id.Node
	holders := s.Holders(a)
	add := func(n id.Node) {
		if _, known := s.Nodes[n]; known && !slices.Contains(others, n) && !holds(holders, n) {
			others = append(others, n)
		}
	}
	for _, n := range s.placed(a.Hash) { // the bucket may have had more copies
		add(n.Node)
	}
	for _, f := range s.layout.Former {
		if f.Partitions.Has(layout.Partition(a.Hash, len(s.layout.Partitions))) {
			add(f.Node)
		}
	}
	for _, n := range s.storing {
		add(n)
	}
	return others
}

// Trustees are the nodes in zones where nobody holds the block, one in each: first homes, then witnesses, the nearest
// of them first. See replicated.Options.
func (d *Directory) Trustees(a block.Address) (trustees []block.Trustee) {
	s := d.state.Load()
	if s.Cluster.Format < format.Two {
		return nil // older programs do not look for blocks at a witness
	}
	zones := map[string]bool{}
	for _, x := range s.Holders(a) {
		zones[x.Zone] = true
	}
	var homes, witnesses []id.Node
	for _, n := range s.storing {
		switch m := s.Nodes[n]; {
		case zones[m.Zone]:
		case m.Witness:
			witnesses = append(witnesses, n)
		case m.Capacity > 0:
			homes = append(homes, n)
		}
	}
	d.sortNear(homes)
	d.sortNear(witnesses)
	for _, n := range slices.Concat(homes, witnesses) {
		if m := s.Nodes[n]; !zones[m.Zone] {
			zones[m.Zone] = true
			trustees = append(trustees, block.Trustee{Holder: block.Holder{Node: n, Zone: m.Zone}, Witness: m.Witness})
		}
	}
	return trustees
}

func holds(holders []block.Holder, n id.Node) bool {
	return slices.ContainsFunc(holders, func(x block.Holder) bool { return x.Node == n })
}

// Replicas are the nodes that have a replica of the group, nearest first: see raftgroup.Router.
func (d *Directory) Replicas(g id.Group) []id.Node {
	var nodes []id.Node
	for _, m := range d.state.Load().Groups[g].Members {
		nodes = append(nodes, m.Node)
	}
	d.sortNear(nodes)
	return nodes
}

// InZone lists the other nodes of a zone that can be reached, nearest first.
func (d *Directory) InZone(zone string) (nodes []id.Node) {
	for _, n := range d.state.Load().Nodes {
		if n.Zone == zone && n.ID != d.self && d.Up(n.ID) {
			nodes = append(nodes, n.ID)
		}
	}
	d.sortNear(nodes)
	return nodes
}

// sortNear sorts nodes: this one, then those that are up by their round trip, then the others.
func (d *Directory) sortNear(nodes []id.Node) {
	var links Links
	if p := d.links.Load(); p != nil {
		links = *p
	}
	rank := func(n id.Node) (int, time.Duration) {
		switch {
		case n == d.self:
			return 0, 0
		case links == nil:
			return 1, 0
		case links.Up(n):
			return 1, links.RTT(n)
		default:
			return 2, 0
		}
	}
	slices.SortStableFunc(nodes, func(a, b id.Node) int {
		classA, rttA := rank(a)
		classB, rttB := rank(b)
		return cmp.Or(cmp.Compare(classA, classB), cmp.Compare(rttA, rttB))
	})
}

// Members lists all nodes of the cluster, this one included, by id.
func (d *Directory) Members() []id.Node {
	s := d.state.Load()
	var members []id.Node
	if len(s.Nodes) == 0 {
		for _, p := range d.first {
			members = append(members, p.Node)
		}
		return members
	}
	for n := range s.Nodes {
		members = append(members, n)
	}
	slices.SortFunc(members, compareNodes)
	return members
}

// Has tells whether a node is a member.
func (d *Directory) Has(n id.Node) bool {
	_, ok := d.Address(n)
	return ok
}

// closeMax is how many nodes a cluster may have in which voters stay in touch with those who only follow.
const closeMax = 32

// Close tells whether this node or the other one may come to send its log to the other: one votes in a group that both
// have a replica of. In a large cluster, where all nodes follow the system group, both must vote.
func (d *Directory) Close(n id.Node) bool {
	s := d.state.Load()
	for _, g := range s.Groups {
		replicas, voters := 0, 0
		for _, m := range g.Members {
			if m.Node != n && m.Node != d.self {
				continue
			}
			replicas++
			if !m.Learner {
				voters++
			}
		}
		if replicas > 1 && (voters > 1 || voters > 0 && len(s.Nodes) <= closeMax) {
			return true
		}
	}
	return false
}

// Address is where a member was reached last; ok tells whether the node is a member.
func (d *Directory) Address(n id.Node) (address string, ok bool) {
	s := d.state.Load()
	if len(s.Nodes) == 0 {
		i := slices.IndexFunc(d.first, func(p Peer) bool { return p.Node == n })
		if i < 0 {
			return "", false
		}
		return d.first[i].Address, true
	}
	m, ok := s.Nodes[n]
	return m.Address, ok
}

// Peers are the members and their addresses, to begin with at the next start.
func (d *Directory) Peers() []Peer {
	var peers []Peer
	for _, n := range d.Members() {
		if a, _ := d.Address(n); a != "" {
			peers = append(peers, Peer{n, a})
		}
	}
	return peers
}

var (
	_ block.Placement  = (*Directory)(nil)
	_ raftgroup.Router = (*Directory)(nil)
)
