package health

import (
	"strings"
	"testing"
	"time"

	"grange/internal/ops/alert"
)

func TestADeadNodeIsOneAlertWithItsNameAndARemedy(t *testing.T) {
	s := Status{Whole: threeSites()}
	dead, other := &s.Whole.Nodes[2], s.Whole.Nodes[0]
	dead.Up, dead.Since = false, *ago(time.Minute)
	s.Whole.Hints = []PendingHints{{Node: dead.ID, Blocks: 3}}
	r := s.AlertReport(concludedAt, Names{ShortID(dead.ID): "cleo"})
	if len(r.Urgent) != 1 || len(r.Slow) != 0 || len(r.Explained) != 2 || !r.Majority {
		t.Fatalf("got %+v", r)
	}
	if f := r.Urgent[0]; f.Subject != dead.ID || f.Remedy == "" || !strings.HasPrefix(f.TextPhrase.String(), "node cleo") {
		t.Errorf("got %+v", f)
	}
	for node, want := range map[string]bool{dead.ID: true, other.ID: false, "forgotten": false} {
		if got := r.Hidden(alert.Finding{Kind: "disk-full", Node: node}); got != want {
			t.Errorf("the disk of %s is hidden: %v", node, got)
		}
	}
	if s.Whole.Nodes[1].Up = false; s.reachesMajority() {
		t.Error("one of three is a majority")
	}
}
