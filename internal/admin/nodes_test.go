package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
)

// fakeCluster has nodes "aa…" with a place and "ab…" that has just joined, and keeps what is staged.
type fakeCluster struct {
	nodes    []NodeInfo
	invited  InviteOptions
	revision int
	catalog  *catalog.Client // of the store beside it
}

func newFakeCluster() *fakeCluster {
	return &fakeCluster{nodes: []NodeInfo{
		{ID: strings.Repeat("aa", 16), Self: true, Role: layout.Role{Zone: "home", Capacity: 100}, Up: true, Voter: 17},
		{ID: strings.Repeat("ab", 16), Up: true, Proposal: &layout.Role{Zone: "north", Capacity: 100}},
	}}
}

func (f *fakeCluster) Nodes(context.Context) ([]NodeInfo, error) { return f.nodes, nil }

func (f *fakeCluster) Waiting(context.Context) ([]WaitingNode, error) {
	return []WaitingNode{{ID: "ef", Name: "dora"}}, nil
}

func (f *fakeCluster) Accept(_ context.Context, node string) (WaitingNode, error) {
	if node != "ef" {
		return WaitingNode{}, &Error{Code: NotFound, Message: "nobody waits under that name"}
	}
	return WaitingNode{ID: "ef", Name: "dora"}, nil
}

func (f *fakeCluster) Block(_ context.Context, node string) (Blocked, error) {
	n, err := f.find(node)
	if err != nil {
		return Blocked{}, err
	}
	n.Blocked = true
	return Blocked{Node: n.ID, Untold: []string{"cd"}}, nil
}

func (f *fakeCluster) Invite(_ context.Context, o InviteOptions) (Invitation, error) {
	f.invited = o
	return Invitation{Token: "token", Expires: time.Unix(1, 0).UTC()}, nil
}

func (f *fakeCluster) Connect(_ context.Context, address string) (Connection, error) {
	return Connection{Node: f.nodes[1].ID, Address: address, Up: true, Reached: 2, Nodes: 2}, nil
}

func (f *fakeCluster) Rename(_ context.Context, node, name string) (NodeInfo, error) {
	n, err := f.find(node)
	if err != nil {
		return NodeInfo{}, err
	}
	n.Name = name
	return *n, nil
}

func (f *fakeCluster) find(node string) (*NodeInfo, error) {
	var found []int
	for i, n := range f.nodes {
		if strings.HasPrefix(n.ID, node) {
			found = append(found, i)
		}
	}
	switch len(found) {
	case 0:
		return nil, &Error{Code: NotFound, Message: "there is no node " + node}
	case 1:
		return &f.nodes[found[0]], nil
	}
	return nil, invalid("%s begins the ids of %d nodes: give more of it", node, len(found))
}

func (f *fakeCluster) Assign(_ context.Context, o AssignOptions) (NodeInfo, error) {
	n, err := f.find(o.Node)
	if err != nil {
		return NodeInfo{}, err
	}
	role := n.Role
	if n.Proposal != nil {
		role = *n.Proposal
	}
	if o.Zone != nil {
		role.Zone = *o.Zone
	}
	if o.Capacity != nil {
		role.Capacity = *o.Capacity
	}
	if o.Witness != nil {
		role.Witness = *o.Witness
	}
	f.revision++
	n.Proposal = &role
	return *n, nil
}

func (f *fakeCluster) Layout(context.Context) (LayoutView, error) {
	v := LayoutView{Revision: fmt.Sprint(f.revision), Current: Layout{Epoch: 1, Copies: 1, Nodes: []layout.NodeUse{}}}
	for _, n := range f.nodes {
		if n.Zone != "" {
			v.Current.Nodes = append(v.Current.Nodes, layout.NodeUse{Node: layout.Node{Role: n.Role}})
		}
		if n.Proposal != nil {
			if v.Staged == nil {
				v.Staged = &StagedLayout{Problems: []string{}}
			}
			v.Staged.Proposals = append(v.Staged.Proposals, Proposal{Node: n.ID, New: n.Zone == "", To: *n.Proposal})
		}
	}
	return v, nil
}

func (f *fakeCluster) Apply(ctx context.Context, o ApplyOptions) (LayoutView, error) {
	if o.Revision != "" && o.Revision != fmt.Sprint(f.revision) {
		return LayoutView{}, &Error{Code: InUse, Message: "the layout changed meanwhile: look at it again"}
	}
	for i, n := range f.nodes {
		if n.Proposal != nil {
			f.nodes[i].Zone, f.nodes[i].Capacity, f.nodes[i].Witness, f.nodes[i].Proposal = n.Proposal.Zone, n.Proposal.Capacity,
				n.Proposal.Witness, nil
		}
	}
	f.revision++
	return f.Layout(ctx)
}

