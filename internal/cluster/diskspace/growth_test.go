package diskspace

import (
	"log/slog"
	"testing"
	"time"

	"grange/internal/lib/kv/mem"
)

func TestTheDayOnWhichADiskIsFullFollowsFromTheLastDays(t *testing.T) {
	const gib = 1 << 30
	now := time.Date(2026, 12, 17, 12, 0, 0, 0, time.UTC)
	day := 24 * time.Hour
	for name, c := range map[string]struct {
		samples []sample
		want    time.Duration // from now; 0: not in sight
	}{
		"nothing is known":                 {nil, 0},
		"an hour says nothing":             {[]sample{{now.Add(-time.Hour), 0}}, 0},
		"10 GiB a day, 100 GiB are left":   {[]sample{{now.Add(-5 * day), 50 * gib}}, 10 * day},
		"only the last week counts":        {[]sample{{now.Add(-12 * day), 0}, {now.Add(-4 * day), 80 * gib}}, 20 * day},
		"it shrinks":                       {[]sample{{now.Add(-5 * day), 200 * gib}}, 0},
		"it grows so slowly that it lasts": {[]sample{{now.Add(-5 * day), 100*gib - 1<<20}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var g Growth
			g.mu.samples = decodeSamples(encodeSamples(c.samples))
			got := g.FullAt(now, 100*gib, 100*gib)
			if (got != nil) != (c.want > 0) || got != nil && !got.Equal(now.Add(c.want)) {
				t.Errorf("got %v, want %v from now", got, c.want)
			}
		})
	}
}

func TestGrowthIsStoredAndHasABound(t *testing.T) {
	store := mem.New()
	g := NewGrowth(store, slog.New(slog.DiscardHandler))
	began := time.Unix(1_800_000_000, 0)
	for i := range 3 * growthKept {
		if err := g.take(began.Add(time.Duration(i)*growthEvery), int64(i)); err != nil {
			t.Fatal(err)
		}
	}
	raw, err := store.Get(growthKey)
	if err != nil {
		t.Fatal(err)
	}
	if got := decodeSamples(raw); len(got) != growthKept || got[growthKept-1].used != 3*growthKept-1 {
		t.Errorf("got %v, want the last %d samples", got, growthKept)
	}
	if got := decodeSamples([]byte{2, 1, 2, 3}); got != nil {
		t.Errorf("a newer version is read as %v", got)
	}
}
