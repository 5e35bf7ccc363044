package diskspace

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"grange/internal/lib/kv"
)

const (
	growthEvery = 6 * time.Hour // between two samples
	growthKept  = 60            // samples: two weeks
	growthOver  = 7 * 24 * time.Hour
	growthLeast = 12 * time.Hour           // that the samples must span, to say anything
	growthMax   = 2 * 365 * 24 * time.Hour // nobody knows what will be then
	growthLook  = 10 * time.Minute
	sampleSize  = 16
)

// Growth remembers how much content this node had in the last days. It is kept in the node's database, so that it
// survives restarts.
type Growth struct {
	store kv.Store
	log   *slog.Logger
	mu    struct {
		sync.Mutex
		samples []sample // oldest first
	}
}

type sample struct {
	at   time.Time
	used int64
}

// growthKey holds a version, 1, and for each sample Unix seconds and bytes, 8 bytes each.
var growthKey = kv.NodeSpace().Key([]byte{'u'})

// NewGrowth returns a Growth that keeps its samples in store.
func NewGrowth(store kv.Store, log *slog.Logger) *Growth { return &Growth{store: store, log: log} }

// Run samples the bytes in use until ctx ends.
func (g *Growth) Run(ctx context.Context, used func() int64) error {
	raw, err := g.store.Get(growthKey)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return err
	}
	g.mu.Lock()
	g.mu.samples = decodeSamples(raw)
	g.mu.Unlock()
	tick := time.NewTicker(growthLook)
	defer tick.Stop()
	for {
		if err := g.take(time.Now(), used()); err != nil {
			g.log.LogAttrs(ctx, slog.LevelWarn, "disk usage could not be saved", slog.Any("error", err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// take adds a sample when one is due.
func (g *Growth) take(now time.Time, used int64) error {
	g.mu.Lock()
	// the clock was wrong
	samples := slices.DeleteFunc(slices.Clone(g.mu.samples), func(s sample) bool { return s.at.After(now) })
	if n := len(samples); n > 0 && now.Sub(samples[n-1].at) < growthEvery {
		g.mu.Unlock()
		return nil
	}
	samples = append(samples, sample{now, used})
	g.mu.samples = samples[max(0, len(samples)-growthKept):]
	raw := encodeSamples(g.mu.samples)
	g.mu.Unlock()
	b := g.store.NewWriteBatch()
	return errors.Join(b.Set(growthKey, raw), b.Commit(false), b.Close()) // losing one does no harm
}

func encodeSamples(samples []sample) []byte {
	raw := []byte{1}
	for _, s := range samples {
		raw = binary.BigEndian.AppendUint64(raw, uint64(s.at.Unix()))
		raw = binary.BigEndian.AppendUint64(raw, uint64(s.used))
	}
	return raw
}

// decodeSamples reads what encodeSamples wrote. What it does not know is no loss.
func decodeSamples(raw []byte) (samples []sample) {
	if len(raw) == 0 || raw[0] != 1 {
		return nil
	}
	for raw = raw[1:]; len(raw) >= sampleSize; raw = raw[sampleSize:] {
		samples = append(samples, sample{
			time.Unix(int64(binary.BigEndian.Uint64(raw)), 0),
			int64(binary.BigEndian.Uint64(raw[8:])),
		})
	}
	return samples
}

// FullAt is when so much room will be used up, if it goes on as in the last days; nil: that is not in sight.
func (g *Growth) FullAt(now time.Time, used, room int64) *time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.IndexFunc(g.mu.samples, func(s sample) bool { return now.Sub(s.at) <= growthOver })
	if i < 0 {
		return nil
	}
	from := g.mu.samples[i]
	passed, grown := now.Sub(from.at), used-from.used
	if passed < growthLeast || grown <= 0 {
		return nil
	}
	left := float64(passed) * float64(room) / float64(grown)
	if left > float64(growthMax) {
		return nil
	}
	return new(now.Add(time.Duration(left)))
}
