package sim

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
	"time"
)

// apartMark tells a process that another one started it for a single test.
const apartMark = "GRANGE_SIM_APART"

func TestMain(m *testing.M) {
	debug.SetGCPercent(1600) // a world is small, and makes much that soon is garbage
	os.Exit(m.Run())
}

// apart runs the test that calls it in a process of its own, beside others, and returns true there. The election
// timeouts of raft come from a source that a process has only once, so that two worlds in one process would not repeat
// themselves.
func apart(t *testing.T) bool {
	t.Helper()
	if testing.Short() {
		t.Skip("a simulated world takes long: make test runs it")
	}
	if os.Getenv(apartMark) != "" {
		return true
	}
	t.Parallel()
	parts := strings.Split(t.Name(), "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	args := []string{"-test.v", "-test.run", strings.Join(parts, "/")}
	if deadline, ok := t.Deadline(); ok {
		args = append(args, fmt.Sprint("-test.timeout=", max(time.Second, time.Until(deadline))))
	}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), apartMark+"=1", "GOMAXPROCS=1")
	out, err := cmd.CombinedOutput()
	for line := range strings.Lines(string(out)) {
		if trimmed := strings.TrimSpace(line); trimmed != "PASS" && trimmed != "FAIL" && !strings.HasPrefix(trimmed, "===") &&
			!strings.HasPrefix(trimmed, "---") {
			t.Log(trimmed)
		}
	}
	if err != nil {
		t.Errorf("in a process of its own: %v", err)
	}
	return false
}
