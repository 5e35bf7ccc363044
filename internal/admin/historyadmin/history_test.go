package historyadmin

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/ops/timeseries"
)

func TestTheGraphsLetTheDisksOfAnIdleNodeRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r timeseries.Recorder
		var saves atomic.Int32
		ctx, stop := context.WithCancel(t.Context())
		read := func() timeseries.Reading { return timeseries.Reading{At: time.Now()} }
		go recordHistory(ctx, &r, read, func() { saves.Add(1) })
		after := func(what string, d time.Duration, want int32) {
			time.Sleep(d)
			synctest.Wait()
			if got := saves.Swap(0); got != want {
				t.Errorf("%s: saved %d times, want %d", what, got, want)
			}
		}
		after("an idle day", 24*time.Hour+readingEvery, 4)
		r.Observe(timeseries.Request{Status: 200})
		after("a request", 5*time.Minute, 1)
		after("idle again", 5*time.Hour, 0)
		stop()
		after("the stop", 0, 1)
	})
}
