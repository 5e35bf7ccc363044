package adminserver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
)

// fakeCluster has nodes "aa…" with a place and "ab…" that has just joined, and keeps what is staged.
type fakeCluster struct {
	nodes    []admin.NodeInfo
	invited  admin.InviteOptions
	revision int
	catalog  *catalog.Client // of the store beside it
}

func newFakeCluster() *fakeCluster {
	return &fakeCluster{nodes: []admin.NodeInfo{
		{ID: strings.Repeat("aa", 16), Self: true, Role: layout.Role{Zone: "home", Capacity: 100}, Up: true, Voter: 17},
		{ID: strings.Repeat("ab", 16), Up: true, Proposal: &layout.Role{Zone: "north", Capacity: 100}},
	}}
}

func (f *fakeCluster) Nodes(context.Context) ([]admin.NodeInfo, error) { return f.nodes, nil }

func (f *fakeCluster) Waiting(context.Context) ([]admin.WaitingNode, error) {
	return []admin.WaitingNode{{ID: "ef", Name: "dora"}}, nil
}

func (f *fakeCluster) Accept(_ context.Context, node string) (admin.WaitingNode, error) {
	if node != "ef" {
		return admin.WaitingNode{}, &admin.Error{Code: admin.NotFound, Message: "nobody waits under that name"}
	}
	return admin.WaitingNode{ID: "ef", Name: "dora"}, nil
}

func (f *fakeCluster) Block(_ context.Context, node string) (admin.Blocked, error) {
	n, err := f.find(node)
	if err != nil {
		return admin.Blocked{}, err
	}
	n.Blocked = true
	return admin.Blocked{Node: n.ID, Untold: []string{"cd"}}, nil
}

func (f *fakeCluster) Invite(_ context.Context, o admin.InviteOptions) (admin.Invitation, error) {
	f.invited = o
	return admin.Invitation{Token: "token", Expires: time.Unix(1, 0).UTC()}, nil
}

func (f *fakeCluster) Connect(_ context.Context, address string) (admin.Connection, error) {
	return admin.Connection{Node: f.nodes[1].ID, Address: address, Up: true, Reached: 2, Nodes: 2}, nil
}

func (f *fakeCluster) Rename(_ context.Context, node, name string) (admin.NodeInfo, error) {
	n, err := f.find(node)
	if err != nil {
		return admin.NodeInfo{}, err
	}
	n.Name = name
	return *n, nil
}

func (f *fakeCluster) find(node string) (*admin.NodeInfo, error) {
	var found []int
	for i, n := range f.nodes {
		if strings.HasPrefix(n.ID, node) {
			found = append(found, i)
		}
	}
	switch len(found) {
	case 0:
		return nil, &admin.Error{Code: admin.NotFound, Message: "there is no node " + node}
	case 1:
		return &f.nodes[found[0]], nil
	}
	return nil, invalid("%s begins the ids of %d nodes: give more of it", node, len(found))
}

