package alert

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/lib/panics"
	"grange/internal/lib/phrase"
	"grange/internal/lib/timestamp"
	"grange/internal/store/db"
)

const (
	// version is that of messages and of calls between nodes.
	version = 1
	// clusterTimeout is how long the catalog or another node is waited for.
	clusterTimeout = 3 * time.Second
	// probesWanted is at how many looks in a row a node without a majority must reach a target before it tells it. If its
	// own line was cut and is back, it finds the others in that time, and raises no false alarm.
	probesWanted = 4
	errorMax     = 300 // bytes
)

// FailingKind is the kind of the finding that a target, its subject, takes no messages. The other targets are told.
const FailingKind = "alerts-fail"

// entrySetting holds the ledger, by the key of each finding.
var entrySetting = db.Setting[Entry]{Prefix: catalog.AlertSettings + "entry/"}

// Catalog is what alerts need of a *catalog.Client.
type Catalog interface {
	View() catalog.View
	Read(ctx context.Context) (catalog.View, error)
	SetSetting(ctx context.Context, s catalog.SettingChange) (uint64, error)
}

// Options are the parts of Alerts. All are needed.
type Options struct {
	Catalog Catalog
	// Report tells how the cluster is. It must answer without a majority.
	Report func(ctx context.Context) Report
	Self   id.Node
	// Senders are the nodes that may send and seem to be up, in the same order on all nodes.
	Senders func() []id.Node
	// Call reaches [Alerts.Handle] of another node.
	Call func(ctx context.Context, to id.Node, request []byte) ([]byte, error)
	// Mail is the cluster's own mail server.
	Mail MailQueue
	// Delay is how long a trouble lasts before it is told, and how long it is gone before it is over.
	Delay time.Duration
	// Name is what messages call the cluster.
	Name     string
	Language func(code string) (phrase.Language, bool)
	Now      func() time.Time
	Logger   *slog.Logger
}

// Alerts is one node's part in alerting. Its methods may be called concurrently.
type Alerts struct {
	o Options
	// These belong to Run.
	looks    int
	detector *detector // nil: another node is the sender

	mu struct {
		sync.Mutex
		ledger ledger
		// serves is the digest of the targets for which this node is ready to send; "": it is not ready.
		serves   string
		looked   time.Time           // when it last found so
		attempts map[string]*attempt // by the name of the target
	}
	sending sync.WaitGroup
	// saving orders the writes of the ledger, so that a look cannot overwrite what a delivery has just recorded.
	saving sync.Mutex
}

// attempt is a delivery that is under way or has failed.
type attempt struct {
	running  bool
	err      error
	failures int // in a row
	pause    int // looks until the next try
	probes   int // that got through, in a row
}

// New makes alerts that do nothing before Run.
func New(o Options) *Alerts {
	a := &Alerts{o: o}
	a.mu.ledger, a.mu.attempts = ledger{}, map[string]*attempt{}
	return a
}

// Run looks for trouble until ctx ends. Without targets it asks nobody and writes nothing.
func (a *Alerts) Run(ctx context.Context) error {
	defer a.sending.Wait()
	tick := time.NewTicker(a.o.Delay / settleLooks)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			panics.Run("alerts", func() { a.look(ctx) })
		}
	}
}

func (a *Alerts) look(ctx context.Context) {
	if a.looks++; a.looks <= settleLooks {
		return // a node that starts again and again must not keep the others from telling so
	}
	targets, err := targetSetting.List(a.o.Catalog.View())
	if err != nil {
		a.o.Logger.LogAttrs(ctx, slog.LevelWarn, "targets of alerts cannot be read", slog.Any("error", err))
	}
	if !a.isSender(ctx, targets) {
		a.detector = nil
		a.forgetAttempts(nil)
		return
	}
	if a.detector == nil {
		a.detector = newDetector(a.o.Delay / settleLooks)
		return // the sender before this one may be in the middle of a message
	}
	a.forgetAttempts(targets)
	stored := a.load()
	a.exchange(ctx)
	r := a.o.Report(ctx)
	if ctx.Err() != nil {
		return
	}
	a.evaluate(ctx, targets, r)
	if r.Majority {
		a.save(ctx, stored)
	}
}

// evaluate enters a report into the ledger, and starts the messages that follow from it.
func (a *Alerts) evaluate(ctx context.Context, targets []*Target, r Report) {
	now := a.o.Now().UTC()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.detector.observe(a.mu.ledger, r, now)
	a.mu.ledger.prune(now)
	for _, t := range targets {
		panics.Run("alerts", func() { a.tellLocked(ctx, t, r, now) })
	}
}

