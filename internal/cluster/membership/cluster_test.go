package membership

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

func TestATokenComesBackAsItWas(t *testing.T) {
	want := Token{
		Cluster: [16]byte{1, 2}, Server: id.Node{3}, Addresses: []string{"192.0.2.1:3901", "[2001:db8::1]:3901"},
		Secret: newSecret(), Expires: time.Unix(1_800_000_000, 0).UTC(),
	}
	got, err := ParseToken(" " + want.String() + "\n")
	if err != nil || got.Cluster != want.Cluster || got.Server != want.Server || got.Secret != want.Secret ||
		!got.Expires.Equal(want.Expires) || !slices.Equal(got.Addresses, want.Addresses) {
		t.Errorf("got %+v, %v", got, err)
	}
	text := want.String()
	for i := range text {
		if _, err := ParseToken(text[:i]); !errors.Is(err, ErrBadToken) {
			t.Fatalf("the first %d characters: got %v", i, err)
		}
		if broken := text[:i] + "_" + text[i+1:]; broken != text {
			if _, err := ParseToken(broken); !errors.Is(err, ErrBadToken) {
				t.Fatalf("character %d changed: got %v", i, err)
			}
		}
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add(Token{Addresses: []string{"127.0.0.1:3901"}}.String())
	f.Add(tokenPrefix)
	f.Fuzz(func(t *testing.T, text string) {
		token, err := ParseToken(text)
		if err != nil && !errors.Is(err, ErrBadToken) {
			t.Errorf("got %v", err)
		}
		if err == nil && len(token.Addresses) == 0 {
			t.Error("a token that leads nowhere was taken")
		}
	})
}

func proposing(n catalog.Node, zone string, capacity int64) catalog.Node {
	n.Proposed = &layout.Role{Zone: zone, Capacity: capacity}
	return n
}

func onlyOn(n int, partitions int) catalog.Layout {
	l := catalog.Layout{Epoch: 1, Copies: 1}
	for range partitions {
		l.Partitions = append(l.Partitions, []id.Node{{byte(n)}})
	}
	return l
}

func TestWhatProposalsWouldBring(t *testing.T) {
	const gib = 1 << 30
	wanted := catalog.Cluster{Epoch: 1, Partitions: 8, Copies: 3}
	cases := map[string]struct {
		nodes   []catalog.Node
		before  catalog.Layout
		copies  int
		moves   int
		problem error
	}{
		"nothing": {[]catalog.Node{node(1, "a", gib)}, onlyOn(1, 8), 1, 0, nil},
		"two newcomers in new zones": {
			[]catalog.Node{node(1, "a", gib), proposing(node(2, "b", 0), "b", gib), proposing(node(3, "c", 0), "c", gib)},
			onlyOn(1, 8), 3, 16, nil,
		},
		"a newcomer in the same zone": {
			[]catalog.Node{node(1, "a", gib), proposing(node(2, "a", 0), "a", gib)}, onlyOn(1, 8), 1, 4, nil,
		},
		"a witness adds no copy": {
			[]catalog.Node{node(1, "a", gib), proposing(node(2, "b", 0), "b", gib), witness(3, "c")}, onlyOn(1, 8), 2, 8, nil,
		},
		"the only node gives up its room": {
			[]catalog.Node{proposing(node(1, "a", gib), "a", 0)},
			onlyOn(1, 8), 0, 0,
			ErrLayout,
		},
		"too little room for anything": {
			[]catalog.Node{proposing(node(1, "a", gib), "a", 3)}, onlyOn(1, 8), 1, 0, layout.ErrImpossible,
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			got := Stage(newState(1, wanted, c.nodes, nil, c.before))
			if !errors.Is(got.Problem, c.problem) || got.Problem != nil && !strings.Contains(got.Problem.Error(), ":") {
				t.Fatalf("problem: got %v, want %v", got.Problem, c.problem)
			}
			if c.problem == nil && (got.Copies != c.copies || got.Plan.Moves != c.moves) {
				t.Errorf("got %d copies and %d moves, want %d and %d", got.Copies, got.Plan.Moves, c.copies, c.moves)
			}
		})
	}
}

