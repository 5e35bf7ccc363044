package core

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/grouppb"
	"grange/internal/raft/transport"
)

// Parcel is a message with the group it belongs to.
type Parcel struct {
	Group   id.Group
	Message Message
}

// ErrBadFrame reports a frame that cannot be read.
var ErrBadFrame = errors.New("raftgroup: bad frame")

// EncodeFrame makes the bytes that carry parcels to one node. Heartbeats are put together in a compact form that
// keeps their read contexts.
func EncodeFrame(parcels []Parcel) ([]byte, error) {
	f := &grouppb.Frame{Version: recordVersion}
	for _, p := range parcels {
		if p.Message.Pulse != nil {
			f.Pulses = packPulse(f.Pulses, p)
			continue
		}
		if isHeartbeat(p.Message.Raft) {
			f.Heartbeats = append(f.Heartbeats, heartbeat(p))
			continue
		}
		m, err := encodeMessage(p)
		if err != nil {
			return nil, err
		}
		f.Messages = append(f.Messages, m)
	}
	raw, err := proto.Marshal(f)
	if err != nil {
		return nil, fmt.Errorf("encode frame: %w", err)
	}
	return raw, nil
}

func isHeartbeat(m *raftpb.Message) bool {
	return m != nil && (m.GetType() == raftpb.MsgHeartbeat || m.GetType() == raftpb.MsgHeartbeatResp)
}

func heartbeat(p Parcel) *grouppb.Heartbeat {
	m := p.Message.Raft
	return &grouppb.Heartbeat{
		Group: uint32(p.Group), From: m.GetFrom(), To: m.GetTo(), Term: m.GetTerm(), Commit: m.GetCommit(),
		Context: m.GetContext(), Response: m.GetType() == raftpb.MsgHeartbeatResp, Applied: p.Message.Applied,
		Leased: p.Message.Leased, Stable: p.Message.Stable,
	}
}

func encodeMessage(p Parcel) (*grouppb.Message, error) {
	out := &grouppb.Message{
		Group: uint32(p.Group), From: uint64(p.Message.From), To: uint64(p.Message.To),
		Leased: p.Message.Leased, Stable: p.Message.Stable,
		Applied: p.Message.Applied, AppliedTerm: p.Message.AppliedTerm,
	}
	switch {
	case p.Message.Introduction != nil, p.Message.Verdict != nil:
		out.Introduction, out.Verdict = p.Message.Introduction, p.Message.Verdict
		out.Body = &grouppb.Message_Leave{Leave: &grouppb.Leave{}}
	case p.Message.Leave != nil:
		out.Body = &grouppb.Message_Leave{Leave: p.Message.Leave}
	case p.Message.Raft != nil:
		raw, err := proto.Marshal(p.Message.Raft)
		if err != nil {
			return nil, fmt.Errorf("encode %s: %w", p.Message.Raft.GetType(), err)
		}
		out.Body = &grouppb.Message_Raft{Raft: raw}
	case p.Message.Refused:
		out.Body = &grouppb.Message_Refused{Refused: &grouppb.Refused{}}
	case p.Message.Lease != nil:
		out.Body = &grouppb.Message_Lease{Lease: p.Message.Lease}
	default:
		fwd := &grouppb.Forward{}
		for _, e := range p.Message.Forward {
			fwd.Proposals = append(fwd.Proposals, &grouppb.Proposal{Type: uint32(e.GetType()), Data: e.GetData()})
		}
		out.Body = &grouppb.Message_Forward{Forward: fwd}
	}
	return out, nil
}

