//go:build cluster

package cluster

import (
	"context"
	"net/http"
	"regexp"
	"testing"

	"grange/test/cluster/fleet"
)

// A file is locked in one town, whose node then dies. The other two keep to the lock, until its time is over.
func lockAcrossNodes(ctx context.Context, t *testing.T, f *fleet.Fleet) {
	const (
		file     = davFiles + "minutes"
		lockinfo = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`
	)
	at := func(node int, method, body string, header ...string) int {
		status, _, _ := (&device{f, "ada", []int{node}, 0}).do(ctx, method, file, body, header...)
		return status
	}
	at(1, "PUT", "first")
	at(1, "LOCK", lockinfo) // its answer may get lost, so the token is asked for
	must(t, f.Node(1).Kill())
	others := &device{f, "ada", []int{2, 3}, 0}
	_, properties, _ := others.do(ctx, "PROPFIND", file, "")
	token := "<" + regexp.MustCompile(`opaquelocktoken:[^<]+`).FindString(properties) + ">"
	for _, status := range []int{at(2, "PUT", "other"), at(3, "DELETE", ""), at(3, "LOCK", lockinfo)} {
		if status != http.StatusLocked {
			t.Errorf("without the token: got %d", status)
		}
	}
	if status := at(2, "PUT", "second", "If", "("+token+")"); status != http.StatusNoContent {
		t.Errorf("with the token: got %d", status)
	}
	at(3, "UNLOCK", "", "Lock-Token", token)
	must(t, f.Mend(ctx))
	status, _, again := others.do(ctx, "LOCK", file, lockinfo, "Timeout", "Second-1")
	if status != http.StatusOK && !again {
		t.Errorf("a new lock: got %d", status)
	}
	persist(t, func() error { return (&device{f, "ada", []int{1}, 0}).change(ctx, file, "") })
}
