package health

import (
	"strings"
	"testing"
	"time"
)

func TestAClusterThatFillsUpSaysSoEarlyWithTheDayAndTheRemedy(t *testing.T) {
	const gib = 1 << 30
	in := func(d time.Duration) *time.Time { return new(concludedAt.Add(d)) }
	spaces := func(used int64, full *time.Time) []NodeSpace { // two of 100 GiB, and one of 200
		c := threeSites()
		return []NodeSpace{
			{Node: c.Nodes[0].ID, Partitions: 256, Used: used * gib, Room: (200 - used) * gib},
			{Node: c.Nodes[1].ID, Partitions: 256, Used: used * gib, Room: (100 - used) * gib, Full: full, Disks: 500 * gib},
			{Node: c.Nodes[2].ID, Partitions: 256, Used: used * gib, Room: (101 - used) * gib},
		}
	}
	for name, tc := range map[string]struct {
		spaces []NodeSpace
		want   string // in the headline; empty: no word of it
	}{
		"half full":                        {spaces(50, nil), ""},
		"93 % full":                        {spaces(93, nil), "93 % of the room is used, 93 GiB of 100 GiB."},
		"80 % full, with a day":            {spaces(80, in(40*24*time.Hour)), "it will be full on 1 January 2027"},
		"60 % full, and full in five days": {spaces(60, in(5*24*time.Hour)), "it will be full on 27 November 2026"},
		"60 % full, and full in a year":    {spaces(60, in(365*24*time.Hour)), ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := threeSites()
			c.Partitions = 256
			s := Status{Whole: c, Spaces: tc.spaces}
			s.Conclude(concludedAt)
			if !strings.Contains(s.Headline(), tc.want) || (s.State == Healthy) != (tc.want == "") {
				t.Errorf("got %q, want %q", s.Headline(), tc.want)
			}
			if tc.want != "" && !strings.Contains(s.Findings[0].Remedy, "Node bbbbbbbb (zone b) is full first") {
				t.Errorf("the remedy is %q", s.Findings[0].Remedy)
			}
		})
	}
	capped := spaces(90, nil)
	capped[1].Capped = true
	s := Status{Whole: threeSites(), Spaces: capped}
	s.Whole.Partitions = 256
	s.Conclude(concludedAt)
	if got := s.Findings[0].Remedy; !strings.Contains(got, "grange layout assign bbbbbbbb --capacity") {
		t.Errorf("where the capacity is the limit: got %q", got)
	}
}