// DecodeFrame reads what EncodeFrame made, heartbeats first and pulses last.
func DecodeFrame(raw []byte) ([]Parcel, error) {
	var f grouppb.Frame
	if err := proto.Unmarshal(raw, &f); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadFrame, err)
	}
	if f.GetVersion() != recordVersion {
		return nil, fmt.Errorf("%w: version %d, this program speaks %d", ErrBadFrame, f.GetVersion(), recordVersion)
	}
	out := make([]Parcel, 0, len(f.GetHeartbeats())+len(f.GetMessages()))
	for _, h := range f.GetHeartbeats() {
		out = append(out, decodeHeartbeat(h))
	}
	for _, m := range f.GetMessages() {
		p, err := decodeMessage(m)
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	for _, ps := range f.GetPulses() {
		var err error
		if out, err = unpackPulses(out, ps); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func decodeHeartbeat(h *grouppb.Heartbeat) Parcel {
	m := &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: new(h.GetFrom()), To: new(h.GetTo()), Term: new(h.GetTerm()),
	}
	if h.GetResponse() {
		m.Type = raftpb.MsgHeartbeatResp.Enum()
	} else {
		m.Commit = new(h.GetCommit())
	}
	if len(h.GetContext()) > 0 {
		m.Context = h.GetContext()
	}
	return Parcel{
		Group: id.Group(h.GetGroup()),
		Message: Message{
			From: id.Replica(h.GetFrom()), To: id.Replica(h.GetTo()), Raft: m,
			Applied: h.GetApplied(), Leased: h.GetLeased(), Stable: h.GetStable(),
		},
	}
}

func decodeMessage(m *grouppb.Message) (Parcel, error) {
	p := Parcel{
		Group: id.Group(m.GetGroup()),
		Message: Message{
			From: id.Replica(m.GetFrom()), To: id.Replica(m.GetTo()), Leased: m.GetLeased(), Stable: m.GetStable(),
			Applied: m.GetApplied(), AppliedTerm: m.GetAppliedTerm(),
		},
	}
	if m.GetIntroduction() != nil || m.GetVerdict() != nil {
		p.Message.Introduction, p.Message.Verdict = m.GetIntroduction(), m.GetVerdict()
		return p, nil
	}
	switch body := m.GetBody().(type) {
	case *grouppb.Message_Raft:
		p.Message.Raft = new(raftpb.Message)
		if err := proto.Unmarshal(body.Raft, p.Message.Raft); err != nil {
			return p, fmt.Errorf("%w: %w", ErrBadFrame, err)
		}
	case *grouppb.Message_Forward:
		p.Message.Forward = []*raftpb.Entry{}
		for _, e := range body.Forward.GetProposals() {
			p.Message.Forward = append(p.Message.Forward, &raftpb.Entry{
				Type: raftpb.EntryType(e.GetType()).Enum(), Data: e.GetData(),
			})
		}
	case *grouppb.Message_Refused:
		p.Message.Refused = true
	case *grouppb.Message_Lease:
		p.Message.Lease = body.Lease
	case *grouppb.Message_Leave:
		p.Message.Leave = body.Leave
	default:
		return p, fmt.Errorf("%w: message without a body", ErrBadFrame)
	}
	return p, nil
}

// Class says how urgent a parcel is: each class travels in its own order.
func (p Parcel) Class() transport.Class {
	switch {
	case p.Message.Forward != nil:
		return transport.Log
	case p.Message.Raft == nil:
		return transport.Control
	}
	if p.Message.Raft.GetType() == raftpb.MsgApp && !beginsTerm(p.Message.Raft) {
		return transport.Log
	}
	return transport.Control
}

// beginsTerm tells the first message of a new leader, which carries the empty entry of its term. Each replica gets one,
// and nothing else before it has answered: so the order of the log's messages is kept when this one takes the way that
// is always open.
func beginsTerm(m *raftpb.Message) bool {
	e := m.GetEntries()
	return len(e) == 1 && e[0].GetType() == raftpb.EntryNormal && len(e[0].GetData()) == 0
}

// Size is about the number of bytes that a parcel takes in a frame.
func (p Parcel) Size() int {
	n := 64
	for _, e := range p.Message.Forward {
		n += len(e.GetData())
	}
	for _, e := range p.Message.Raft.GetEntries() {
		n += len(e.GetData()) + 16
	}
	return n
}
