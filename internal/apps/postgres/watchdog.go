package postgres

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/panics"
)

// Patroni only checks that PostgreSQL answers a read. So the node beside each member probes it with a write, and
// escalates by the number of rounds in a row without one. Rounds are counted, not timed, so a pause of the node is no
// stall.
const (
	probeInterval = 5 * time.Second
	// probeTimeout is long, because each probe that is given up leaves a blocked server process behind.
	probeTimeout  = 2 * time.Minute
	reportRounds  = 2
	restartRounds = 6
	moveRounds    = 12
	// remedyPause is the least time between two restarts of a member, and between two moves of a cluster's primary.
	remedyPause = 10 * time.Minute
	// demotionWait is how long Patroni has to notice that it has lost the leader key: two of its loops.
	demotionWait = 7 * time.Second
	// restartPrefix and a member's name are the leader during that time. No member's name has a hyphen.
	restartPrefix = "restarting-"
)

// stallCounter counts the rounds in a row in which a server has not written.
type stallCounter struct{ rounds int }

// observe takes a round's outcome. A server that is down begins no stall, and ends none: it may be restarting in vain.
func (s *stallCounter) observe(outcome probeOutcome) {
	switch {
	case outcome == probePassed:
		s.rounds = 0
	case outcome == probeStalled || s.rounds >= reportRounds:
		s.rounds++
	default:
		s.rounds = 0
	}
}

// memberWatchdog watches the member of one cluster on this machine.
type memberWatchdog struct {
	stall     stallCounter
	probe     writeProbe
	pending   chan probeOutcome // of the probe that is under way; nil: there is none
	restarted time.Time
	// isCleared says that the cluster's keys report no stall of this member.
	isCleared bool
}

// RunWatchdog watches the members on the machine of a node, until ctx ends.
func (s *Service) RunWatchdog(ctx context.Context, node string) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	watchdogs := map[string]*memberWatchdog{}
	for sleep(ctx, probeInterval) {
		all, _ := clusters.List(s.Catalog.View()) // the status reports the error
		current := map[string]*memberWatchdog{}
		for _, c := range all {
			i := slices.IndexFunc(c.Members, func(m memberRecord) bool { return m.Node == node })
			if i < 0 {
				continue
			}
			w := cmp.Or(watchdogs[c.Name], new(memberWatchdog))
			current[c.Name] = w
			w.nextRound(ctx, c, &probes)
			if err := s.escalate(ctx, c, c.Members[i].Name, w); err != nil && ctx.Err() == nil {
				s.Logger.LogAttrs(ctx, slog.LevelWarn, "a stalled PostgreSQL server could not be handled",
					slog.String("cluster", c.Name), slog.Any("error", err))
			}
		}
		watchdogs = current
	}
	return nil
}

// nextRound counts the last probe, and begins another one unless that is still under way.
func (w *memberWatchdog) nextRound(ctx context.Context, c *clusterRecord, probes *sync.WaitGroup) {
	if w.pending != nil {
		select {
		case outcome := <-w.pending:
			w.stall.observe(outcome)
		default:
			w.stall.observe(probeStalled)
			return
		}
	}
	done := make(chan probeOutcome, 1)
	w.pending = done
	probes.Go(func() {
		defer close(done)
		defer panics.Recover("PostgreSQL probe", nil)
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		done <- w.probe.run(ctx, c)
	})
}

// escalate reports a primary's stall, then restarts it, and then moves its role.
func (s *Service) escalate(ctx context.Context, c *clusterRecord, member string, w *memberWatchdog) error {
	rounds := w.stall.rounds
	if rounds < reportRounds && w.isCleared {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, editTimeout)
	defer cancel()
	sinceRestart := time.Since(w.restarted)
	found := stallState{
		member: member, rounds: rounds, mayRestart: sinceRestart > remedyPause, isRestarting: sinceRestart < demotionWait,
	}
	var done remedy
	err := s.editKeys(ctx, c, func(k *clusterKeys) { done = k.handleStall(found, time.Now()) })
	w.isCleared = err == nil && rounds < reportRounds
	if err != nil && rounds >= reportRounds { // else the next round tries again
		return err
	}
	if err == nil && done == remedyRestart {
		w.restarted = time.Now()
	}
	if err == nil && done != "" {
		s.Logger.LogAttrs(ctx, slog.LevelWarn, "PostgreSQL's primary does not write", slog.String("cluster", c.Name),
			slog.String("remedy", string(done)))
	}
	return nil
}

// stallState is what a node knows of its member.
type stallState struct {
	member                   string
	rounds                   int
	mayRestart, isRestarting bool
}

// remedy is what a round does about a stall.
type remedy string

const (
	remedyRestart remedy = "restart"
	remedyMove    remedy = "promote the synchronous standby"
)

// handleStall records whether a member is a stalled primary, and changes the leader key when a remedy is due.
//
// Patroni's own restart and switchover begin with a checkpoint, for which they wait for ever. A Patroni that has lost
// the leader key stops its server at once, kills it if need be, and starts it as a standby. So a restart takes the key
// away and gives it back. It keeps the member's lease meanwhile, and expires if that Patroni hangs.
func (k *clusterKeys) handleStall(found stallState, now time.Time) (done remedy) {
	state := parsePatroni(k.values)
	isStalled := found.rounds >= reportRounds
	isLeader := state.leader == found.member
	switch {
	case state.leader == restartPrefix+found.member:
		isLeader = true
		if !isStalled || !found.isRestarting {
			k.putLeader(found.member, k.leases["leader"])
		}
	case !isLeader || state.paused:
	case found.rounds >= moveRounds && k.promoteSyncStandby(state, now):
		isLeader = false
		done = remedyMove
	case found.rounds >= restartRounds && found.mayRestart:
		k.putLeader(restartPrefix+found.member, k.leases["leader"])
		done = remedyRestart
	}
	if isStalled && isLeader {
		k.put(stalledKey, found.member)
	} else if k.get(stalledKey) == found.member {
		k.remove(stalledKey)
	}
	return done
}

func (k *clusterKeys) putLeader(name string, lease int64) {
	k.put("leader", name)
	k.changes.Leases[k.fullName("leader")] = lease
}

// promoteSyncStandby gives the leader key to the synchronous standby, whose Patroni then promotes it. It has every
// acknowledged commit, and the former primary can acknowledge no more without it. Rewriting "sync" fails that primary's
// conditional write of another standby.
func (k *clusterKeys) promoteSyncStandby(state patroniState, now time.Time) (ok bool) {
	lastMove, _ := time.Parse(time.RFC3339, k.get(lastMoveKey)) // zero if there was none
	i := slices.IndexFunc(state.syncStandbys, func(name string) bool {
		return state.members[name].state == "running" && k.leases["members/"+name] != 0
	})
	if i < 0 || !state.strictSync || now.Sub(lastMove).Abs() < remedyPause {
		return false
	}
	successor := state.syncStandbys[i]
	k.putLeader(successor, k.leases["members/"+successor])
	k.putJSON("sync", map[string]any{"leader": successor, "sync_standby": state.leader})
	k.put(lastMoveKey, now.UTC().Format(time.RFC3339))
	return true
}
