package raftgroup

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/raftgroup/grouppb"
	"grange/internal/raft/transport"
)

// The methods of calls between hosts, and the version of their messages.
const (
	methodPropose = "group/propose"
	methodSession = "group/session"

	callVersion = 1
)

// versioned is a message of a call.
type versioned interface {
	proto.Message
	GetVersion() uint32
}

// ErrNewerCall reports a request or an answer of a newer program.
var ErrNewerCall = errors.New("raftgroup: message of a newer version")

func checkVersion(m versioned) error {
	if v := m.GetVersion(); v != callVersion {
		return fmt.Errorf("%w: version %d", ErrNewerCall, v)
	}
	return nil
}

// Handlers serve the calls of hosts that have no replica of a group.
func (h *Host) Handlers() map[string]transport.Handler {
	return map[string]transport.Handler{methodPropose: h.servePropose, methodSession: h.serveSession}
}

// ErrorCodes say how this package's errors travel between nodes.
func ErrorCodes() transport.ErrorCodes {
	return transport.ErrorCodes{
		transport.Sentinel("group/stopped", ErrStopped),
		transport.Sentinel("group/unknown", ErrUnknownGroup),
		transport.Sentinel("group/quarantined", ErrQuarantined),
		transport.Sentinel("group/too-large", ErrTooLarge),
		transport.Sentinel("group/outcome-unknown", ErrOutcomeUnknown),
		transport.Sentinel("group/session-expired", core.ErrSessionExpired),
		transport.Sentinel("group/change-refused", ErrChangeRefused),
		transport.Sentinel("group/not-leader", ErrNotLeader),
		transport.Sentinel("group/newer", ErrNewerCall),
		transport.Sentinel("group/snapshot-broken", core.ErrBrokenStream),
		transport.Sentinel("group/snapshot-busy", ErrSnapshotBusy),
		transport.Sentinel("group/snapshot-unwanted", ErrSnapshotUnwanted),
		transport.Sentinel("group/no-room", ErrNoRoom),
		transport.Sentinel("group/full", ErrFull),
	}
}

func (h *Host) servePropose(ctx context.Context, from id.Node, request []byte) ([]byte, error) {
	req := new(grouppb.ProposeRequest)
	if err := readRequest(request, req); err != nil {
		return nil, err
	}
	g, n := id.Group(req.GetGroup()), core.Name{Session: req.GetSession(), Seq: req.GetSeq(), Low: req.GetLow()}
	switch {
	case n.Session == 0 || n.Seq == 0 || n.Low == 0 || n.Low > n.Seq:
		return nil, fmt.Errorf("propose in group %s: bad name %v", g, n)
	case len(req.GetCommand()) > CommandBytesMax:
		return nil, fmt.Errorf("propose %d bytes in group %s: %w", len(req.GetCommand()), g, ErrTooLarge)
	}
	if h.opt.Admits != nil {
		if err := h.opt.Admits(from, g, req.GetCommand()); err != nil {
			return nil, err
		}
	}
	if err := h.mayPropose(ctx, g); err != nil {
		return nil, err
	}
	ctx, span := h.traced(ctx, "group propose", g)
	d, err := h.slotted(ctx, g, event{kind: proposeAs, command: req.GetCommand(), name: n})
	span.End(err)
	if err != nil {
		return nil, err
	}
	return proto.Marshal(&grouppb.ProposeAnswer{Version: callVersion, Result: d.Result})
}

func (h *Host) serveSession(ctx context.Context, from id.Node, request []byte) ([]byte, error) {
	req := new(grouppb.SessionRequest)
	if err := readRequest(request, req); err != nil {
		return nil, err
	}
	d, err := h.slotted(ctx, id.Group(req.GetGroup()), event{
		kind: openSession, node: from, boot: req.GetBoot(), nonce: req.GetNonce(),
	})
	if err != nil {
		return nil, err
	}
	return proto.Marshal(&grouppb.SessionAnswer{Version: callVersion, Session: d.Name.Session})
}

func readRequest(raw []byte, into versioned) error {
	if err := proto.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("read %T: %w", into, err)
	}
	return checkVersion(into)
}

// admits tells why what a node forwards to the leader of a group may not come into the log.
func (h *Host) admits(from id.Node, p core.Parcel) error {
	if h.opt.Admits == nil {
		return nil
	}
	for _, e := range p.Message.Forward {
		command, ok, err := core.CommandIn(e)
		if ok {
			err = h.opt.Admits(from, p.Group, command)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
