package raftgroup_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouppb"
	"grange/internal/raft/transport"
)

// tally counts how often each command was applied; the result is how many commands there were before.
type tally struct {
	fail *atomic.Bool // makes the replica fail at the next command
}

func tallyKey(command string) []byte {
	return raftgroup.StateSpace(group).Key([]byte("c"), []byte(command))
}

func (m tally) Apply(b kv.Batch, e raftgroup.Entry) ([]byte, error) {
	if m.fail != nil && m.fail.Load() {
		return nil, errors.New("told to")
	}
	total, err := readNumber(b, raftgroup.StateSpace(group).Key([]byte("total")))
	if err != nil {
		return nil, err
	}
	times, err := readNumber(b, tallyKey(string(e.Command)))
	if err != nil {
		return nil, err
	}
	before := binary.BigEndian.AppendUint64(nil, total)
	return before, errors.Join(
		b.Set(raftgroup.StateSpace(group).Key([]byte("total")), binary.BigEndian.AppendUint64(nil, total+1)),
		b.Set(tallyKey(string(e.Command)), binary.BigEndian.AppendUint64(nil, times+1)))
}

func readNumber(r kv.Reader, key []byte) (uint64, error) {
	raw, err := r.Get(key)
	if errors.Is(err, kv.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(raw), nil
}

// applications tells how often a command was applied, as node n has it.
func (c *cluster) applications(n int, command string) uint64 {
	c.t.Helper()
	if err := c.nodes[n].host.Barrier(withTimeout(c.t), group); err != nil {
		c.t.Fatal(err)
	}
	times, err := readNumber(c.disks[n], tallyKey(command))
	if err != nil {
		c.t.Fatal(err)
	}
	return times
}

func tallyCluster(t *testing.T, caller func(transport.Caller) transport.Caller) *cluster {
	c := prepareCluster(t, 3)
	c.machine = func(int) raftgroup.StateMachine { return tally{} }
	if caller != nil {
		c.caller = caller
	}
	c.gateways[4], c.gateways[5] = true, true
	for n := 1; n <= 5; n++ {
		c.start(n)
	}
	return c
}

// write proposes commands through the gateways, from several writers at once, and returns those that were answered.
func (c *cluster) writeThroughGateways(writers, each int) []string {
	var mu sync.Mutex
	var done []string
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for i := range each {
				command := fmt.Sprint(w, "-", i)
				if _, err := c.nodes[4+w%2].host.Propose(withTimeout(c.t), group, []byte(command)); err != nil {
					c.t.Errorf("command %s: %v", command, err)
					return
				}
				mu.Lock()
				done = append(done, command)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return done
}

// appliedOnce counts the commands that were not applied exactly once.
func (c *cluster) appliedOtherThanOnce(commands []string) (bad int) {
	for _, command := range commands {
		if c.applications(1, command) != 1 {
			bad++
		}
	}
	return bad
}

func TestNodeWithoutReplicaProposes(t *testing.T) {
	t.Parallel()
	c := tallyCluster(t, nil)
	done := c.writeThroughGateways(8, 50)
	if len(done) != 400 {
		t.Errorf("%d of 400 commands were answered", len(done))
	}
	if bad := c.appliedOtherThanOnce(done); bad > 0 {
		t.Errorf("%d commands were not applied exactly once", bad)
	}
	if err := c.nodes[4].host.Barrier(withTimeout(t), group); !errors.Is(err, raftgroup.ErrUnknownGroup) {
		t.Errorf("barrier without a replica: got %v, want ErrUnknownGroup", err)
	}
}

func TestNodeWithoutReplicaGetsTheResultOfTheApplication(t *testing.T) {
	c := tallyCluster(t, nil)
	for i := range 10 {
		raw, err := c.nodes[4+i%2].host.Propose(withTimeout(t), group, fmt.Append(nil, i))
		if err != nil {
			t.Fatal(err)
		}
		if got := binary.BigEndian.Uint64(raw); got != uint64(i) {
			t.Errorf("command %d: got result %d", i, got)
		}
	}
}

// badLine loses requests and answers of calls.
type badLine struct {
	transport.Caller
	rename bool // breaks the rule that an attempt keeps its name
	mu     *sync.Mutex
	rng    *rand.Rand
	fresh  *uint64
}

func badLines(rename bool) func(transport.Caller) transport.Caller {
	line := badLine{rename: rename, mu: new(sync.Mutex), rng: rand.New(rand.NewPCG(1, 2)), fresh: new(uint64)}
	return func(inner transport.Caller) transport.Caller {
		line.Caller = inner
		return line
	}
}

func (b badLine) Call(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	b.mu.Lock()
	fate := b.rng.IntN(6)
	if b.rename && method == "group/propose" {
		request = b.renamed(request)
	}
	b.mu.Unlock()
	if fate == 0 {
		return nil, transport.ErrUnreachable
	}
	answer, err := b.Caller.Call(ctx, to, method, request)
	if fate == 1 {
		return nil, transport.ErrUnreachable
	}
	return answer, err
}

func (b badLine) renamed(request []byte) []byte {
	req := new(grouppb.ProposeRequest)
	if err := proto.Unmarshal(request, req); err != nil {
		panic(err)
	}
	*b.fresh++
	req.Seq, req.Low = *b.fresh, 1
	raw, err := proto.Marshal(req)
	if err != nil {
		panic(err)
	}
	return raw
}

func TestLostAnswersDoNotApplyTwice(t *testing.T) {
	t.Parallel()
	c := tallyCluster(t, badLines(false))
	done := c.writeThroughGateways(8, 50)
	if bad := c.appliedOtherThanOnce(done); bad > 0 || len(done) != 400 {
		t.Errorf("%d of 400 commands were answered, %d not applied exactly once", len(done), bad)
	}
}

// The negative control of the test above.
func TestAttemptsUnderNewNamesAreNoticed(t *testing.T) {
	t.Parallel()
	c := tallyCluster(t, badLines(true))
	if bad := c.appliedOtherThanOnce(c.writeThroughGateways(8, 50)); bad == 0 {
		t.Error("every command was applied exactly once, though each attempt had a name of its own")
	}
}

func TestNodeWithoutReplicaIsServedThroughCutsAndKills(t *testing.T) {
	t.Parallel()
	c := tallyCluster(t, badLines(false))
	stop := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		rng := rand.New(rand.NewPCG(3, 4))
		for i := 0; ; i++ {
			n := rng.IntN(3) + 1
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
			}
			c.net.Isolate(nodeID(n), true)
			time.Sleep(200 * time.Millisecond)
			c.net.Isolate(nodeID(n), false)
		}
	})
	done := c.writeThroughGateways(8, 100)
	close(stop)
	wg.Wait()
	c.stop(c.leader())
	c.start(first(c.missing()))
	done = append(done, c.moreThroughGateways("after", 20)...)
	if bad := c.appliedOtherThanOnce(done); bad > 0 || len(done) != 820 {
		t.Errorf("%d of 820 commands were answered, %d not applied exactly once", len(done), bad)
	}
}

