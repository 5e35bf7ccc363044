package quorum_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/quorum"
)

const indexGroup = id.FirstIndexGroup

var (
	healthy  = quorum.Sample{Voters: 3, Reachable: 3}
	electing = quorum.Sample{Voters: 3, Reachable: 2, Silence: time.Hour}
	alone    = quorum.Sample{Voters: 3, Reachable: 1, Silence: time.Hour}
)

// observe shows the monitor a system group that stays the same for a time.
func observe(m *quorum.Monitor, s quorum.Sample, d time.Duration) {
	for range d / quorum.SampleInterval {
		m.Observe(map[id.Group]quorum.Sample{id.SystemGroup: s})
	}
}

func TestMajorityIsLostOnlyWithoutVotersAndWithoutALeader(t *testing.T) {
	type phase struct {
		sample quorum.Sample
		lasts  time.Duration
	}
	const second = time.Second
	for name, c := range map[string]struct {
		phases []phase
		lost   bool
	}{
		"cut off":               {[]phase{{alone, 5 * second}}, true},
		"a short cut":           {[]phase{{alone, 4 * second}}, false},
		"one of two":            {[]phase{{quorum.Sample{Voters: 2, Reachable: 1, Silence: time.Hour}, 5 * second}}, true},
		"a slow election":       {[]phase{{electing, 29 * second}}, false},
		"an endless election":   {[]phase{{electing, 30 * second}}, true},
		"a link that stutters":  {[]phase{{alone, 4 * second}, {electing, second}, {alone, 4 * second}}, false},
		"only the leader heard": {[]phase{{quorum.Sample{Voters: 5, Reachable: 2}, time.Minute}}, false},
		"the voters are back":   {[]phase{{alone, time.Minute}, {electing, second}}, false},
	} {
		m := quorum.NewMonitor(quorum.Options{})
		for _, p := range c.phases {
			observe(m, p.sample, p.lasts)
		}
		if m.CutOff() != c.lost || m.Lost(indexGroup) != c.lost {
			t.Errorf("%s: lost is %v, want %v", name, m.CutOff(), c.lost)
		}
	}
}

func TestOnlyClientsStopWaiting(t *testing.T) {
	m := quorum.NewMonitor(quorum.Options{})
	client, cancel := m.Bound(quorum.Begin(t.Context(), quorum.Write), indexGroup)
	defer cancel()
	worker, cancel := m.Bound(t.Context(), indexGroup)
	defer cancel()
	observe(m, alone, quorum.UnreachableFor)
	<-client.Done()
	if !quorum.Refused(client) || worker.Err() != nil {
		t.Errorf("the client's wait: %v; the worker's: %v", context.Cause(client), worker.Err())
	}
}

func TestWhoReadsStaleState(t *testing.T) {
	for _, c := range []struct {
		setting, command bool
		want             [3]bool // Write, Read, MemberRead
	}{
		{false, false, [3]bool{}},
		{true, false, [3]bool{false, false, true}},
		{false, true, [3]bool{false, true, true}},
	} {
		m := quorum.NewMonitor(quorum.Options{MemberReads: c.setting})
		m.SetAllReads(c.command)
		if m.ReadStale(quorum.Begin(t.Context(), quorum.MemberRead), indexGroup) {
			t.Errorf("%+v: a stale read with a majority", c)
		}
		observe(m, alone, quorum.UnreachableFor)
		if m.ReadStale(t.Context(), indexGroup) {
			t.Errorf("%+v: background work reads stale state", c)
		}
		for access, want := range c.want {
			ctx := quorum.Begin(t.Context(), quorum.Access(access))
			if got := m.ReadStale(ctx, indexGroup); got != want || quorum.IsStale(ctx) != want {
				t.Errorf("%+v, access %d: stale is %v", c, access, got)
			}
		}
		observe(m, healthy, time.Second)
		if m.AllReads() {
			t.Errorf("%+v: the command outlasts the outage", c)
		}
	}
}

func TestStaleRequestCannotWriteWhenTheMajorityIsBack(t *testing.T) {
	m := quorum.NewMonitor(quorum.Options{MemberReads: true})
	observe(m, alone, quorum.UnreachableFor)
	ctx := quorum.Begin(t.Context(), quorum.Write)
	m.ReadStale(quorum.WithAccess(ctx, quorum.MemberRead), indexGroup)
	observe(m, healthy, time.Second)
	if err := quorum.StartWrite(context.WithoutCancel(ctx)); !errors.Is(err, quorum.ErrNoMajority) {
		t.Errorf("got %v, want ErrNoMajority", err)
	}
	if quorum.MayHaveWritten(ctx) {
		t.Error("a write that was refused counts as one that may have happened")
	}
}
