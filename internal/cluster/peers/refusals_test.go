package peers

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"grange/internal/lib/id"
	tlsnet "grange/internal/raft/transport/tls"
)

func TestARefusedNodeIsWarnedOfOnceAndATwinIsAProblemWhileItTries(t *testing.T) {
	var r Refusals
	now := time.Now()
	twin := fmt.Errorf("greet: %w", tlsnet.ErrDuplicate)
	member := id.Node{1}
	if !r.Note(member, true, twin, now) {
		t.Error("the first refusal is not worth a warning")
	}
	if r.Note(member, true, twin, now.Add(time.Second)) {
		t.Error("the second one within a second is")
	}
	if got := r.Twins(now.Add(2 * time.Second)); !slices.Equal(got, []id.Node{member}) {
		t.Errorf("got %q", got)
	}
	if got := r.Twins(now.Add(2 * time.Minute)); len(got) != 0 {
		t.Errorf("after it stopped: got %q", got)
	}
	if !r.Note(member, true, twin, now.Add(refusalPause)) {
		t.Error("what lasts is not said again")
	}
	for n := range byte(100) {
		if warned := r.Note(id.Node{2, n}, false, errors.New("stranger"), now); warned != (n == 0) {
			t.Errorf("stranger %d: got a warning: %t", n, warned)
		}
	}
	if len(r.mu.of) != 2 {
		t.Errorf("strangers take %d places", len(r.mu.of)-1)
	}
}