func (f *fakeCluster) Assign(_ context.Context, o admin.AssignOptions) (admin.NodeInfo, error) {
	n, err := f.find(o.Node)
	if err != nil {
		return admin.NodeInfo{}, err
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

func (f *fakeCluster) Layout(context.Context) (admin.LayoutView, error) {
	v := admin.LayoutView{
		Revision: fmt.Sprint(f.revision), Current: admin.Layout{Epoch: 1, Copies: 1, Nodes: []layout.NodeUse{}},
	}
	for _, n := range f.nodes {
		if n.Zone != "" {
			v.Current.Nodes = append(v.Current.Nodes, layout.NodeUse{Node: layout.Node{Role: n.Role}})
		}
		if n.Proposal != nil {
			if v.Staged == nil {
				v.Staged = &admin.StagedLayout{Problems: []string{}}
			}
			v.Staged.Proposals = append(v.Staged.Proposals, admin.Proposal{Node: n.ID, New: n.Zone == "", To: *n.Proposal})
		}
	}
	return v, nil
}

func (f *fakeCluster) Apply(ctx context.Context, o admin.ApplyOptions) (admin.LayoutView, error) {
	if o.Revision != "" && o.Revision != fmt.Sprint(f.revision) {
		return admin.LayoutView{}, &admin.Error{
			Code: admin.InUse, Message: "the layout changed meanwhile: look at it again",
		}
	}
	for i, n := range f.nodes {
		if n.Proposal != nil {
			f.nodes[i].Zone, f.nodes[i].Capacity, f.nodes[i].Witness, f.nodes[i].Proposal = n.Proposal.Zone,
				n.Proposal.Capacity,
				n.Proposal.Witness, nil
		}
	}
	f.revision++
	return f.Layout(ctx)
}

func (f *fakeCluster) StageCopies(ctx context.Context, copies int) (admin.LayoutView, error) {
	l, err := f.Layout(ctx)
	l.Staged = &admin.StagedLayout{Copies: copies}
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
		return &admin.Error{Code: admin.InUse, Message: "the node votes in 17 groups"}
	}
	id := n.ID
	f.nodes = slices.DeleteFunc(f.nodes, func(n admin.NodeInfo) bool { return n.ID == id })
	return nil
}

func (f *fakeCluster) Recovery(context.Context) (admin.Recovery, error) {
	return admin.Recovery{
		Left: []admin.Survivor{{Node: f.nodes[0].ID, Groups: 17, Newest: 17}},
		Lost: []admin.LostNode{{Node: f.nodes[1].ID}},
	}, nil
}

func (f *fakeCluster) Recover(ctx context.Context, lost []string) (admin.Recovery, error) {
	if len(lost) != 1 || lost[0] != f.nodes[1].ID {
		return admin.Recovery{}, &admin.Error{Code: admin.InUse, Message: "other nodes are away than were named"}
	}
	return f.Recovery(ctx)
}

func (f *fakeCluster) ReadStale(context.Context, bool) error { return nil }

func (f *fakeCluster) Links(context.Context) ([]admin.Link, error) {
	return []admin.Link{{Node: f.nodes[1].ID, Up: true, RTTSeconds: 0.05, Segments: 1000, Resent: 3}}, nil
}

func TestAClusterFromInvitationToForgetting(t *testing.T) {
	cluster := newFakeCluster()
	w := newWorld(t, func(o *Options) { o.Cluster = cluster })
	ctx := t.Context()
	if i, err := w.client.Invite(ctx, admin.InviteOptions{ValidFor: 90 * time.Minute}); err != nil ||
		i.Token != "token" ||
		cluster.invited.ValidFor != 90*time.Minute {
		t.Errorf("invite: got %+v, %v, asked for %v", i, err, cluster.invited.ValidFor)
	}
	shown, err := w.client.Layout(ctx)
	if err != nil || shown.Staged == nil || !shown.Staged.Proposals[0].New {
		t.Fatalf("layout: got %+v, %v", shown, err)
	}
	n, err := w.client.Assign(ctx, admin.AssignOptions{Node: "ab", Capacity: new(int64(7))})
	if want := (layout.Role{Zone: "north", Capacity: 7}); err != nil || *n.Proposal != want {
		t.Errorf("assign: got %+v, %v, want %+v", n.Proposal, err, want)
	}
	if _, err := w.client.Apply(ctx, admin.ApplyOptions{Revision: shown.Revision}); !errors.Is(err,
		&admin.Error{Code: admin.InUse}) {
		t.Errorf("apply of what was shown before the change: got %v, want %s", err, admin.InUse)
	}
	if after, err := w.client.Apply(ctx, admin.ApplyOptions{}); err != nil || after.Staged != nil ||
		len(after.Current.Nodes) != 2 {
		t.Errorf("apply: got %+v, %v", after, err)
	}
	if l, err := w.client.StageCopies(ctx, 2); err != nil || l.Staged.Copies != 2 {
		t.Errorf("stage two copies: got %+v, %v", l.Staged, err)
	}
	if _, err := w.client.StageCopies(ctx, 0); !errors.Is(err, &admin.Error{Code: admin.Invalid}) {
		t.Errorf("stage no copies: got %v, want %s", err, admin.Invalid)
	}
	if _, err := w.client.Assign(ctx, admin.AssignOptions{Node: "aa", Witness: new(true)}); err != nil {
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
	if err := w.client.Forget(ctx, "aa"); !errors.Is(err, &admin.Error{Code: admin.InUse}) {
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
		a    admin.AssignOptions
		code admin.Code
		want string
	}{
		"nothing": {"ab", admin.AssignOptions{}, admin.Invalid, "name what to change"},
		"zone of a path": {
			"ab",
			admin.AssignOptions{Zone: new("a/b")},
			admin.Invalid,
			`zone "a/b": use 1 to 64 letters`,
		},
		"zone without name": {"ab", admin.AssignOptions{Zone: new("")}, admin.Invalid, `zone "": use 1 to 64 letters`},
		"negative capacity": {"ab", admin.AssignOptions{Capacity: new(int64(-1))}, admin.Invalid, "capacity -1"},
		"beyond an exbibyte": {
			"ab",
			admin.AssignOptions{Capacity: new(int64(1<<60 + 1))},
			admin.Invalid,
			"give 0 to 1152921504606846976 bytes",
		},
		"witness with disks": {
			"ab",
			admin.AssignOptions{Capacity: new(int64(1)), Witness: new(true)},
			admin.Invalid,
			"a witness stores no blocks",
		},
		"unknown node": {"b", admin.AssignOptions{Zone: new("x")}, admin.NotFound, "there is no node b"},
		"two nodes":    {"a", admin.AssignOptions{Zone: new("x")}, admin.Invalid, "give more of it"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			_, err := w.client.Assign(t.Context(), admin.AssignOptions{
				Node: tc.node, Zone: tc.a.Zone, Capacity: tc.a.Capacity,
				Witness: tc.a.Witness,
			})
			if !errors.Is(err, &admin.Error{Code: tc.code}) || !strings.Contains(err.Error(), tc.want) ||
				strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want %s with %q in one line", err, tc.code, tc.want)
			}
		})
	}
	for _, d := range []time.Duration{time.Second, -time.Hour, 31 * 24 * time.Hour} {
		if _, err := w.client.Invite(t.Context(), admin.InviteOptions{ValidFor: d}); !errors.Is(err,
			&admin.Error{Code: admin.Invalid}) {
			t.Errorf("invitation for %v: got %v, want %s", d, err, admin.Invalid)
		}
	}
}