// tellLocked begins to send a target its next message, if there is one. A slow target holds up nothing else.
func (a *Alerts) tellLocked(ctx context.Context, t *Target, r Report, now time.Time) {
	try := a.mu.attempts[t.Name]
	if try == nil {
		try = new(attempt)
	}
	if try.pause--; try.running || try.pause > 0 {
		return
	}
	entries, over := a.detector.news(a.mu.ledger, t)
	if len(entries) == 0 {
		entries = over
	}
	var m message
	switch letter := letterEntry(now); {
	case len(entries) > 0 && !r.Majority && try.probes < probesWanted:
		m, entries = message{Type: typeProbe}, nil
	case len(entries) > 0:
		m = a.writerFor(t).troubles(entries)
	case r.Majority && !t.NoLetter && (t.Created.Before(letter.Began) || timestamp.InFuture(t.Created, now)) &&
		a.mu.ledger[letter.Finding.key()].Told[t.ID] == 0:
		m, entries = a.writerFor(t).letter(r, a.troublesLocked()), []Entry{letter}
	default:
		delete(a.mu.attempts, t.Name)
		return
	}
	try.running, a.mu.attempts[t.Name] = true, try
	a.sending.Go(func() {
		defer panics.Recover("alerts", nil)
		err := panics.Do("alerts", func() error {
			a.exchange(ctx) // a node that takes over then gives the message the same id
			return a.deliver(ctx, t, m)
		})
		a.noteOutcome(t, try, entries, err)
		if err != nil {
			a.o.Logger.LogAttrs(ctx, slog.LevelWarn, "an alert was not delivered, it is tried again",
				slog.String("target", t.Name), slog.Any("error", err))
		}
		if err != nil || m.Type == typeProbe {
			return
		}
		a.exchange(ctx)
		a.save(ctx, a.load())
		attrs := []slog.Attr{slog.String("target", t.Name), slog.String("type", m.Type)}
		if t.ownMail() {
			a.o.Logger.LogAttrs(ctx, slog.LevelInfo, "an alert was queued", attrs...)
		} else {
			a.o.Logger.LogAttrs(ctx, slog.LevelInfo, "an alert was delivered", attrs...)
		}
	})
}

// noteOutcome ends an attempt. One without entries was a probe.
func (a *Alerts) noteOutcome(t *Target, try *attempt, entries []Entry, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		*try = attempt{err: err, failures: try.failures + 1, pause: min(try.failures+1, settleLooks)}
		return
	}
	if len(entries) == 0 {
		try.running, try.probes = false, try.probes+1
		return
	}
	*try = attempt{}
	for _, e := range entries {
		a.mu.ledger.merge(e.withTold(map[string]Stage{t.ID: e.Stage}))
	}
}

// forgetAttempts drops the failures of all targets but these.
func (a *Alerts) forgetAttempts(keep []*Target) {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.mu.attempts, func(name string, try *attempt) bool {
		return !try.running && !slices.ContainsFunc(keep, func(t *Target) bool { return t.Name == name })
	})
}

// merge takes entries into the ledger, and returns a copy of it.
func (a *Alerts) merge(entries ...Entry) ledger {
	now := a.o.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.ledger.merge(entries...)
	a.mu.ledger.prune(now)
	return maps.Clone(a.mu.ledger)
}

// load merges the ledger of this node's replica of the catalog, and returns it as it is there.
func (a *Alerts) load() ledger {
	entries, _ := entrySetting.List(a.o.Catalog.View()) // what cannot be read is told again, at worst
	stored := ledger{}
	for _, e := range entries {
		stored[e.Finding.key()] = *e
	}
	a.merge(stored.sorted()...)
	return stored
}

// save writes what differs from the stored ledger. What fails, or is written over, still differs at the next look.
func (a *Alerts) save(ctx context.Context, stored ledger) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	a.saving.Lock()
	defer a.saving.Unlock()
	changes := map[string]*Entry{} // nil deletes
	for key := range stored {
		changes[key] = nil
	}
	for key, e := range a.merge() {
		changes[key] = &e
		if bytes.Equal(db.Encode(&e), db.Encode(new(stored[key]))) {
			delete(changes, key)
		}
	}
	for key, e := range changes {
		err := entrySetting.Set(ctx, a.o.Catalog, key, e)
		if err != nil && !errors.Is(err, catalog.ErrLimit) {
			a.o.Logger.LogAttrs(ctx, slog.LevelDebug, "the ledger of alerts is not written yet", slog.Any("error", err))
			return
		}
	}
}

// Troubles lists the open troubles, and then those of the last 30 days, the latest first.
func (a *Alerts) Troubles() []Entry {
	a.load()
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.troublesLocked()
}

func (a *Alerts) troublesLocked() []Entry {
	return slices.DeleteFunc(a.mu.ledger.sorted(), func(e Entry) bool {
		return e.Finding.Kind == letterKind || !e.Confirmed && len(e.Told) == 0
	})
}

// Failing tells why targets did not take this node's last message, by their names.
func (a *Alerts) Failing() map[string]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	failing := map[string]string{}
	for name, try := range a.mu.attempts {
		if try.err != nil {
			failing[name] = shorten(try.err.Error(), errorMax)
		}
	}
	return failing
}