func TestALayoutWithFewerCopiesIsNotApplied(t *testing.T) {
	before := catalog.Layout{Epoch: 2, Copies: 2, Partitions: [][]id.Node{{{1}, {2}}}}
	s := newState(1, catalog.Cluster{Partitions: 1, Copies: 3},
		[]catalog.Node{node(1, "a", 8), proposing(node(2, "b", 8), "a", 8)}, nil, before)
	if got := Stage(s); !errors.Is(got.Problem, ErrLayout) || !strings.Contains(got.Problem.Error(), "another zone") {
		t.Errorf("got %v", got.Problem)
	}
}

func TestFewerCopiesAreKeptWhenSomebodyWantsThat(t *testing.T) {
	const gib = 1 << 30
	before := catalog.Layout{Epoch: 2, Copies: 3, Partitions: [][]id.Node{
		{{1}, {2}, {3}},
		{{1}, {2}, {3}},
		{{1}, {2}, {3}},
		{{1}, {2}, {3}},
	}}
	nodes := []catalog.Node{node(1, "a", gib), node(2, "b", gib), proposing(node(3, "c", gib), "c", 0)}
	if got := Stage(newState(1, catalog.Cluster{Partitions: 4, Copies: 3}, nodes, nil, before)); !errors.Is(got.Problem,
		ErrLayout) {
		t.Errorf("a zone is lost, and three copies are wanted: got %v", got.Problem)
	}
	got := Stage(newState(1, catalog.Cluster{Partitions: 4, Copies: 3, StagedCopies: 2}, nodes, nil, before))
	if got.Problem != nil || got.Copies != 2 || got.Plan.Moves != 0 {
		t.Errorf("two are wanted: got %d copies, %v, want two that stay where they are", got.Copies, got.Problem)
	}
}

// links are a world in which a node's distance is its number, and odd ones are down.
type links struct{}

func (links) Up(n id.Node) bool           { return n[0]%2 == 0 }
func (links) RTT(n id.Node) time.Duration { return time.Duration(n[0]) * time.Millisecond }

func TestDirectoryFindsHoldersAndReplicas(t *testing.T) {
	layout := catalog.Layout{
		Epoch: 2, Copies: 2, Partitions: [][]id.Node{{{1}, {2}}, {{1}, {3}}},
		Former: []catalog.Former{{Node: id.Node{5}, Partitions: catalog.PartitionSet{3}}},
	}
	nodes := []catalog.Node{
		node(1, "a", 1), node(2, "b", 1), node(3, "b", 1), node(4, "c", 1), node(5, "a", 0),
		node(6, "c", 0),
	}
	d := NewDirectory(id.Node{4}, nil, nil)
	d.state.Store(newState(1, catalog.Cluster{}, nodes,
		[]catalog.Group{group(16, voter(1, 3), voter(2, 6), voter(3, 2), voter(4, 4))}, layout))
	d.SetLinks(links{})

	high := block.Address{Bucket: 7, Hash: id.Hash{0x80}}
	if got := d.Holders(high); len(got) != 2 || got[0].Node != (id.Node{1}) || got[1].Zone != "b" ||
		got[1].Node != (id.Node{3}) {
		t.Errorf("holders of the upper half: got %v", got)
	}
	if got := d.Holders(block.Address{Bucket: 7, Hash: id.Hash{0x7f, 0xff}}); got[1].Node != (id.Node{2}) {
		t.Errorf("holders of the lower half: got %v", got)
	}
	if got, want := d.Others(high), []id.Node{{5}, {2}, {4}}; !slices.Equal(got, want) {
		t.Errorf("others: got %v, want %v: those who held it before, then all that store", got, want)
	}
	if got, want := d.Replicas(16), []id.Node{{4}, {2}, {6}, {3}}; !slices.Equal(got, want) {
		t.Errorf("replicas: got %v, want %v: this node, the near ones, and who is down at last", got, want)
	}
}

