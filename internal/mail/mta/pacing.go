package mta

import (
	"context"
	"errors"
	"slices"
	"time"

	"grange/internal/lib/lru"
	"grange/internal/lib/timestamp"
	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/outbound"
	"grange/internal/mail/mta/pace"
	"grange/internal/mail/mta/queue"
	"grange/internal/store/db"
)

const (
	serverPartition = "servers"
	maxKnownLanes   = 10_000
	// otherSiteTurn is how long a node leaves a destination to another site before it looks again.
	otherSiteTurn = 30 * time.Second
	// maxRetryByAge bounds the pause that the age of a message adds to that of its server; see retryPause.
	maxRetryByAge = 5 * time.Minute
)

// pacing keeps a node within the limits of the receiving servers, without tying up the workers of its queue.
type pacing struct {
	pacer *pace.Pacer
	pool  *outbound.Pool
	// lanes says where the last attempt for a destination has led. It only spares the queue claims that would be in vain.
	lanes lru.Cache[laneKey, laneState]
}

type laneKey struct{ exit, destination string }

type laneState struct {
	server      pace.Server
	closedUntil time.Time // another site sends until then
}

func (m *MTA) newPacing() *pacing {
	p := &pacing{pacer: pace.New(pace.Options{
		Now: m.o.Now, Update: m.updateServer,
		Failed: func(err error) { m.warn(context.Background(), "connection limits", err) },
	})}
	p.pool = outbound.NewPool(&m.o.Network, p.pacer, m.o.Now)
	p.lanes.MaxCost = maxKnownLanes
	return p
}

var serverStates = db.Table[pace.State]{}

// updateServer deletes the row of a server of which nothing is left to say.
func (m *MTA) updateServer(ctx context.Context, server string, change func(*pace.State) bool) error {
	if m.isProvisional(serverPartition) {
		return upsertProvisional(m.provisional, rowAddress{serverPartition, server}, change)
	}
	p, err := m.partition(ctx, serverPartition)
	if err != nil {
		return err
	}
	return db.Transact(ctx, p, func(tx *db.Txn) error {
		state, err := serverStates.Get(ctx, tx, server)
		if errors.Is(err, db.ErrNotFound) {
			state = &pace.State{}
		} else if err != nil {
			return err
		}
		switch {
		case !change(state):
		case state.IsZero():
			serverStates.Delete(tx, server)
		default:
			serverStates.Put(tx, server, state)
		}
		return nil
	})
}

func (m *MTA) expireServers(ctx context.Context) error {
	return deleteRows(ctx, m, serverPartition, func(_ string, s *pace.State) bool {
		s.Expire(m.o.Now())
		return s.IsZero()
	})
}

// gate is queue.Options.Gate.
func (m *MTA) gate(exit, destination string, bulk bool) queue.Gate {
	lane, _ := m.pacing.lanes.Get(laneKey{exit, destination})
	switch {
	case timestamp.Pending(lane.closedUntil, m.o.Now(), otherSiteTurn):
		return queue.Gate{Server: destination}
	case lane.server.Name == "":
		return queue.Gate{}
	}
	return queue.Gate{Server: lane.server.Name, Workers: m.pacing.pacer.Workers(lane.server, bulk)}
}

// errNotTried reports that an entry has to wait for its turn, or for another node. That is no attempt.
var errNotTried = errors.New("mta: the message was not tried")

// leaveToOtherSite keeps this node from claiming entries for the same destination for a while.
func (m *MTA) leaveToOtherSite(c *claim) error {
	m.pacing.lanes.Put(laneKey{c.Exit, c.Destination}, laneState{closedUntil: m.o.Now().Add(otherSiteTurn)})
	return errNotTried
}

// sendPaced gives a status for each recipient, or errNotTried.
func (m *MTA) sendPaced(ctx context.Context, c *claim, a *outbound.Attempt) ([]*dsn.Status, error) {
	statuses, server := m.pacing.pool.Send(ctx, a, c.Bulk)
	m.pacing.lanes.Put(laneKey{c.Exit, c.Destination}, laneState{server: server})
	// When the sender is to be told that the message is late or has failed, waiting counts as an attempt.
	age := m.ageOf(c)
	toBeTold := age > giveUpAfter || age > warnAfter && !c.Job.Warned && c.Job.Person != ""
	if statuses[0] == pace.ErrBusy && !toBeTold {
		return nil, errNotTried
	}
	if slices.ContainsFunc(statuses, (*dsn.Status).OK) {
		for i, s := range statuses {
			if !s.Permanent() && s.Cause() == dsn.TooManyRecipients { // RFC 5321, 4.5.3.1.10
				statuses[i] = s.RetryIn(0)
			}
		}
	}
	return statuses, nil
}

// serverPause is the shortest RetryAfter of the recipients who wait; 0: none has one.
func (j *job) serverPause() (pause time.Duration) {
	for _, to := range j.Recipients {
		if to.Last != nil && to.Last.RetryAfter > 0 && (pause == 0 || to.Last.RetryAfter < pause) {
			pause = to.Last.RetryAfter
		}
	}
	return pause
}

// retryPause is the time until the next attempt. It doubles with the attempts, unless the server was the cause. Even
// then it grows with the age, for a message that is refused again and again while others get through.
func (j *job) retryPause(age time.Duration) time.Duration {
	if pause := j.serverPause(); pause > 0 {
		return max(pause, min(age/10, maxRetryByAge))
	}
	return min(firstPause<<min(max(j.Attempts-1, 0), 10), longestPause)
}

// resumeSending ends the pauses of all servers, and has the routes that were refused tried again.
func (m *MTA) resumeSending(ctx context.Context) error {
	m.provisional.rows.DeleteFunc(func(at rowAddress) bool { return at.partition == serverPartition })
	p, err := m.partition(ctx, serverPartition)
	if err != nil {
		return err
	}
	var paused []string
	err = serverStates.Scan(ctx, p, "", func(server string, s *pace.State) error {
		if s.PausedUntil.After(m.o.Now()) {
			paused = append(paused, server)
		}
		return nil
	})
	for _, server := range paused {
		err = errors.Join(err, m.updateServer(ctx, server, func(s *pace.State) bool {
			s.PausedUntil = time.Time{}
			s.Spacing = min(s.Spacing, time.Second)
			return true
		}))
	}
	m.changeRefusals(ctx, func(l refusalList) (refusalList, bool) {
		for _, r := range l {
			r.Retry = true
		}
		return l, len(l) > 0
	})
	m.pacing.forget()
	return err
}

// forget drops what this node remembers of servers and routes.
func (p *pacing) forget() {
	p.pacer.Resume()
	p.pool.Forget()
	p.lanes.Clear()
}
