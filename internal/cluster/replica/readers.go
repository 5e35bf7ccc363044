package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/replica/replicapb"
	"grange/internal/lib/id"
)

// readers lets the garbage worker wait for the reads that may still need a block: a condemned block is deleted only
// when every read that began before the worker saw the decision has ended. Reads that begin later see a state in which
// no record names the block.
//
// Time is cut into generations. A read belongs to the generation in which it began; advance ends one.
type readers struct {
	mu struct {
		sync.Mutex
		generation uint64
		active     map[uint64]int // reads by generation; at most as many entries as there are reads
		writes     map[write]int
	}
}

// claim is a read's part in its generation: the blocks that it may need are kept until it leaves. The zero claim keeps
// none.
type claim struct {
	of         *readers
	generation uint64
}

// enter begins a read.
func (r *readers) enter() claim {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.active == nil {
		r.mu.active = make(map[uint64]int)
	}
	r.mu.active[r.mu.generation]++
	return claim{r, r.mu.generation}
}

// write is when writes began, and for which group.
type write struct {
	generation uint64
	group      id.Group
}

// BeginWrite keeps the blocks that a writer stores from now on until it calls end, once. No record names them yet, so
// they may be condemned meanwhile. Their deletion waits for the writer as for a read, and the writer can put them again
// from the copies that it has stored. The garbage of other groups does not wait.
func (gs *Groups) BeginWrite(g id.Group) (end func()) {
	r := &gs.readers
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.writes == nil {
		r.mu.writes = make(map[write]int)
	}
	w := write{r.mu.generation, g}
	r.mu.writes[w]++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.mu.writes[w]--; r.mu.writes[w] == 0 {
			delete(r.mu.writes, w)
		}
	}
}

// again begins another read in the generation of one that goes on.
func (c claim) again() claim {
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	c.of.mu.active[c.generation]++
	return c
}

// leave ends the read.
func (c claim) leave() {
	if c.of == nil {
		return
	}
	c.of.mu.Lock()
	defer c.of.mu.Unlock()
	if c.of.mu.active[c.generation]--; c.of.mu.active[c.generation] == 0 {
		delete(c.of.mu.active, c.generation)
	}
}

// advance ends the current generation and returns it, for ended.
func (r *readers) advance() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.generation++
	return r.mu.generation - 1
}

// ended tells whether every read of the generation and of those before it has ended, and every such write for the
// group. Older programs name none (0), and wait for the writes of all.
func (r *readers) ended(generation uint64, group id.Group) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for w := range r.mu.writes {
		if w.generation <= generation && (w.group == group || group == 0) {
			return false
		}
	}
	for g := range r.mu.active {
		if g <= generation {
			return false
		}
	}
	return true
}

// The calls by which a garbage worker waits for the reads of other nodes.
const (
	methodAdvance = "readers/advance"
	methodEnded   = "readers/ended"
)

// readersVersion is the version of the Readers message.
const readersVersion = 1

// errReadersVersion reports a message of a newer program.
var errReadersVersion = errors.New("replica: readers message of another version")

func encodeReaders(m *replicapb.Readers) ([]byte, error) {
	m.Version = readersVersion
	return proto.Marshal(m)
}

func decodeReaders(raw []byte) (*replicapb.Readers, error) {
	m := new(replicapb.Readers)
	if err := proto.Unmarshal(raw, m); err != nil {
		return nil, fmt.Errorf("replica: decode a message about reads: %w", err)
	}
	if m.GetVersion() != readersVersion {
		return nil, fmt.Errorf("%w: %d, this program knows %d", errReadersVersion, m.GetVersion(), readersVersion)
	}
	return m, nil
}

func (gs *Groups) serveAdvance(_ context.Context, _ id.Node, request []byte) ([]byte, error) {
	m, err := decodeReaders(request)
	if err != nil {
		return nil, err
	}
	g := gs.readers.advance()
	ended := gs.readers.ended(g, id.Group(m.GetGroup()))
	return encodeReaders(&replicapb.Readers{Boot: gs.boot, Generation: g, Ended: ended})
}