// Films have two copies, letters three. The third home is the next place to look for a film, and keeps it in trust
// while another home is away.
func TestDirectoryFindsTheHoldersOfABucket(t *testing.T) {
	const films, letters = 1, 2
	l := catalog.Layout{
		Epoch: 2, Copies: 3, Partitions: [][]id.Node{{{3}, {1}, {2}}},
		Chosen: []catalog.BucketCopies{{Bucket: films, Copies: 2}},
	}
	nodes := []catalog.Node{node(1, "a", 1), node(2, "b", 1), node(3, "c", 1), node(4, "c", 1)}
	d := NewDirectory(id.Node{4}, nil, nil)
	d.state.Store(newState(1, catalog.Cluster{Format: format.Two}, nodes, nil, l))
	for bucket, want := range map[id.Bucket]struct{ holders, others, trustees []id.Node }{
		films:   {[]id.Node{{3}, {1}}, []id.Node{{2}, {4}}, []id.Node{{2}}},
		letters: {[]id.Node{{3}, {1}, {2}}, []id.Node{{4}}, nil},
	} {
		a := block.Address{Bucket: bucket, Hash: id.Hash{9}}
		var holders, trustees []id.Node
		for _, h := range d.Holders(a) {
			holders = append(holders, h.Node)
		}
		for _, h := range d.Trustees(a) {
			trustees = append(trustees, h.Node)
		}
		if others := d.Others(a); !slices.Equal(holders, want.holders) || !slices.Equal(others, want.others) ||
			!slices.Equal(trustees, want.trustees) {
			t.Errorf("bucket %d: held by %v, else at %v, in trust at %v, want %v", bucket, holders, others, trustees, want)
		}
	}
}

func TestAZoneIsNotGivenUpThatABucketNeeds(t *testing.T) {
	const gib = 1 << 30
	nodes := []catalog.Node{node(1, "a", gib), node(2, "b", gib), proposing(node(3, "c", gib), "c", 0)}
	before := catalog.Layout{
		Epoch: 2, Copies: 3, Usual: 2, Partitions: [][]id.Node{{{1}, {2}, {3}}},
		Chosen: []catalog.BucketCopies{{Bucket: 1, Copies: 3}},
	}
	s := newState(1, catalog.Cluster{Partitions: 1, Copies: 2}, nodes, nil, before)
	if got := Stage(s); !errors.Is(got.Problem, ErrLayout) || !strings.Contains(got.Problem.Error(),
		"grange bucket copies") {
		t.Errorf("got %v", got.Problem)
	}
	before.Chosen = nil
	if got := Stage(newState(1, catalog.Cluster{Partitions: 1, Copies: 2}, nodes, nil, before)); got.Problem != nil ||
		got.Copies != 2 || got.Plan.Moves != 0 {
		t.Errorf("no bucket needs it: got %d copies, %v", got.Copies, got.Problem)
	}
}

func TestNodesStayInTouchWithWhomTheyMayLead(t *testing.T) {
	groups := []catalog.Group{
		group(1, voter(1, 1), voter(2, 2), learner(3, 3), learner(4, 4)), group(16, voter(1, 1), voter(2, 2)),
		group(17, voter(1, 4), learner(2, 5)),
	}
	for name, c := range map[string]struct {
		nodes int
		want  []int // whom node 1 stays in touch with
	}{"few nodes": {5, []int{2, 3, 4}}, "many": {closeMax + 1, []int{2}}} {
		var nodes []catalog.Node
		for i := range c.nodes {
			nodes = append(nodes, node(i+1, "a", 1))
		}
		d := NewDirectory(id.Node{1}, nil, nil)
		d.state.Store(newState(1, catalog.Cluster{}, nodes, groups, catalog.Layout{}))
		var got []int
		for i := 2; i <= 5; i++ {
			if d.Close(id.Node{byte(i)}) {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// What a stranger says of itself is shown to whoever decides about it.
func TestAStrangerCannotWriteToTheTerminalOfWhoAcceptsIt(t *testing.T) {
	good := Applicant{Name: "bob", Address: "bob.example:3901", Program: "1.0", Role: ProposedRole{Zone: "berlin"}}
	if err := good.check(); err != nil {
		t.Errorf("an ordinary node: %v", err)
	}
	for what, change := range map[string]func(*Applicant){
		"name":    func(a *Applicant) { a.Name = "ada\x1b[2K" },
		"zone":    func(a *Applicant) { a.Role.Zone = "berlin\n" },
		"address": func(a *Applicant) { a.Address = "\x1b]0;x\a" },
		"program": func(a *Applicant) { a.Program = strings.Repeat("x", 10_000) },
	} {
		bad := good
		change(&bad)
		if bad.check() == nil {
			t.Errorf("any %s is taken", what)
		}
	}
}
