package dnsprovider

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/libdns/libdns"

	"grange/internal/dns/dnsprovider/backend"
	"grange/internal/lib/cadence"
	"grange/internal/lib/panics"
)

const (
	// pollInterval is how often the wanted records are computed. The provider is called only when they have changed.
	pollInterval = time.Second
	// syncTimeout ends a sync. One that takes longer, such as the first of a large zone, goes on with the next.
	syncTimeout = 2 * time.Minute
	// recheckAfter is when a zone is read again after a change, or after this node became the writer: the requests of a
	// former writer have arrived by then.
	recheckAfter = syncTimeout + 30*time.Second
	// driftInterval is how often a zone is read to find what others have changed.
	driftInterval = time.Hour

	minRetryDelay = 5 * time.Second
	maxRetryDelay = time.Minute
)

// zoneWorker is the goroutine that keeps one zone current.
type zoneWorker struct {
	generation uint64
	account    backend.Account
	stop       context.CancelFunc
}

// Run keeps the applied zones current while this node is the writer. It returns nil when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	workers := map[string]zoneWorker{}
	tick := cadence.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		zones := s.zonesToWrite()
		for name, w := range workers {
			if z, ok := zones[name]; !ok || z.Generation != w.generation || z.Account != w.account {
				w.stop()
				delete(workers, name)
			}
		}
		for name, z := range zones {
			if _, ok := workers[name]; !ok {
				workers[name] = s.startWorker(ctx, &running, z)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (s *Service) zonesToWrite() map[string]*storedZone {
	zones, _ := s.localZones() // List reports those that cannot be read
	if len(zones) == 0 || !s.o.IsWriter() {
		return nil
	}
	applied := map[string]*storedZone{}
	for _, z := range zones {
		if s.isApplied(z) {
			applied[z.Zone] = z
		}
	}
	return applied
}

func (s *Service) startWorker(ctx context.Context, running *sync.WaitGroup, z *storedZone) zoneWorker {
	ctx, stop := context.WithCancel(ctx)
	running.Go(func() {
		var schedule syncSchedule
		tick := cadence.NewTicker(pollInterval)
		defer tick.Stop()
		for {
			panics.Run("DNS provider", func() { s.poll(ctx, z, &schedule) })
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
	return zoneWorker{generation: z.Generation, account: z.Account, stop: stop}
}

// syncSchedule decides when a zone is synced.
type syncSchedule struct {
	wanted     [sha256.Size]byte // the fingerprint of the records at the last sync
	due        time.Time         // of the next sync, if the records stay the same
	notBefore  time.Time         // even if they change
	retryDelay time.Duration
}

// poll syncs the zone if its records have changed or a sync is due.
func (s *Service) poll(ctx context.Context, z *storedZone, schedule *syncSchedule) {
	wanted, _ := s.wanted(ctx, z) // the sync meets the same error, and reports it
	fingerprint := fingerprintOf(wanted)
	changed := fingerprint != schedule.wanted
	if time.Now().Before(schedule.notBefore) || !changed && time.Now().Before(schedule.due) {
		return
	}
	schedule.wanted = fingerprint
	schedule.due = time.Now().Add(maxRetryDelay) // in case of a panic
	result := s.sync(ctx, z.Zone)
	if ctx.Err() != nil {
		return
	}
	if result.wanted != nil {
		schedule.wanted = fingerprintOf(result.wanted)
	}
	result.err = cmp.Or(result.err, s.storeOutcome(ctx, z, result))
	s.report(ctx, z.Zone, result)
	schedule.after(result.err, changed || schedule.retryDelay > 0, time.Now())
}

func fingerprintOf(records []libdns.RR) (sum [sha256.Size]byte) {
	h := sha256.New()
	for _, r := range records {
		fmt.Fprintf(h, "%q %q %q %d\n", r.Name, r.Type, r.Data, r.TTL)
	}
	h.Sum(sum[:0])
	return sum
}

// after plans the next sync. A recheck is never followed by another one, so a provider that alters what it is sent
// costs one write an hour.
func (c *syncSchedule) after(err error, recheck bool, now time.Time) {
	if err == nil {
		c.retryDelay = 0
		c.due = now.Add(driftInterval)
		if recheck {
			c.due = now.Add(recheckAfter)
		}
		return
	}
	// Repeating a refused write often would use up deSEC's daily allowance, which a failover may need.
	longest := maxRetryDelay
	if _, ok := errors.AsType[*backend.RefusedError](err); ok {
		longest = driftInterval
	}
	c.retryDelay = min(max(2*c.retryDelay, minRetryDelay), longest)
	c.due = now.Add(c.retryDelay)
	if limit, ok := errors.AsType[*backend.RateLimitError](err); ok {
		c.due = limit.RetryAt
		c.notBefore = limit.RetryAt
	}
}

// syncResult is how far a sync came.
type syncResult struct {
	wanted []libdns.RR
	limits backend.Limits
	plan   *syncPlan // nil: none was made
	err    error
}

func (s *Service) sync(ctx context.Context, zone string) syncResult {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	unlock, err := s.lockZone(ctx, zone)
	if err != nil {
		return syncResult{err: err}
	}
	defer unlock()
	z, revision, err := s.load(ctx, zone)
	if err != nil {
		return syncResult{err: err}
	}
	if !s.isApplied(z) { // it was removed and added again
		return syncResult{err: fmt.Errorf("%w: %s", ErrNotFound, zone)}
	}
	client, err := s.client(z.Account)
	if err != nil {
		return syncResult{err: err}
	}
	input, err := s.gather(ctx, client, z)
	if err != nil {
		return syncResult{err: err}
	}
	result := syncResult{wanted: input.wanted, limits: input.limits}
	result.plan, result.err = makePlan(input)
	if result.err == nil {
		result.err = s.carryOut(ctx, client, z, revision, result.plan)
	}
	return result
}

// carryOut stores the ledger, and only then changes the zone.
func (s *Service) carryOut(
	ctx context.Context, client *backend.Client, z *storedZone, revision uint64, plan *syncPlan,
) error {
	ledger, err := z.Ledger.next(plan.owned, time.Now())
	if err != nil {
		return err
	}
	interrupted := z.Writing
	if plan.writes() || !reflect.DeepEqual(ledger, z.Ledger) {
		z.Ledger = ledger
		z.Writing = interrupted || plan.writes()
		if err := s.save(ctx, z, revision); err != nil {
			return err
		}
	}
	if interrupted {
		if err := client.Publish(ctx, z.Zone); err != nil {
			return err
		}
	}
	return writeZone(ctx, client, z.Zone, plan)
}

// zoneWriter is what libdns offers for changing a zone.
type zoneWriter interface {
	libdns.RecordSetter
	libdns.RecordDeleter
}

// writeZone removes an RRset only after the others are written, so that a name that moves from one address family to
// the other is never without an address. One refused RRset does not hold up the rest.
func writeZone(ctx context.Context, w zoneWriter, zone string, plan *syncPlan) error {
	_, clearErr := w.DeleteRecords(ctx, zone, plan.clear)
	if !mayGoOn(clearErr) {
		return clearErr
	}
	_, setErr := w.SetRecords(ctx, zone, plan.set)
	if !mayGoOn(setErr) {
		return setErr
	}
	obsolete := plan.delete
	if setErr != nil {
		obsolete = exceptReplacedAddresses(plan)
	}
	_, deleteErr := w.DeleteRecords(ctx, zone, obsolete)
	if !mayGoOn(deleteErr) {
		return deleteErr
	}
	return cmp.Or(clearErr, setErr, deleteErr)
}

func mayGoOn(err error) bool {
	_, refused := errors.AsType[*backend.RefusedError](err)
	return err == nil || refused
}

// exceptReplacedAddresses returns the RRsets to delete, without the addresses of names that were to get new ones.
func exceptReplacedAddresses(plan *syncPlan) []libdns.Record {
	replaced := map[string]bool{}
	for _, r := range plan.set {
		if isAddress(r.RR()) {
			replaced[r.RR().Name] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(plan.delete), func(r libdns.Record) bool {
		return isAddress(r.RR()) && replaced[r.RR().Name]
	})
}

// maxErrorRunes keeps an outcome small.
const maxErrorRunes = 500

func (s *Service) storeOutcome(ctx context.Context, synced *storedZone, result syncResult) error {
	return s.update(ctx, synced.Zone, func(z *storedZone) error {
		if z.Generation == synced.Generation {
			z.noteOutcome(result)
		}
		return nil
	})
}

func (z *storedZone) noteOutcome(result syncResult) {
	o := &z.Outcome
	o.Generation = z.Generation
	if result.plan != nil {
		o.MinTTL = int(result.limits.MinTTL / time.Second)
		o.Held = len(result.plan.Held)
		o.Conflicts = len(result.plan.Conflicts)
		o.FirstConflict = ""
		if o.Conflicts > 0 {
			o.FirstConflict = result.plan.Conflicts[0].ID
		}
	}
	if result.err != nil {
		o.Error = fmt.Sprintf("%.*s", maxErrorRunes, result.err)
		return
	}
	o.Error = ""
	if z.Writing {
		o.Changed = time.Now().UTC().Truncate(time.Second)
	}
	z.Writing = false
}

func (s *Service) report(ctx context.Context, zone string, result syncResult) {
	var changes []RecordChange
	if result.plan != nil {
		changes = result.plan.Changes
	}
	if s.o.Synced != nil {
		s.o.Synced(zone, len(changes), result.err)
	}
	if result.err != nil {
		s.o.Logger.LogAttrs(ctx, slog.LevelWarn, "a zone could not be updated at its DNS provider",
			slog.String("dns_zone", zone), slog.Any("error", result.err))
		return
	}
	for _, c := range changes {
		s.o.Logger.LogAttrs(ctx, slog.LevelInfo, "changed a record at the DNS provider",
			slog.String("action", string(c.Action)), slog.String("name", c.Record.Name),
			slog.String("type", c.Record.Type), slog.String("data", c.Record.Data))
	}
}