func (gs *Groups) serveEnded(_ context.Context, _ id.Node, request []byte) ([]byte, error) {
	m, err := decodeReaders(request)
	if err != nil {
		return nil, err
	}
	// The reads of an earlier process ended with it.
	ended := m.GetBoot() != gs.boot || gs.readers.ended(m.GetGeneration(), id.Group(m.GetGroup()))
	return encodeReaders(&replicapb.Readers{Boot: gs.boot, Generation: m.GetGeneration(), Ended: ended})
}

// readersTimeout is how long one node may take to say whether its reads have ended.
const readersTimeout = 5 * time.Second

// Vigil waits for the reads of all nodes that may need what is about to be deleted.
//
// A node that cannot be reached for Options.ReaderWait is waited for no longer. That loses nothing: what is deleted has
// no record that names it, whoever reads. Only a read on that very node, which began before the decision and still goes
// on, may miss a block; it then breaks off, which its client sees. Without that end a node that is gone for good would
// keep all garbage for ever.
type Vigil struct {
	groups *Groups
	group  id.Group // whose garbage it is
	nodes  []*watched
}

// watched is one node's part of a vigil.
type watched struct {
	node             id.Node
	begun, ended     bool
	boot, generation uint64
	silent           time.Time // since when it has not answered; zero while it does
}

// NewVigil begins to wait for the reads of all nodes of the cluster. It must be called after the decision was seen: a
// node that joins later reads nothing of what was decided before.
func (gs *Groups) NewVigil(ctx context.Context, g id.Group) (*Vigil, error) {
	v := &Vigil{groups: gs, group: g, nodes: []*watched{{node: gs.o.Self}}}
	if gs.o.Caller == nil {
		return v, nil
	}
	names, err := gs.Apart().ReadCatalog(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := names.Nodes()
	if err != nil {
		return nil, err
	}
	for i := range nodes {
		if nodes[i].ID != gs.o.Self {
			v.nodes = append(v.nodes, &watched{node: nodes[i].ID})
		}
	}
	return v, nil
}

// Ended asks the nodes that are still waited for, all at once, and tells whether there is none left.
func (v *Vigil) Ended(ctx context.Context, now time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, readersTimeout)
	defer cancel()
	var wait sync.WaitGroup
	slots := make(chan struct{}, vigilCalls)
	for _, w := range v.nodes {
		if w.ended {
			continue
		}
		slots <- struct{}{}
		wait.Go(func() {
			defer func() { <-slots }()
			v.look(ctx, w, now)
		})
	}
	wait.Wait()
	for _, w := range v.nodes {
		if !w.ended {
			return false
		}
	}
	return true
}

// vigilCalls bounds the nodes that are asked at a time.
const vigilCalls = 16

// look asks one node.
func (v *Vigil) look(ctx context.Context, w *watched, now time.Time) {
	answer, err := v.groups.askReaders(ctx, v.group, w)
	if err != nil {
		if w.silent.IsZero() {
			w.silent = now
		}
		w.ended = now.Sub(w.silent) >= v.groups.o.ReaderWait
		return
	}
	w.silent = time.Time{}
	if !w.begun {
		w.begun, w.boot, w.generation = true, answer.GetBoot(), answer.GetGeneration()
	}
	w.ended = answer.GetEnded()
}

// askReaders ends the node's generation, and the next time asks for that one.
func (gs *Groups) askReaders(ctx context.Context, g id.Group, w *watched) (*replicapb.Readers, error) {
	method, serve := methodAdvance, gs.serveAdvance
	if w.begun {
		method, serve = methodEnded, gs.serveEnded
	}
	request, err := encodeReaders(&replicapb.Readers{Boot: w.boot, Generation: w.generation, Group: uint32(g)})
	if err != nil {
		return nil, err
	}
	var raw []byte
	if w.node == gs.o.Self || gs.o.Caller == nil {
		raw, err = serve(ctx, gs.o.Self, request)
	} else {
		raw, err = gs.o.Caller.Call(ctx, w.node, method, request)
	}
	if err != nil {
		return nil, fmt.Errorf("ask node %s for its reads: %w", w.node.Short(), err)
	}
	return decodeReaders(raw)
}
