package core

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/grouppb"
)

// Name is what a command is applied under once, however many replicas it is given to. Whoever opened the session gives
// each command the next Seq, and says with Low which results it may still ask for: none below. At most WindowMax
// commands are between the two.
type Name struct{ Session, Seq, Low uint64 }

// ErrSessionExpired reports a command that the replica sent once and that found its session expired. If no other
// replica was asked, the command was not applied and never will be under this name.
var ErrSessionExpired = errors.New("raftgroup: session expired")

// ErrSuperseded reports a wait that ended because the same command was given to the replica again.
var ErrSuperseded = errors.New("raftgroup: the command was given again")

// ProposeAs takes a command that has a name already: one of a node without a replica, or without one that works. The
// answer is that of the first application under the name. ErrSessionExpired and ErrOutcomeUnknown say that the
// session is gone; ErrSuperseded that the same name came again.
func (g *Group) ProposeAs(t Token, n Name, command []byte) {
	p := &proposal{token: t, command: command, foreign: true, name: name{n.Session, n.Seq}}
	p.data = p.mustEncode(n.Low)
	if old := g.proposals.byName[p.name]; old != nil {
		g.answer(old, nil, ErrSuperseded)
	}
	g.enqueue(p)
}

// OpenSession opens a session for a node. The answer's Name has it. boot and nonce name the request among all that the
// node ever makes; made twice, it may open two sessions, of which the second is forgotten with time.
func (g *Group) OpenSession(t Token, node id.Node, boot, nonce uint64) {
	ps := &g.proposals
	ps.opened++
	p := &proposal{
		token: t, foreign: true, name: name{0, ps.opened}, // no command has a name of session 0
		open: &grouppb.OpenSession{Node: nodeBytes(node), Boot: boot, Nonce: nonce},
	}
	p.data = p.mustEncode(0)
	g.enqueue(p)
}

// NameOf is the name of a command that waits here, so that it can go on at another replica. ok is false for what has no
// name yet, which was not sent, and for what cannot go on elsewhere.
func (g *Group) NameOf(t Token) (n Name, ok bool) {
	p := g.proposals.byToken[t]
	if p == nil || p.name.session == 0 || p.foreign || p.change != nil {
		return Name{}, false
	}
	return Name{p.name.session, p.name.seq, g.proposals.session.lowest(p.name)}, true
}

// lowest is a number below which the session of a name wants no results any more.
func (s *session) lowest(n name) uint64 {
	if n.session != s.id {
		return 1 // of a session that was dropped: its window is not known any more
	}
	return min(s.low, n.seq)
}

// openedFor answers those who asked for the session that an entry opened.
func (g *Group) openedFor(o outcome) {
	for _, p := range g.proposals.byName {
		if p.open != nil && sameOpening(p.open, o.open) {
			g.drop(p)
			g.forget(p)
			g.out.Done = append(g.out.Done, Done{Token: p.token, Name: Name{Session: o.name.session}})
		}
	}
}

func sameOpening(a, b *grouppb.OpenSession) bool {
	return id.Node(a.GetNode()) == id.Node(b.GetNode()) && a.GetBoot() == b.GetBoot() && a.GetNonce() == b.GetNonce()
}

// foreignApplied answers a proposal that has its name from elsewhere.
func (g *Group) foreignApplied(p *proposal, o outcome) {
	switch {
	case o.expired && p.attempts == 1:
		g.answer(p, nil, ErrSessionExpired)
	case o.expired, o.forgotten:
		g.answer(p, nil, ErrOutcomeUnknown)
	default:
		g.answer(p, o.result, nil)
	}
}

func (p *proposal) mustEncode(low uint64) []byte {
	raw, err := p.encode(low)
	if err != nil {
		panic(fmt.Sprintf("raftgroup: encode a proposal: %v", err)) // only plain fields: our bug
	}
	return raw
}

func (p *proposal) entry() *raftpb.Entry {
	kind := raftpb.EntryNormal
	if p.change != nil {
		kind = raftpb.EntryConfChangeV2
	}
	return &raftpb.Entry{Type: kind.Enum(), Data: p.data}
}
