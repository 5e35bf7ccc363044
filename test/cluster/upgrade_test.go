//go:build cluster

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"grange/internal/lib/format"
	"grange/test/cluster/chaos"
	"grange/test/cluster/fleet"
)

// The releases that clusters are upgraded from. The default of scripts/previous-release is the last one.
const firstRelease, formatFourRelease, lastRelease = "0af300d", "b3b37c3", ""

// release builds the program of an earlier release.
func release(t *testing.T, commit string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "../../scripts/previous-release", commit)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("the previous release cannot be built: %v: %s", err, &said)
	}
	return strings.TrimSpace(string(out))
}

func TestUpgradeNodeByNodeUnderLoad(t *testing.T) { upgradeUnderLoad(t, lastRelease, format.Five) }

func TestUpgradeFromTheFirstReleaseUnderLoad(t *testing.T) {
	longFormOnly(t, "builds an older release")
	upgradeUnderLoad(t, firstRelease, format.One)
}

// upgradeUnderLoad upgrades an encrypted cluster of a release as the manual says, node by node, under the load of
// clients that repeat nothing. One node goes back to the old program in between. Then the upgrade is finished, and the
// old program is refused: by the data directory, and by the other nodes where that does not know of it yet. Nobody
// notices anything but the clients of the very node that restarts.
func upgradeUnderLoad(t *testing.T, commit string, oldFormat uint32) {
	sideBySide(t, normalLoad)
	old := release(t, commit)
	keyFile := filepath.Join(t.TempDir(), "keys")
	must(t, os.WriteFile(keyFile, []byte(newEncryptionKey()), 0o600))
	f := prepare(t, fleet.Config{Network: three(), Args: []string{"--encryption-key-file", keyFile}})
	for _, n := range f.Nodes {
		n.Program = old
	}
	must(t, f.Form(t.Context()))
	must(t, f.Settled(t.Context()))

	l := load(t, f, nil)
	working, enough := context.WithCancel(t.Context())
	defer enough()
	worked := make(chan struct{})
	go func() {
		defer close(worked)
		l.Run(working)
	}()
	var spans []chaos.Span
	runs := func(n *fleet.Node, program string) {
		t.Helper()
		from := l.Now()
		must(t, n.Stop())
		n.Program = program
		must(t, n.Start(t.Context()))
		spans = append(spans, chaos.Span{Fault: chaos.Fault{Kind: chaos.Stop, Node: n.Number}, From: from, To: l.Now()})
		time.Sleep(pick(2*time.Second, 10*time.Second))
	}
	says := func(n *fleet.Node, want string, args ...string) {
		t.Helper()
		if got, err := n.Grange(t.Context(), args...); err != nil || !strings.Contains(got, want) {
			t.Errorf("grange %s: %v, %s\nwant %q in it", strings.Join(args, " "), err, got, want)
		}
	}

	runs(f.Node(1), binary)
	says(f.Node(1), "1 of 3 nodes run the new program", "upgrade", "status")
	says(f.Node(1), "blog", "site", "create", "blog", "--account", fleet.AccessKey)
	var needNewerFormat []string // the old program would ignore what these store
	if commit == firstRelease {
		needNewerFormat = []string{
			"site freeze blog --reason spam", "webhook set hook --url http://127.0.0.1:9 --account " + fleet.AccessKey,
			"disk drain " + f.Node(1).DataDir() + "/blocks",
		}
	}
	for _, command := range needNewerFormat {
		if _, err := f.Node(1).Grange(t.Context(), strings.Fields(command)...); err == nil ||
			!strings.Contains(err.Error(), "not before all nodes run the new program") {
			t.Errorf("grange %s: %v", command, err)
		}
	}
	runs(f.Node(2), binary)
	runs(f.Node(2), old)
	runs(f.Node(2), binary)
	runs(f.Node(3), binary)
	says(f.Node(3), "can go back", "status")

	// A machine goes back to the old program and dies: it does not hold the others up for ever.
	marked, unmarked := f.Node(2), f.Node(3)
	runs(unmarked, old)
	enough()
	<-worked
	dead, err := f.Status(t.Context(), unmarked)
	must(t, err)
	must(t, unmarked.Stop())
	if _, err := f.Node(1).Grange(t.Context(), "upgrade", "finish", "--yes"); err == nil ||
		!strings.Contains(err.Error(), "--without") {
		t.Errorf("the upgrade was finished while a node has the old program: %v", err)
	}
	says(f.Node(1), "is finished", "upgrade", "finish", "--yes", "--without", dead.Node)
	says(f.Node(1), "none is under way", "upgrade", "status")

	must(t, marked.Stop())
	marked.Program = old
	if err := marked.Start(t.Context()); err == nil ||
		!marked.Said(fmt.Sprintf("newer than this program's %d: start it with the newer grange", oldFormat)) {
		t.Errorf("the old program on data of the new format: %v", err)
	}
	marked.Program = binary
	must(t, marked.Start(t.Context()))

	must(t, unmarked.Launch(t.Context()))
	end := time.Now().Add(20 * time.Second)
	for ; !unmarked.Said("upgrade the older one"); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the old program is not told that the cluster does not speak with it any more")
		}
	}
	must(t, unmarked.Stop())
	unmarked.Program = binary
	must(t, unmarked.Start(t.Context()))

	must(t, f.Healthy(t.Context()))
	l.Final(t.Context())
	r := l.Result()
	judge(t, r, spans)
	for i, bad := range failures(r, spans) {
		if i < 20 {
			t.Errorf("a request failed at a node that was there: %v", bad)
		}
	}
	t.Logf("the slowest requests at nodes that were there:\n%s", slowest(r, spans, 5))
}
