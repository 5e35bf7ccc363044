package reach

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

// heartbeat is both the request and the response of methodHeartbeat: one call renews the leases of both nodes.
type heartbeat struct {
	Version reportVersion `json:"version"`
	// Report is left out if the receiver is known to have this version.
	Report *Report `json:"report,omitempty"`
	// Have is the version of the receiver's report that the sender holds.
	Have reportVersion `json:"have"`
	// Seen is the address from which the sender sees the receiver's connections come.
	Seen netip.Addr `json:"seen,omitzero"`
	// From is the sender of a request by MethodRelayedHeartbeat.
	From id.Node `json:"from,omitzero"`
	// Recheck asks the receiver to have all its ports probed before it responds.
	Recheck bool `json:"recheck,omitempty"`
}

var errBadMessage = errors.New("reach: the message is not from a member, or is out of bounds")

// peerState is what the monitor keeps for one member, itself included.
type peerState struct {
	Member

	lease   reportLease
	has     reportVersion // of this node's report
	calling bool
	called  time.Time   // when the last call began
	failed  error       // how the last call ended
	probing atomic.Bool // this node is probing the member
}

// heartbeatDueLocked tells whether to call a member now.
func (m *Monitor) heartbeatDueLocked(p *peerState, now time.Time) bool {
	self := &m.mu.peers[m.o.Self].lease
	every := heartbeatEvery
	idle := len(self.report.Addresses)+len(p.lease.report.Addresses) == 0
	if idle || errors.Is(p.failed, transport.ErrUnknownMethod) { // an older release
		every = idleHeartbeatEvery
	}
	switch {
	case p.ID == m.o.Self || p.calling:
		return false
	case p.failed != nil:
		return now.Sub(p.called) >= every
	case p.has != self.version:
		return true
	case p.ID.String() < m.o.Self.String(): // the other node calls first, so that one call serves both
		every += tickEvery
	}
	return now.Sub(p.lease.heard) >= every && now.Sub(p.called) >= every
}

func (m *Monitor) heartbeatLocked(to *peerState) heartbeat {
	self := &m.mu.peers[m.o.Self].lease
	h := heartbeat{Version: self.version, Have: to.lease.version, Seen: to.From}
	if to.has != self.version {
		h.Report = new(self.report)
	}
	return h
}

// exchange sends a heartbeat and takes the one that comes back.
func (m *Monitor) exchange(ctx context.Context, to *peerState, member Member, request heartbeat) {
	caller, method := m.o.Direct, methodHeartbeat
	if !member.Connected {
		caller, method = m.o.Relayed, MethodRelayedHeartbeat
		request.From = m.o.Self
	}
	var response heartbeat
	err := call(ctx, caller, member.ID, method, request, &response)
	if err == nil {
		err = m.receive(member.ID, response)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	to.calling = false
	to.failed = err
}

// receive takes a member's heartbeat.
func (m *Monitor) receive(from id.Node, h heartbeat) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.mu.peers[from]
	if p == nil || from == m.o.Self || h.Report != nil && !h.Report.valid() {
		return errBadMessage
	}
	now := time.Now()
	news := h.Version != p.lease.version || p.lease.expired(now)
	p.lease.accept(h.Version, h.Report, now)
	p.has = h.Have
	p.failed = nil
	m.observeLocked(p, h.Seen)
	if news && h.Report != nil {
		m.publishLocked(now)
		m.Wake()
	}
	return nil
}

// heartbeatHandler serves heartbeats. In a relayed call the transport names the node that passed it on as the caller.
func (m *Monitor) heartbeatHandler(relayed bool) transport.Handler {
	return func(ctx context.Context, from id.Node, raw []byte) ([]byte, error) {
		var request heartbeat
		if err := json.Unmarshal(raw, &request); err != nil {
			return nil, fmt.Errorf("reach: decode heartbeat: %w", err)
		}
		if relayed {
			from = request.From
		}
		if err := m.receive(from, request); err != nil {
			return nil, err
		}
		if request.Recheck {
			m.recheckOwn(ctx)
		}
		return m.answerHeartbeat(from)
	}
}

func (m *Monitor) answerHeartbeat(to id.Node) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.mu.peers[to]
	if p == nil {
		return nil, errBadMessage
	}
	response := m.heartbeatLocked(p)
	p.has = response.Version // if the response is lost, the next heartbeat of the member corrects this
	return json.Marshal(response)
}

// observe notes the address from which a member has seen this node's connection come.
func (m *Monitor) observe(by id.Node, ip netip.Addr) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.mu.peers[by]; p != nil {
		m.observeLocked(p, ip)
	}
}

func (m *Monitor) observeLocked(by *peerState, ip netip.Addr) {
	if by.Zone != m.mu.peers[m.o.Self].Zone {
		m.mu.observed.note(by.ID, ip, time.Now())
	}
}
