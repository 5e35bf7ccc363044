package bandwidth

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/node/config"
)

func TestRepairKeepsItsRateInItsHoursOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // which begins at midnight UTC
		hours, err := config.ParseHours("7-23")
		if err != nil {
			t.Fatal(err)
		}
		p := New(1<<20, hours.Has)
		move := func() time.Duration {
			begun := time.Now()
			for range 10 {
				if err := p.Wait(t.Context(), 8<<20); err != nil {
					t.Fatal(err)
				}
			}
			return time.Since(begun)
		}
		midnight := time.Now().Truncate(24 * time.Hour).Add(24 * time.Hour)
		_, offset := midnight.Local().Zone()
		time.Sleep(time.Until(midnight.Add(time.Duration(3*3600-offset) * time.Second))) // three in the morning here
		if took := move(); took != 0 {
			t.Errorf("80 MiB at night took %v, want no wait", took)
		}
		time.Sleep(6 * time.Hour)
		if took := move(); took < 78*time.Second || took > 81*time.Second {
			t.Errorf("80 MiB at 1 MiB/s by day took %v, want about 79 s", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := p.Wait(ctx, 8<<20); err == nil {
			t.Error("a wait did not end with its context")
		}
	})
}