func first(list []int) int { return list[0] }

// missing lists the first members that do not run.
func (c *cluster) missing() (out []int) {
	for n := 1; n <= c.first; n++ {
		if c.nodes[n] == nil {
			out = append(out, n)
		}
	}
	return out
}

func (c *cluster) moreThroughGateways(prefix string, count int) (done []string) {
	c.t.Helper()
	for i := range count {
		command := fmt.Sprint(prefix, i)
		if _, err := c.nodes[4+i%2].host.Propose(withTimeout(c.t), group, []byte(command)); err != nil {
			c.t.Fatal(err)
		}
		done = append(done, command)
	}
	return done
}

func TestCommandGoesOnElsewhereWhenTheReplicaHereFails(t *testing.T) {
	c := prepareCluster(t, 3)
	var fail atomic.Bool
	c.machine = func(n int) raftgroup.StateMachine {
		if n == 2 {
			return tally{&fail}
		}
		return tally{}
	}
	for n := 1; n <= 3; n++ {
		c.start(n)
	}
	propose := func(command string) {
		t.Helper()
		if _, err := c.nodes[2].host.Propose(withTimeout(t), group, []byte(command)); err != nil {
			t.Fatal(err)
		}
	}
	propose("before")
	fail.Store(true)
	propose("during") // fails here after it was sent: its name goes on elsewhere
	if err := c.nodes[2].host.Barrier(withTimeout(t), group); !errors.Is(err, raftgroup.ErrQuarantined) {
		t.Errorf("barrier: got %v, want ErrQuarantined", err)
	}
	propose("after")
	for _, command := range []string{"before", "during", "after"} {
		if got := c.applications(1, command); got != 1 {
			t.Errorf("command %q was applied %d times", command, got)
		}
	}
}

func TestNobodyIsKnownToHaveTheGroup(t *testing.T) {
	c := tallyCluster(t, nil)
	c.routes.Store(new([]int))
	_, err := c.nodes[4].host.Propose(withTimeout(t), group, []byte("x"))
	if !errors.Is(err, raftgroup.ErrUnknownGroup) {
		t.Errorf("got %v, want ErrUnknownGroup", err)
	}
}

func TestProposalIsHeldUntilItsTimeIsOver(t *testing.T) {
	t.Parallel()
	c := tallyCluster(t, nil)
	for n := 1; n <= 3; n++ {
		c.stop(n)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	_, err := c.nodes[4].host.Propose(ctx, group, []byte("x"))
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, transport.ErrUnreachable) {
		t.Errorf("got %v, want the deadline and why nobody answered", err)
	}
}

func TestBadRequestsOfOtherNodesAreRefused(t *testing.T) {
	c := tallyCluster(t, nil)
	handlers := c.nodes[1].host.Handlers()
	for name, test := range map[string]struct {
		method  string
		request proto.Message
		want    error // nil: any
	}{
		"a newer version": {
			"group/propose", &grouppb.ProposeRequest{Version: 2, Group: uint32(group)},
			raftgroup.ErrNewerCall,
		},
		"no name": {"group/propose", &grouppb.ProposeRequest{Version: 1, Group: uint32(group)}, nil},
		"a window that begins behind the command": {"group/propose", &grouppb.ProposeRequest{
			Version: 1, Group: uint32(group), Session: 1, Seq: 1, Low: 2,
		}, nil},
		"a group that is not here": {
			"group/session", &grouppb.SessionRequest{Version: 1, Group: 99},
			raftgroup.ErrUnknownGroup,
		},
		"a command that is too large": {"group/propose", &grouppb.ProposeRequest{
			Version: 1, Group: uint32(group), Session: 1, Seq: 1, Low: 1, Command: make([]byte, raftgroup.CommandBytesMax+1),
		}, raftgroup.ErrTooLarge},
	} {
		raw, err := proto.Marshal(test.request)
		if err != nil {
			t.Fatal(err)
		}
		_, err = handlers[test.method](withTimeout(t), nodeID(4), raw)
		if err == nil || test.want != nil && !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", name, err, test.want)
		}
	}
	if _, err := handlers["group/propose"](withTimeout(t), nodeID(4), []byte{0xff}); err == nil {
		t.Error("bytes that are no message are taken")
	}
}
