package membership

import (
	"testing"
	"time"
)

func TestDiskIsSlowOnlyWhenItStaysSlow(t *testing.T) {
	var p SyncLatency
	took := func(times int, d time.Duration) {
		for range times {
			p.Observe(d)
		}
	}
	took(100, 5*time.Millisecond)
	took(2, 10*time.Second) // it had gone to sleep
	if p.Slow() {
		t.Error("two long writes make a disk slow")
	}
	took(50, 400*time.Millisecond)
	if !p.Slow() {
		t.Error("a disk that needs 0.4 s for each write is not slow")
	}
	took(50, 5*time.Millisecond)
	if p.Slow() {
		t.Error("a disk stays slow for ever")
	}
}