func (f *fakeCluster) StageCopies(ctx context.Context, copies int) (LayoutView, error) {
	l, err := f.Layout(ctx)
	l.Staged = &StagedLayout{Copies: copies}
	return l, err
}

func (f *fakeCluster) ChooseCopies(ctx context.Context, b id.Bucket, copies int) error {
	return membership.ChooseCopies(ctx, f.catalog, b, copies)
}

func (f *fakeCluster) Revert(context.Context) error {
	for i := range f.nodes {
		f.nodes[i].Proposal = nil
	}
	return nil
}

func (f *fakeCluster) Forget(_ context.Context, node string) error {
	n, err := f.find(node)
	if err != nil {
		return err
	}
	if n.Voter > 0 {
		return &Error{Code: InUse, Message: "the node votes in 17 groups"}
	}
	id := n.ID
	f.nodes = slices.DeleteFunc(f.nodes, func(n NodeInfo) bool { return n.ID == id })
	return nil
}

func (f *fakeCluster) Recovery(context.Context) (Recovery, error) {
	return Recovery{
		Left: []Survivor{{Node: f.nodes[0].ID, Groups: 17, Newest: 17}},
		Lost: []LostNode{{Node: f.nodes[1].ID}},
	}, nil
}

func (f *fakeCluster) Recover(ctx context.Context, lost []string) (Recovery, error) {
	if len(lost) != 1 || lost[0] != f.nodes[1].ID {
		return Recovery{}, &Error{Code: InUse, Message: "other nodes are away than were named"}
	}
	return f.Recovery(ctx)
}

func (f *fakeCluster) ReadStale(context.Context, bool) error { return nil }

func (f *fakeCluster) Links(context.Context) ([]Link, error) {
	return []Link{{Node: f.nodes[1].ID, Up: true, RTTSeconds: 0.05, Segments: 1000, Resent: 3}}, nil
}

func TestAClusterFromInvitationToForgetting(t *testing.T) {
	cluster := newFakeCluster()
	w := newWorld(t, func(o *Options) { o.Cluster = cluster })
	ctx := t.Context()
	if i, err := w.client.Invite(ctx, InviteOptions{ValidFor: 90 * time.Minute}); err != nil || i.Token != "token" ||
		cluster.invited.ValidFor != 90*time.Minute {
		t.Errorf("invite: got %+v, %v, asked for %v", i, err, cluster.invited.ValidFor)
	}
	shown, err := w.client.Layout(ctx)
	if err != nil || shown.Staged == nil || !shown.Staged.Proposals[0].New {
		t.Fatalf("layout: got %+v, %v", shown, err)
	}
	n, err := w.client.Assign(ctx, AssignOptions{Node: "ab", Capacity: new(int64(7))})
	if want := (layout.Role{Zone: "north", Capacity: 7}); err != nil || *n.Proposal != want {
		t.Errorf("assign: got %+v, %v, want %+v", n.Proposal, err, want)
	}
	if _, err := w.client.Apply(ctx, ApplyOptions{Revision: shown.Revision}); !errors.Is(err, &Error{Code: InUse}) {
		t.Errorf("apply of what was shown before the change: got %v, want %s", err, InUse)
	}
	if after, err := w.client.Apply(ctx, ApplyOptions{}); err != nil || after.Staged != nil ||
		len(after.Current.Nodes) != 2 {
		t.Errorf("apply: got %+v, %v", after, err)
	}
	if l, err := w.client.StageCopies(ctx, 2); err != nil || l.Staged.Copies != 2 {
		t.Errorf("stage two copies: got %+v, %v", l.Staged, err)
	}
	if _, err := w.client.StageCopies(ctx, 0); !errors.Is(err, &Error{Code: Invalid}) {
		t.Errorf("stage no copies: got %v, want %s", err, Invalid)
	}
	if _, err := w.client.Assign(ctx, AssignOptions{Node: "aa", Witness: new(true)}); err != nil {
		t.Error(err)
	}
	if err := w.client.Revert(ctx); err != nil {
		t.Error(err)
	}
	if nodes, err := w.client.Nodes(ctx); err != nil || len(nodes) != 2 || nodes[0].Proposal != nil ||
		nodes[1].Capacity != 7 {
		t.Errorf("nodes: got %+v, %v", nodes, err)
	}
	if links, err := w.client.Links(ctx); err != nil || len(links) != 1 || links[0].Resent != 3 {
		t.Errorf("links: got %+v, %v", links, err)
	}
	if err := w.client.Forget(ctx, "aa"); !errors.Is(err, &Error{Code: InUse}) {
		t.Errorf("forget a voter: got %v", err)
	}
	if err := w.client.Forget(ctx, "ab"); err != nil {
		t.Error(err)
	}
	if nodes, err := w.client.Nodes(ctx); err != nil || len(nodes) != 1 {
		t.Errorf("after forget: got %+v, %v", nodes, err)
	}
}

