package core

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/grouppb"
)

// MakeOnlyVoter lets a stored replica go on alone when the majority of its group is lost for good. All of its log
// counts as committed from then on. It must be the one with the newest log of those that are left, all others must be
// given up ([GiveUp]), and none of them may run.
func MakeOnlyVoter(r kv.Reader, w kv.Writer, g id.Group, node id.Node) error {
	k := keysOf(g)
	self, err := ReplicaOf(r, g)
	if err != nil {
		return fmt.Errorf("recover group %s: %w", g, err)
	}
	p, err := readPlace(r, k)
	if err != nil {
		return fmt.Errorf("recover group %s: %w", g, err)
	}
	if p.index == 0 {
		return fmt.Errorf("recover group %s: %w: the replica has no state", g, kv.ErrNotFound)
	}
	p.conf, p.members = &raftpb.ConfState{Voters: []uint64{uint64(self)}}, Members{self: node}
	errs := []error{setRecord(w, k.applied(), p.record())}
	// A change of membership that was under way would bring lost members back: an empty entry stands in its place.
	s := &logStore{r: r, keys: k}
	errs = append(errs, s.walk(p.index, func(e *raftpb.Entry) error {
		if e.GetType() != raftpb.EntryConfChangeV2 || e.GetIndex() <= p.index {
			return nil
		}
		empty := &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Index: e.Index, Term: e.Term}
		return w.Set(k.entry(e.GetIndex()), appendEntry(nil, empty))
	}))
	return errors.Join(append(errs, changePast(r, w, g, func(past *grouppb.Past) {
		past.RolledBack, past.Seen = false,
			nil
	}))...)
}

// GiveUp ends a stored replica's part in all decisions, as if its disk had gone back in time: the cluster gives its
// node a new one.
func GiveUp(r kv.Reader, w kv.Writer, g id.Group) error {
	return changePast(r, w, g, func(past *grouppb.Past) { past.RolledBack = true })
}

func changePast(r kv.Reader, w kv.Writer, g id.Group, change func(*grouppb.Past)) error {
	past := new(grouppb.Past)
	if err := getRecord(r, keysOf(g).past(), past); err != nil && !errors.Is(err, kv.ErrNotFound) {
		return fmt.Errorf("recover group %s: %w", g, err)
	}
	past.Version = recordVersion
	change(past)
	return setRecord(w, keysOf(g).past(), past)
}
