package vote

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"grange/internal/association"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
	"grange/internal/store/storetest"
)

// fibre makes commands take as long as between homes, and counts them, once it is on.
type fibre struct {
	raftgroup.Proposer
	on       atomic.Bool
	commands atomic.Int32
}

func (f *fibre) Propose(ctx context.Context, g id.Group, command []byte) ([]byte, error) {
	if f.on.Load() {
		f.commands.Add(1)
		time.Sleep(60 * time.Millisecond)
	}
	return f.Proposer.Propose(ctx, g, command)
}

func TestWholeRoomVotesAtOnceInAFewSteps(t *testing.T) {
	const members = 2000
	line := &fibre{}
	w := newWorld(t, members, func(o *storetest.Options) { line.Proposer, o.Replica.Proposer = o.Replica.Proposer, line })
	r := w.ask(w.meet(Terms{}, members), w.secret(motion()))
	var nodes [3]Service
	for i := range nodes {
		nodes[i] = New(association.New(w.World.Affairs.Options))
	}
	line.on.Store(true)
	var room sync.WaitGroup
	var codes sync.Map
	began := time.Now()
	for i, m := range w.m {
		for range 1 + i%2 { // some press twice
			room.Go(func() {
				if code, err := nodes[i%len(nodes)].Cast(w.ctx, m.Person, r, m.voter, yes); err != nil {
					w.refused("vote.twice", err)
				} else {
					codes.Store(code, true)
				}
			})
		}
	}
	room.Wait()
	line.on.Store(false)
	t.Logf("%d ballots: %d commands, %v", members, line.commands.Load(), time.Since(began))
	w.equal(line.commands.Load() < members/2, true)
	w.equal(w.finish(r).Result.Motion.Yes, members)
	ballots, err := w.Ballots(w.ctx, w.chair, r)
	w.Must(err)
	for _, b := range ballots {
		w.equal(codes.CompareAndDelete(b.Note, true), true)
	}
	for code := range codes.Range {
		t.Errorf("the ballot %s was acknowledged and is not counted", code)
	}
	w.endsWith(r.Sitting, "Adopted")
}

func TestVotersHearOfAVoteAndATellerOfHerTurn(t *testing.T) {
	w := newWorld(t, 3)
	ada, box := w.Member("ada")
	q, her := motion(), &member{Person: ada, voter: w.Admit(ada).ID}
	q.Tellers = []Teller{{Person: ada.ID}}
	r := w.start(Terms{}, q)
	for range 2 {
		w.Must(w.Invite(w.ctx, w.chair, r.Sitting))
	}
	w.agree(r, append(w.m, her)...)
	for range 2 {
		w.Must(w.Close(w.ctx, w.chair, r))
	}
	w.Settle()
	letters := w.Texts(box, "INBOX")
	w.equal(len(letters), 2)
	w.says(strings.Join(letters, ""), "Please vote: Move", "Please unseal", "/votes/"+r.Sitting)
}
