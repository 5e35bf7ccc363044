package mta

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/cadence"
	"grange/internal/lib/panics"
	"grange/internal/lib/timestamp"
	"grange/internal/mail/mta/mtasts"
)

const (
	flushEvery  = time.Second
	choresEvery = 15 * time.Minute
)

// Run sends what is queued, writes traces and does the chores, until ctx ends. It only waits while there is no domain.
func (m *MTA) Run(ctx context.Context) {
	var running sync.WaitGroup
	tick := cadence.NewTicker(flushEvery)
	defer tick.Stop()
	for started, announced := false, false; ; {
		if started {
			m.warn(ctx, "traces", m.guardedFlush(ctx))
		} else if m.isSetUp() {
			started = true
			running.Go(func() { m.queue.Run(ctx) })
			running.Go(func() { m.pacing.pacer.Run(ctx) })
			running.Go(func() { m.keepHouse(ctx) })
			running.Go(func() { m.runTallyFlush(ctx) })
		}
		if started && !announced {
			isStored := m.hasFormatFive()
			announced = m.announceSender(ctx, true) == nil && isStored
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if running.Wait(); started {
				last, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
				m.warn(last, "traces", m.guardedFlush(last))
				m.pacing.pacer.Close(last)
				m.warn(last, "queue", m.announceSender(last, false))
				cancel()
			}
			return
		}
	}
}

// isSetUp tells that a mail domain was ever added.
func (m *MTA) isSetUp() bool {
	defer panics.Recover("mail queue", nil)
	s, _ := loadSecret(m.o.Catalog.View())
	return s != nil
}

func (m *MTA) guardedFlush(ctx context.Context) error {
	return panics.Do("mail traces", func() error { return m.flush(ctx) })
}

func (m *MTA) keepHouse(ctx context.Context) {
	for tick := time.Tick(choresEvery); ; {
		select {
		case <-tick:
			m.warn(ctx, "chores", panics.Do("mail chores", func() error { return m.chores(ctx) }))
		case <-ctx.Done():
			return
		}
	}
}

// duty says which node does the chores, so that a problem is told once. Two at a time do no harm.
type duty struct {
	Node string    `json:"node"`
	Last time.Time `json:"last"`
}

// chores are done once an hour by one node, and each time while it knows of a problem.
func (m *MTA) chores(ctx context.Context) error {
	now, due := m.o.Now(), false
	if !m.o.Store.TimeConfirmed() {
		return nil
	}
	err := upsertRow(ctx, m, "chores", "duty", func(d *duty) bool {
		since, known := now.Sub(d.Last).Abs(), m.problems.Load()
		if due = since >= time.Hour || known == nil || len(*known) > 0; d.Node != m.o.Node {
			due = since >= 2*time.Hour
			m.problems.Store(nil)
		}
		*d = duty{m.o.Node, now}
		return due
	})
	if err != nil || !due {
		return err
	}
	m.problems.CompareAndSwap(nil, &[]Check{})
	domains, err := m.Domains(ctx)
	for _, d := range domains {
		if d.NextKey == nil && (now.Sub(d.Key.Since) > keyLife || timestamp.InFuture(d.Key.Since, now)) {
			err = errors.Join(err, m.RotateKey(ctx, itself, d.Name))
		}
	}
	if m.o.Host != unnamed { // else somebody is only trying it out
		_, failure := m.Check(ctx, "")
		err = errors.Join(err, failure)
	}
	return errors.Join(err, m.expire(ctx), m.queue.Tidy(ctx), m.expireServers(ctx),
		deleteRows(ctx, m, policyPartition, func(_ string, c *mtasts.Cached) bool { return c.Expired(now) }),
		deleteRows(ctx, m, usagePartition, func(_ string, u *usage) bool {
			return !slices.ContainsFunc(u.Periods, func(p period) bool { return now.Sub(p.Start) < 7*day })
		}), m.sendTLSReports(ctx), m.sendDMARCReports(ctx))
}

// Problems are those that the last check has found. Only the node that does the chores has any.
func (m *MTA) Problems() (all []Check, onDuty bool) {
	if known := m.problems.Load(); known != nil {
		return *known, true
	}
	return nil, false
}
