package reach

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"grange/internal/lib/id"
)

// maxParallelProbes bounds the sockets of one request.
const maxParallelProbes = 64

// probeRequest asks a node of another zone to probe the caller.
type probeRequest struct {
	// Heartbeat brings the caller's report, which must list the targets.
	Heartbeat heartbeat `json:"heartbeat"`
	Targets   []Target  `json:"targets"`
}

// probeResponse has an outcome for each target of the request.
type probeResponse struct {
	Outcomes []Outcome `json:"outcomes"`
}

var errProbing = errors.New("reach: a probe for this node is under way")

// serveProbe probes the caller. This is the only place where a node connects to an address because another asks.
func (m *Monitor) serveProbe(ctx context.Context, from id.Node, raw []byte) ([]byte, error) {
	var request probeRequest
	if err := json.Unmarshal(raw, &request); err != nil {
		return nil, fmt.Errorf("reach: decode probe request: %w", err)
	}
	if err := m.receive(from, request.Heartbeat); err != nil {
		return nil, err
	}
	job, err := m.admitProbe(from, request.Targets)
	if err != nil {
		return nil, err
	}
	defer job.caller.probing.Store(false)
	return json.Marshal(probeResponse{job.run(ctx)})
}

// probeJob is one admitted request.
type probeJob struct {
	m       *Monitor
	caller  *peerState
	probed  NodeView // the caller
	own     NodeView
	targets []Target
}

// admitProbe refuses targets that the caller has not reported as its own, and a second request at a time.
func (m *Monitor) admitProbe(from id.Node, targets []Target) (*probeJob, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	caller := m.mu.peers[from]
	if caller == nil || len(targets) > MaxAddresses*maxPorts {
		return nil, errBadMessage
	}
	for _, t := range targets {
		if caller.lease.report.find(t) == nil {
			return nil, fmt.Errorf("reach: port %d of %s is not in the caller's report", t.Port, t.IP)
		}
	}
	if caller.probing.Swap(true) {
		return nil, errProbing
	}
	self := m.mu.peers[m.o.Self]
	return &probeJob{
		m: m, caller: caller, targets: targets,
		probed: NodeView{ID: from, Zone: caller.Zone, Report: caller.lease.report},
		own:    NodeView{Zone: self.Zone, Report: self.lease.report},
	}, nil
}

func (j *probeJob) run(ctx context.Context) []Outcome {
	outcomes := make([]Outcome, len(j.targets))
	var probes errgroup.Group
	probes.SetLimit(maxParallelProbes)
	for i, t := range j.targets {
		probes.Go(func() error {
			outcomes[i] = j.probe(ctx, t)
			return nil
		})
	}
	_ = probes.Wait() // none fails
	trusted := j.checkPaths(ctx, outcomes)
	for i, t := range j.targets {
		if failed(outcomes[i]) && !trusted[pathTo(t)] {
			outcomes[i] = Unable
		}
	}
	return outcomes
}

func failed(o Outcome) bool { return o == Foreign || o == Refused || o == TimedOut }

func (j *probeJob) probe(ctx context.Context, t Target) Outcome {
	behindSameRouter := slices.ContainsFunc(j.own.Addresses, func(a AddressReport) bool {
		return a.IP == t.IP && a.Source != FromSetting
	})
	if j.m.o.Dial == nil || j.own.Zone == j.probed.Zone || behindSameRouter {
		return Unable
	}
	answer, outcome := sendProbe(ctx, j.m.o.Dial, j.m.o.Key, t)
	configured := j.probed.find(t).Source == FromSetting
	switch {
	case outcome != Answered:
		return outcome
	case answer.service != t.Service:
		return Foreign
	case answer.node == j.probed.ID.String():
		if !configured { // a relay may put its own address in place of ours
			j.m.observe(j.probed.ID, answer.source)
		}
		return Answered
	case configured && j.m.zoneOf(answer.node) != j.probed.Zone: // a relay that several zones share
		return Answered
	}
	return Misrouted
}

// checkPaths tells for each path with a failure whether this node's own uplink is known to work on it.
func (j *probeJob) checkPaths(ctx context.Context, outcomes []Outcome) map[probePath]bool {
	works := map[probePath]*atomic.Bool{}
	for i, t := range j.targets {
		if outcomes[i] == Answered || outcomes[i] == Misrouted {
			works[pathTo(t)] = new(atomic.Bool)
			works[pathTo(t)].Store(true)
		}
	}
	var probes sync.WaitGroup
	for i, t := range j.targets {
		path := pathTo(t)
		if !failed(outcomes[i]) || works[path] != nil {
			continue
		}
		result := new(atomic.Bool)
		works[path] = result
		controls := j.m.Snapshot().controls(path, j.own, j.probed)
		result.Store(len(controls) == 0 && path.trustedWithoutControl())
		for _, control := range controls {
			probes.Go(func() {
				if _, outcome := sendProbe(ctx, j.m.o.Dial, j.m.o.Key, control); outcome == Answered {
					result.Store(true)
				}
			})
		}
	}
	probes.Wait()
	trusted := map[probePath]bool{}
	for path, result := range works {
		trusted[path] = result.Load()
	}
	return trusted
}
