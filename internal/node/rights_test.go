package node

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/admin"
	"grange/internal/cluster/block/remote"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/cluster/reach"
	"grange/internal/cluster/recovery"
	"grange/internal/lib/id"
	"grange/internal/node/datadir"
	"grange/internal/raft/raftgroup/grouppb"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
)

// impostor speaks with the cluster in the name of a member, and says what it likes.
type impostor struct {
	*tlsnet.Node
	to      id.Node
	address string
}

func (i *impostor) Lookup(n id.Node) tlsnet.Peer {
	if n != i.to {
		return tlsnet.Peer{}
	}
	return tlsnet.Peer{Standing: tlsnet.Member, Addresses: []string{i.address}}
}

func (i *impostor) Members() []id.Node { return []id.Node{i.to} }

type ignoring struct{}

func (ignoring) Receive(context.Context, id.Node, transport.Class, []byte) {}
func (ignoring) Unreachable(id.Node)                                       {}

// modified is a node's machine with a program of the attacker's own.
func (m *member) modified(t *testing.T, to *member) *impostor {
	t.Helper()
	nodes, err := to.api.Nodes(t.Context())
	must(t, err)
	i := new(impostor)
	for _, n := range nodes {
		if n.Self {
			i.address = n.Address
			i.to, err = id.ParseNode(n.ID)
			must(t, err)
		}
	}
	d, err := datadir.Open(m.settings.DataDir, nil)
	must(t, err)
	cluster, _ := d.Cluster()
	key, err := d.ReadKey()
	must(t, err)
	must(t, d.Close())
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	i.Node, err = tlsnet.New(tlsnet.Options{
		Key: key, Cluster: cluster, Listener: l, Address: l.Addr().String(), Peers: i,
		Errors: errorCodes(),
	})
	must(t, err)
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- i.Run(ctx, ignoring{}) }()
	t.Cleanup(func() { stop(); <-done })
	return i
}

// proposes wants a command to be in the log of the catalog.
func (i *impostor) proposes(t *testing.T, cmd *catalogpb.Command) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	raw, err := proto.Marshal(&grouppb.SessionRequest{
		Version: 1, Group: uint32(id.SystemGroup), Boot: 1,
		Nonce: uint64(time.Now().UnixNano()),
	})
	must(t, err)
	raw, err = i.Call(ctx, i.to, "group/session", raw)
	must(t, err)
	session := new(grouppb.SessionAnswer)
	must(t, proto.Unmarshal(raw, session))
	cmd.Version = 1
	command, err := proto.Marshal(cmd)
	must(t, err)
	raw, err = proto.Marshal(&grouppb.ProposeRequest{
		Version: 1, Group: uint32(id.SystemGroup), Session: session.GetSession(), Seq: 1, Low: 1, Command: command,
	})
	must(t, err)
	_, err = i.Call(ctx, i.to, "group/propose", raw)
	return err
}

// A gateway serves clients. That it was accepted gives it no say in who else is a member, or in what becomes of blocks,
// even when somebody has changed its program.
func TestAGatewayServesClientsAndChangesNothingOfTheCluster(t *testing.T) {
	dir := t.TempDir()
	a := startMember(t, dir, "a")
	l := settings(t, dir+"/b", "GRANGE_ZONE=b", "GRANGE_GATEWAY=true", a.invite(t))
	b := &member{running: start(t, l), settings: l}
	b.api = b.client(t, l)
	b.put(t, "/first/through-the-gateway", "x")
	storage := a.id(t)
	for what, err := range map[string]error{
		"invites":       second(b.api.Invite(t.Context(), admin.InviteOptions{})),
		"blocks a node": second(b.api.Block(t.Context(), storage)),
		"takes a place": second(b.api.Assign(t.Context(),
			admin.AssignOptions{Node: b.id(t), Capacity: new(int64(1 << 30))})),
		"stages other copies":  second(b.api.StageCopies(t.Context(), 2)),
		"finishes the upgrade": second(b.api.FinishUpgrade(t.Context(), admin.FinishUpgradeOptions{})),
	} {
		if err == nil || !strings.Contains(err.Error(), "gateway") {
			t.Errorf("%s: got %v", what, err)
		}
	}

	gateway := b.id(t)
	must(t, b.stop())
	i := b.modified(t, a)
	node, err := id.ParseNode(storage)
	must(t, err)
	own, err := id.ParseNode(gateway)
	must(t, err)
	for what, cmd := range map[string]*catalogpb.Command{
		"removes a node": {Change: &catalogpb.Command_RemoveNode{RemoveNode: &catalogpb.RemoveNode{Id: node[:]}}},
		"takes a place": {Change: &catalogpb.Command_UpdateNode{
			UpdateNode: &catalogpb.UpdateNode{Id: own[:], Capacity: new(int64(1 << 40))},
		}},
		"votes": {Change: &catalogpb.Command_PromoteMember{PromoteMember: &catalogpb.PromoteMember{Replica: 2}}},
		"expels a node": {Change: &catalogpb.Command_SetSetting{
			SetSetting: &catalogpb.SetSetting{Name: "expelled/" + storage, Value: []byte("{}")},
		}},
		"makes an administrator": {Change: &catalogpb.Command_SetSetting{
			SetSetting: &catalogpb.SetSetting{Name: catalog.PeopleSettings + "group/admins", Value: []byte("{}")},
		}},
		"makes several changes at once": {Change: &catalogpb.Command_Batch{Batch: &catalogpb.Batch{}}},
		"opens an account again": {Change: &catalogpb.Command_UpdateAccount{
			UpdateAccount: &catalogpb.UpdateAccount{Closed: new(false)},
		}},
	} {
		if err := i.proposes(t, cmd); err == nil || !strings.Contains(err.Error(), "gateway") {
			t.Errorf("a modified gateway %s: got %v", what, err)
		}
	}
	if err := i.proposes(t, &catalogpb.Command{Change: &catalogpb.Command_UpdateNode{
		UpdateNode: &catalogpb.UpdateNode{Id: own[:], Address: new("127.0.0.1:1")},
	}}); err != nil {
		t.Errorf("it tells where it is: %v", err)
	}
	for _, method := range []string{
		remote.MethodDelete, recovery.MethodPrepare, recovery.MethodGo, reach.MethodRelayedHeartbeat,
	} {
		if _, err := i.Call(t.Context(), i.to, method, nil); err == nil ||
			!strings.Contains(err.Error(), "only nodes that store") {
			t.Errorf("a modified gateway calls %s: got %v", method, err)
		}
	}
}

func second[T any](_ T, err error) error { return err }
