package cadence

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimersThatBeginApartEndTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := NewTicker(time.Second)
		defer first.Stop()
		onGrid := <-first.C
		time.Sleep(123 * time.Millisecond)
		second := NewTicker(time.Second)
		if a, b := <-first.C, <-second.C; !a.Equal(b) || a.Sub(onGrid) != time.Second {
			t.Errorf("ticks at %v and %v, want both a second after %v", a, b, onGrid)
		}
		time.Sleep(100 * time.Millisecond)
		for wait, want := range map[time.Duration]time.Duration{
			time.Second: 900 * time.Millisecond, 1400 * time.Millisecond: 1400 * time.Millisecond, Grid: Grid,
		} {
			if got := Round(wait); got != want {
				t.Errorf("Round(%v) = %v, want %v", wait, got, want)
			}
		}
		second.Stop()
		time.Sleep(time.Minute)
		if len(second.C) > 0 {
			t.Error("a stopped ticker ticks")
		}
	})
}
