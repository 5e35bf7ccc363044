package reach

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

const (
	// maxProbers is how many zones are asked in a round.
	maxProbers = 3
	// roundTimeout covers a probe, its control probe and the call.
	roundTimeout = 2*probeTimeout + 2*time.Second
)

// probeRound is what is asked of each prober at one time.
type probeRound struct {
	began    time.Time
	complete bool // it has all ports
	orders   []probeOrder
	requests map[id.Node]*probeRequest
}

// planRoundLocked returns the round that is due, or nil.
func (m *Monitor) planRoundLocked(now time.Time) *probeRound {
	round := &probeRound{began: now, complete: m.mu.recheckWanted, requests: map[id.Node]*probeRequest{}}
	m.mu.recheckWanted = false
	if round.complete {
		m.mu.own.recheck(now)
	}
	round.orders = m.mu.own.due(now)
	if len(round.orders) == 0 {
		return nil
	}
	probers := m.chooseProbersLocked(now)
	for _, order := range round.orders {
		asked := probers
		if order.witness != (id.Node{}) {
			asked = []id.Node{order.witness}
		}
		for _, prober := range asked {
			p := m.mu.peers[prober]
			if p == nil {
				continue
			}
			if round.requests[prober] == nil {
				round.requests[prober] = &probeRequest{Heartbeat: m.heartbeatLocked(p)}
			}
			round.requests[prober].Targets = append(round.requests[prober].Targets, order.Target)
		}
	}
	return round
}

// chooseProbersLocked returns one node from each of some other zones. The choice rotates, so that in a large cluster
// the few nodes that have IPv6 or outgoing port 25 get their turn.
func (m *Monitor) chooseProbersLocked(now time.Time) (probers []id.Node) {
	zones := []string{m.mu.peers[m.o.Self].Zone}
	m.mu.rounds++
	for i := range m.mu.members {
		member := m.mu.members[(i+m.mu.rounds)%len(m.mu.members)]
		speaksProtocol := !m.mu.peers[member.ID].lease.expired(now)
		if member.Connected && speaksProtocol && !slices.Contains(zones, member.Zone) && len(probers) < maxProbers {
			zones = append(zones, member.Zone)
			probers = append(probers, member.ID)
		}
	}
	return probers
}

// runRound asks the probers and records what they found. A prober that does not answer has no say.
func (m *Monitor) runRound(ctx context.Context, round *probeRound) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	results := map[Target][]probeResult{}
	var calls sync.WaitGroup
	for prober, request := range round.requests {
		calls.Go(func() {
			var response probeResponse
			if err := call(ctx, m.o.Direct, prober, methodProbe, request, &response); err != nil {
				return
			}
			m.mu.Lock()
			defer m.mu.Unlock()
			for i, outcome := range response.Outcomes[:min(len(response.Outcomes), len(request.Targets))] {
				results[request.Targets[i]] = append(results[request.Targets[i]], probeResult{prober, outcome})
			}
		})
	}
	calls.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	for _, order := range round.orders {
		m.mu.own.record(order, results[order.Target], now)
	}
	m.mu.probing = false
	if round.complete {
		m.mu.lastRecheck = round.began
	}
	if len(round.requests) > 0 {
		m.Wake()
	}
}

func call(ctx context.Context, caller transport.Caller, to id.Node, method string, request, response any) error {
	raw, err := json.Marshal(request)
	if err != nil {
		return err
	}
	if raw, err = caller.Call(ctx, to, method, raw); err != nil {
		return err
	}
	return json.Unmarshal(raw, response)
}
