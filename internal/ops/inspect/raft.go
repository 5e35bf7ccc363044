package inspect

import (
	"fmt"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
)

// Group is how a stored replica stands.
type Group struct {
	ID       id.Group      `json:"id"`
	Replica  id.Replica    `json:"replica"`
	Term     uint64        `json:"term"`
	Commit   uint64        `json:"commit"`
	Applied  uint64        `json:"applied"`
	First    uint64        `json:"first"` // log index
	Last     uint64        `json:"last"`  // log index
	LogBytes int64         `json:"log_bytes"`
	Members  []core.Member `json:"members"`
}

// Groups lists the groups of which the node has a replica.
func Groups(r kv.Reader) (all []Group, err error) {
	stored, err := core.StoredGroups(r)
	if err != nil {
		return nil, err
	}
	for _, g := range stored {
		s, err := core.ReadStatus(r, g)
		if err != nil {
			return nil, err
		}
		all = append(all, Group{
			ID: g, Replica: s.Replica, Term: s.Term, Commit: s.Commit, Applied: s.Applied, First: s.First, Last: s.Last,
			LogBytes: s.LogBytes, Members: s.Members,
		})
	}
	return all, nil
}

// Entry is an entry of a group's log.
type Entry struct {
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	Kind    string `json:"kind"`
	Session uint64 `json:"session,omitempty"` // with Seq: under which id the command is applied once
	Seq     uint64 `json:"seq,omitempty"`
	Command string `json:"command,omitempty"`
}

// Log walks the stored log of a group.
func Log(r kv.Reader, g id.Group, f func(Entry) error) error {
	if _, err := core.ReplicaOf(r, g); err != nil {
		return fmt.Errorf("the node has no replica of it: %w", err)
	}
	return core.ReadLog(r, g, func(e core.LogEntry) error {
		out := Entry{Index: e.Index, Term: e.Term, Kind: e.Kind, Session: e.Session, Seq: e.Seq}
		if len(e.Command) > 0 {
			out.Command = describeCommand(g, e.Command)
		}
		return f(out)
	})
}
