package replica

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index"
	"grange/internal/cluster/replica/replicapb"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup"
)

// Where there is no replica, the news of a change takes half a round trip, and the question for it a whole one more. So
// who waits can have the question answered as soon as there is news: [Groups.Ahead]. It only saves time. What comes in
// another way is as good, and nobody relies on it.

const (
	// methodAhead is the call that waits for a change and answers a question then.
	methodAhead = "watch/answer"
	// aheadMax is how many such calls a node has out at a time: each takes a place at the other node.
	aheadMax = 64
	// aheadLate is how much later than the news the answer may come.
	aheadLate = 20 * time.Millisecond
)

// Ahead is a question that another node answers when a topic changes. It belongs to one goroutine, and must be stopped.
type Ahead struct {
	stop   context.CancelFunc
	answer chan index.Answer // at most one
}

// Ahead has a replica elsewhere answer a question as soon as a topic of the group changes, and calls wake then. nil:
// there is a replica here, or too many ask.
func (gs *Groups) Ahead(g id.Group, topic uint64, q index.Query, wake func()) *Ahead {
	basis, decided, err := gs.o.Catalog.View().Basis()
	if gs.o.Holds(g) || gs.o.Router == nil || gs.o.Caller == nil || !decided || err != nil {
		return nil
	}
	if gs.aheads.Add(1) > aheadMax {
		gs.aheads.Add(-1)
		return nil
	}
	question := index.EncodeQuestion(index.Question{Group: g, Query: q, Basis: basis})
	ctx, stop := context.WithCancel(context.Background())
	a := &Ahead{stop, make(chan index.Answer, 1)}
	go func() {
		defer gs.aheads.Add(-1)
		if answer, ok := gs.askAhead(ctx, g, topic, q, question); ok {
			a.answer <- answer
			wake()
		}
	}()
	return a
}

// Stop ends the question.
func (a *Ahead) Stop() {
	if a != nil {
		a.stop()
	}
}

// Answer is the answer, if there is one. Who was told of the change in another way may wait for it a little.
func (a *Ahead) Answer(told bool) (answer index.Answer, ok bool) {
	if a == nil {
		return answer, false
	}
	late := time.Duration(0)
	if told {
		late = aheadLate
	}
	timer := time.NewTimer(late)
	defer timer.Stop()
	select {
	case answer = <-a.answer:
		return answer, true
	default:
	}
	select {
	case answer = <-a.answer:
		return answer, true
	case <-timer.C:
		return answer, false
	}
}

// askAhead asks the best replica, again and again until something changes. A failure ends it.
func (gs *Groups) askAhead(
	ctx context.Context, g id.Group, topic uint64, q index.Query, question []byte,
) (a index.Answer, ok bool) {
	request, err := proto.Marshal(&replicapb.Ahead{Version: watchVersion, Topic: topic, Question: question})
	for err == nil && ctx.Err() == nil {
		replicas := gs.paces.order(g, gs.o.Router.Replicas(g))
		if len(replicas) == 0 {
			return a, false
		}
		bounded, cancel := context.WithTimeout(ctx, watchPatience+replicaPatience)
		var raw []byte
		raw, err = gs.o.Caller.Call(bounded, replicas[0], methodAhead, request)
		cancel()
		if err == nil && len(raw) > 0 {
			a, err = index.DecodeAnswer(q, raw)
			return a, err == nil && a.Err == nil
		}
	}
	return a, false
}

func (gs *Groups) serveAhead(ctx context.Context, _ id.Node, request []byte) ([]byte, error) {
	m := new(replicapb.Ahead)
	if err := proto.Unmarshal(request, m); err != nil {
		return nil, fmt.Errorf("replica: decode a question ahead: %w", err)
	}
	if m.GetVersion() != watchVersion {
		return nil, fmt.Errorf("%w: %d, this program knows %d", errWatchVersion, m.GetVersion(), watchVersion)
	}
	q, err := index.DecodeQuestion(m.GetQuestion())
	if err != nil {
		return nil, err
	}
	if q.Group < id.FirstIndexGroup || !gs.o.Holds(q.Group) {
		return nil, raftgroup.ErrUnknownGroup
	}
	changed := make(chan struct{})
	w := gs.o.Changes.Open(q.Group, m.GetTopic())
	defer w.Close()
	w.Tell(func() { close(changed) })
	timer := time.NewTimer(watchPatience)
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	v := gs.Local(q.Group)
	defer v.Close()
	if old, err := v.fenced(q.Basis); old || err != nil {
		return nil, err
	}
	a, err := v.View.Ask(q.Query)
	if err != nil {
		return nil, err
	}
	return index.EncodeAnswer(&a), nil
}
