package membership

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/raft/raftgroup/core"
)

// leasedGroups take a second for each change, as groups do that wait for their leases to expire.
type leasedGroups struct{ unusedGroups }

type unusedGroups = Groups

func (leasedGroups) ChangeMembers(context.Context, id.Group, []core.Change) error {
	time.Sleep(time.Second)
	return nil
}

func TestGroupsWaitForTheirLeasesTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := &State{Groups: map[id.Group]catalog.Group{}}
		var leading []core.Status
		for g := range id.Group(16) {
			state.Groups[g] = catalog.Group{ID: g, Members: []catalog.Member{{Replica: 2, Node: id.Node{2}}}}
			leading = append(leading, core.Status{Group: g, Settled: true})
		}
		driver := NewDriver(DriverOptions{Groups: leasedGroups{}, Logger: slog.New(slog.DiscardHandler)})
		began := time.Now()
		settled, err := driver.adjustAll(t.Context(), leading, state)
		if took := time.Since(began); settled || err != nil || took != time.Second {
			t.Errorf("settled %v, error %v, after %v of virtual time; want all changes made in 1s", settled, err, took)
		}
	})
}
