//go:build cluster

package cluster

import (
	"testing"
	"time"

	"grange/test/cluster/fleet"
)

// A node starts with a clock that is far ahead, and is then set back by most of a day. What it proved since its start
// is still newer than that.
func TestClockThatIsSetBackLeavesTheClusterHealthy(t *testing.T) {
	longFormOnly(t, "a further clock fault")
	f := prepare(t, fleet.Config{Network: three()})
	second := f.Node(2)
	must(t, second.SetClock(7*time.Hour))
	must(t, f.Form(t.Context()))
	must(t, f.Settled(t.Context()))
	must(t, second.Kill())
	must(t, second.Start(t.Context()))
	must(t, second.SetClock(-15*time.Hour))
	must(t, f.Healthy(t.Context()))
}
