package core

import (
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/grouppb"
)

// do runs a command of a script.
func (s *script) do(t *testing.T, line string) {
	t.Helper()
	words := strings.Fields(line)
	d := &datadriven.TestData{Cmd: words[0]}
	for _, w := range words[1:] {
		key, value, _ := strings.Cut(w, "=")
		arg := datadriven.CmdArg{Key: key}
		if value != "" {
			arg.Vals = []string{value}
		}
		d.CmdArgs = append(d.CmdArgs, arg)
	}
	if out := s.run(t, d); strings.Contains(out, "error") {
		t.Fatalf("%s: %s", line, out)
	}
}

// grantedToTwo is a group of three whose leader, 1, has just granted a lease to 2.
func grantedToTwo(t *testing.T) *script {
	s := &script{}
	for _, line := range []string{
		"new nodes=3 leases", "clock us=1000", "campaign n=1", "settle", "tick n=1", "settle", "tick n=2", "settle",
	} {
		s.do(t, line)
	}
	if !s.nodes[1].core.Status().Leased {
		t.Fatal("replica 2 has no lease")
	}
	return s
}

// votes asks replica 1 whether it would vote for 3.
func (s *script) votes(t *testing.T) bool {
	t.Helper()
	one := s.nodes[0]
	s.underWay = nil
	err := one.core.Step(id.Node{15: 3}, Message{From: 3, To: 1, Raft: &raftpb.Message{
		Type: raftpb.MsgPreVote.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(uint64(9)),
		Index: new(uint64(9)), LogTerm: new(uint64(8)),
	}})
	if err != nil {
		t.Fatal(err)
	}
	one.ready()
	s.do(t, "write n=1")
	for _, m := range s.underWay {
		if m.Raft.GetType() == raftpb.MsgPreVoteResp && !m.Raft.GetReject() {
			return true
		}
	}
	return false
}

// A leader that a message of a higher term deposes has votes to give at once, while leases that it granted still run.
func TestDeposedLeaderDoesNotVoteWhileItsLeasesRun(t *testing.T) {
	for name, test := range map[string]struct {
		broken LeaseRule
		want   bool
	}{
		"by the rule":        {0, false},
		"the rule is broken": {LeaderPromises, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := &script{}
			for _, line := range []string{"new nodes=3 leases", "clock us=1000", "campaign n=1", "settle"} {
				s.do(t, line)
			}
			s.nodes[0].core.cfg.Leases.Broken = test.broken
			for _, line := range []string{"tick n=1", "settle", "tick n=2", "settle"} {
				s.do(t, line)
			}
			one := s.nodes[0].core
			err := one.Step(id.Node{15: 3}, Message{From: 3, To: 1, Raft: &raftpb.Message{
				Type: raftpb.MsgAppResp.Enum(), From: new(uint64(3)), To: new(uint64(1)), Term: new(uint64(8)),
			}})
			if err != nil {
				t.Fatal(err)
			}
			s.nodes[0].ready()
			if one.Leading() || !s.nodes[1].core.Status().Leased {
				t.Fatal("want a deposed leader, and its lease at replica 2")
			}
			if got := s.votes(t); got != test.want {
				t.Errorf("votes: got %v, want %v", got, test.want)
			}
			s.do(t, "clock us=1000")
			if !s.votes(t) {
				t.Error("it does not vote when all leases have run out")
			}
		})
	}
}

// Who starts does not remember whom it heard: a lease may run that counts on its not voting.
func TestReplicaThatJustStartedDoesNotVoteWhileLeasesMayRun(t *testing.T) {
	for name, test := range map[string]struct {
		broken LeaseRule
		want   bool
	}{
		"by the rule":        {0, false},
		"the rule is broken": {PromiseAtStart, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := &script{}
			for _, line := range []string{
				"new nodes=3 leases", "clock us=1000", "campaign n=2", "settle", "tick n=2",
				"settle",
			} {
				s.do(t, line)
			}
			s.leases.Broken = test.broken
			s.do(t, "crash n=1")
			s.do(t, "settle") // the others know it
			if got := s.votes(t); got != test.want {
				t.Errorf("votes: got %v, want %v", got, test.want)
			}
			s.do(t, "clock us=1000")
			if !s.votes(t) {
				t.Error("it does not vote when all leases have run out")
			}
		})
	}
}

func TestGrantsThatNoLeaderSendsAreNotTaken(t *testing.T) {
	for name, change := range map[string]func(l *grouppb.Lease, from *id.Replica){
		"of another term":             func(l *grouppb.Lease, _ *id.Replica) { l.Term++ },
		"of one who does not lead":    func(_ *grouppb.Lease, from *id.Replica) { *from = 3 },
		"that was not asked for":      func(l *grouppb.Lease, _ *id.Replica) { l.Grant += 1000 },
		"that is longer than allowed": func(l *grouppb.Lease, _ *id.Replica) { l.Hold = 1 << 62 },
	} {
		t.Run(name, func(t *testing.T) {
			s := grantedToTwo(t)
			s.do(t, "clock us=900") // it has ended
			two := s.nodes[1].core
			s.do(t, "tick n=2")
			ask := s.underWay[len(s.underWay)-1].Lease
			grant := &grouppb.Lease{Term: ask.GetTerm(), Grant: ask.GetAsk(), Hold: 500_000}
			from := id.Replica(1)
			change(grant, &from)
			if err := two.Step(id.Node{15: byte(from)}, Message{From: from, To: 2, Lease: grant}); err != nil {
				t.Fatal(err)
			}
			if two.Status().Leased {
				t.Error("the grant is taken")
			}
			good := &grouppb.Lease{Term: ask.GetTerm(), Grant: ask.GetAsk(), Hold: 500_000}
			if name != "that is longer than allowed" { // the request was answered
				if err := two.Step(id.Node{15: 1}, Message{From: 1, To: 2, Lease: good}); err != nil {
					t.Fatal(err)
				}
				if !two.Status().Leased {
					t.Error("a good grant is not taken")
				}
			}
		})
	}
}

func TestDoubtfulClockEndsLeases(t *testing.T) {
	s := grantedToTwo(t)
	for _, n := range s.nodes[:2] {
		n.core.ClockJumped(n.core.lease.now)
		if n.core.Status().Leased {
			t.Errorf("replica %d still has a lease", n.n+1)
		}
	}
	for _, line := range []string{"tick n=1", "settle", "tick n=2", "settle"} {
		s.do(t, line)
	}
	if !s.nodes[1].core.Status().Leased {
		t.Error("leases do not come back")
	}
}

// The clock may have jumped while no time passed: leases that rely on this replica still run elsewhere.
func TestClockJumpEndsNoPromiseAndNoGrant(t *testing.T) {
	s := grantedToTwo(t)
	leader, follower := s.nodes[0].core, s.nodes[1].core
	for _, g := range []*Group{leader, follower} {
		g.ClockJumped(g.lease.now + 1e12)
	}
	if leader.noneGranted() || !follower.promised() {
		t.Errorf("granted: %v, promised: %v; want both", !leader.noneGranted(), follower.promised())
	}
	for _, g := range []*Group{leader, follower} {
		g.Clock(g.lease.now + Instant(g.cfg.Leases.Promise) + 10_000)
	}
	if !leader.noneGranted() || follower.promised() {
		t.Error("a grant or a promise outlasts its time")
	}
}
