package health

import (
	"strings"
	"testing"

	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
)

func TestWhatACapacityCannotMeanIsDoubted(t *testing.T) {
	const gib = 1 << 30
	for name, c := range map[string]struct {
		given, disks int64
		want         string
	}{
		"all of the disk":           {100 * gib, 100 * gib, ""},
		"a part of it":              {30 * gib, 100 * gib, ""},
		"not given":                 {0, 100 * gib, ""},
		"10 MB for 10 GB":           {10e6, 10e9, "is that what you mean?"},
		"much more than there is":   {1000 * gib, 100 * gib, "hold only 100 GiB"},
		"as the box of it promises": {105 * gib, 100 * gib, ""},
	} {
		if got := CapacityDoubt(c.given, c.disks); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestALayoutTellsWhatItCannotUseAndWhy(t *testing.T) {
	const gib = 1 << 30
	node := func(letter, zone string, capacity int64, partitions int) layout.NodeUse {
		n, err := id.ParseNode(strings.Repeat(letter, 32))
		if err != nil {
			t.Fatal(err)
		}
		return layout.NodeUse{
			Node: layout.Node{ID: n, Role: layout.Role{Zone: zone, Capacity: capacity}}, Partitions: partitions,
		}
	}
	of := func(usable int64, nodes ...layout.NodeUse) Layout {
		return Layout{Copies: 3, Partitions: 256, PartitionBytes: usable / 256, Usable: usable, Nodes: nodes}
	}
	for name, c := range map[string]struct {
		l     Layout
		want  []string
		state State
	}{
		"alike": {
			of(100*gib, node("a", "x", 100*gib, 256), node("b", "y", 100*gib, 256), node("c", "z", 110*gib, 256)),
			nil, "",
		},
		"one zone is small": {
			of(100*gib, node("a", "x", 100*gib, 256), node("b", "y", 1000*gib, 256), node("c", "z", 1000*gib, 256)),
			[]string{"only 300 GiB of the 2.1 TiB", "zone x offers only 100 GiB"},
			Healthy,
		},
		"10 MB for 10 GB": {
			of(10<<20, node("a", "x", 10<<20, 256), node("b", "y", 10*gib, 256), node("c", "z", 10*gib, 256)),
			[]string{"mistyped"},
			Degraded,
		},
		"a further node in a zone that has enough": {
			of(100*gib, node("a", "x", 100*gib, 256), node("b", "y", 100*gib, 256), node("c", "z", 100*gib, 256),
				node("d", "z", 50*gib, 0)),
			[]string{"node dddddddd (zone z) holds nothing, since the other zones are the limit"},
			Healthy,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got string
			for _, f := range CheckLayout(c.l) {
				got += f.String()
				if f.State != c.state {
					t.Errorf("got state %s, want %s", f.State, c.state)
				}
			}
			for _, w := range c.want {
				if !strings.Contains(got, w) {
					t.Errorf("got %q, want %q", got, w)
				}
			}
			if len(c.want) == 0 && got != "" {
				t.Errorf("got %q", got)
			}
		})
	}
}