func TestStatusConcludesFromTheFacts(t *testing.T) {
	w := newWorld(t, func(o *Options) {
		o.Status = func(context.Context) admin.Status {
			return admin.Status{Problems: []string{}, Whole: &admin.ClusterStatus{Nodes: []admin.NodeInfo{{
				ID:   "aa",
				Role: layout.Role{Zone: "home"},
			}}}}
		}
	})
	s, err := w.client.Status(t.Context())
	if err != nil || s.Whole == nil || s.Whole.State != admin.Degraded {
		t.Fatalf("got %+v, %v, want a degraded cluster", s.Whole, err)
	}
	if diff := cmp.Diff([]admin.ZoneStatus{{Name: "home", Nodes: 1}}, s.Whole.Zones); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestHintsAreReadUnderTheirOldName(t *testing.T) {
	hints := []admin.PendingHints{{Node: "aa", Blocks: 3}}
	w := newWorld(t, func(o *Options) {
		o.Status = func(context.Context) admin.Status {
			return admin.Status{Problems: []string{}, Whole: &admin.ClusterStatus{Owed: hints}}
		}
	})
	s, err := w.client.Status(t.Context())
	if err != nil || s.Whole == nil || !slices.Equal(s.Whole.Hints, hints) {
		t.Errorf("got %+v, %v, want %+v", s.Whole, err, hints)
	}
}

func (f *fakeCluster) Upgrade(context.Context) (admin.Upgrade, error) {
	return admin.Upgrade{Format: 1, Newest: 1, Nodes: []admin.UpgradeNode{}}, nil
}

func (f *fakeCluster) FinishUpgrade(ctx context.Context, _ admin.FinishUpgradeOptions) (admin.Upgrade, error) {
	return f.Upgrade(ctx)
}