func TestWhatCannotBeAPlaceIsRefusedInOneLine(t *testing.T) {
	w := newWorld(t)
	cases := map[string]struct {
		node string
		a    AssignOptions
		code Code
		want string
	}{
		"nothing":           {"ab", AssignOptions{}, Invalid, "name what to change"},
		"zone of a path":    {"ab", AssignOptions{Zone: new("a/b")}, Invalid, `zone "a/b": use 1 to 64 letters`},
		"zone without name": {"ab", AssignOptions{Zone: new("")}, Invalid, `zone "": use 1 to 64 letters`},
		"negative capacity": {"ab", AssignOptions{Capacity: new(int64(-1))}, Invalid, "capacity -1"},
		"beyond an exbibyte": {
			"ab",
			AssignOptions{Capacity: new(int64(1<<60 + 1))},
			Invalid,
			"give 0 to 1152921504606846976 bytes",
		},
		"witness with disks": {
			"ab",
			AssignOptions{Capacity: new(int64(1)), Witness: new(true)},
			Invalid,
			"a witness stores no blocks",
		},
		"unknown node": {"b", AssignOptions{Zone: new("x")}, NotFound, "there is no node b"},
		"two nodes":    {"a", AssignOptions{Zone: new("x")}, Invalid, "give more of it"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, err := w.client.Assign(t.Context(), AssignOptions{
				Node: tc.node, Zone: tc.a.Zone, Capacity: tc.a.Capacity,
				Witness: tc.a.Witness,
			})
			if !errors.Is(err, &Error{Code: tc.code}) || !strings.Contains(err.Error(), tc.want) ||
				strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want %s with %q in one line", err, tc.code, tc.want)
			}
		})
	}
	for _, d := range []time.Duration{time.Second, -time.Hour, 31 * 24 * time.Hour} {
		if _, err := w.client.Invite(t.Context(), InviteOptions{ValidFor: d}); !errors.Is(err, &Error{Code: Invalid}) {
			t.Errorf("invitation for %v: got %v, want %s", d, err, Invalid)
		}
	}
}

func TestStatusConcludesFromTheFacts(t *testing.T) {
	w := newWorld(t, func(o *Options) {
		o.Status = func(context.Context) Status {
			return Status{Problems: []string{}, Whole: &ClusterStatus{Nodes: []NodeInfo{{
				ID:   "aa",
				Role: layout.Role{Zone: "home"},
			}}}}
		}
	})
	s, err := w.client.Status(t.Context())
	if err != nil || s.Whole == nil || s.Whole.State != Degraded {
		t.Fatalf("got %+v, %v, want a degraded cluster", s.Whole, err)
	}
	if diff := cmp.Diff([]ZoneStatus{{Name: "home", Nodes: 1}}, s.Whole.Zones); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestHintsAreReadUnderTheirOldName(t *testing.T) {
	hints := []PendingHints{{Node: "aa", Blocks: 3}}
	w := newWorld(t, func(o *Options) {
		o.Status = func(context.Context) Status {
			return Status{Problems: []string{}, Whole: &ClusterStatus{Owed: hints}}
		}
	})
	s, err := w.client.Status(t.Context())
	if err != nil || s.Whole == nil || !slices.Equal(s.Whole.Hints, hints) {
		t.Errorf("got %+v, %v, want %+v", s.Whole, err, hints)
	}
}

func (f *fakeCluster) Upgrade(context.Context) (Upgrade, error) {
	return Upgrade{Format: 1, Newest: 1, Nodes: []UpgradeNode{}}, nil
}

func (f *fakeCluster) FinishUpgrade(ctx context.Context, _ FinishUpgradeOptions) (Upgrade, error) {
	return f.Upgrade(ctx)
}
