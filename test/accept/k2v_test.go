//go:build accept

package accept

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Garage's own client does its whole set of commands, as docs/reference/k2v.md shows it to newcomers.
func TestK2VClientWorksUnchanged(t *testing.T) {
	address := freeAddress(t)
	start(t, with("--k2v-listen", address))
	cli, err := filepath.Abs(filepath.Join("..", "..", ".tools", "bin", "k2v-cli"))
	must(t, err)
	run := func(args ...string) string {
		t.Helper()
		c := exec.CommandContext(t.Context(), cli, args...)
		c.Env = append(os.Environ(), "K2V_ENDPOINT=http://"+address, "K2V_BUCKET="+bucket, "AWS_REGION="+region,
			"AWS_ACCESS_KEY_ID="+accessKey, "AWS_SECRET_ACCESS_KEY="+secretKey)
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("k2v-cli %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return string(out)
	}
	token := func(partition, key string) string {
		t.Helper()
		var item struct{ Causality string }
		must(t, json.Unmarshal([]byte(run("read", partition, key, "--json")), &item))
		return item.Causality
	}

	run("insert", "shopping list", "monday/é", "--text", "milk")
	if out := run("read", "shopping list", "monday/é", "--raw"); out != "milk" {
		t.Errorf("read gives %q", out)
	}
	first := token("shopping list", "monday/é")
	run("insert", "shopping list", "monday/é", "--text", "bread", "--causality", first)
	run("insert", "shopping list", "monday/é", "--text", "eggs", "--causality", first)
	if out := run("read", "shopping list", "monday/é"); !strings.Contains(out, "bread") || !strings.Contains(out, "eggs") {
		t.Errorf("of two writers that did not see each other one is gone:\n%s", out)
	}
	both := token("shopping list", "monday/é")
	run("insert", "shopping list", "monday/é", "--text", "bread, eggs", "--causality", both)
	if out := run("poll-item", "shopping list", "monday/é", "--causality", both, "--raw"); out != "bread, eggs" {
		t.Errorf("a poll that has missed something gives %q", out)
	}
	if out := run("poll-item", "shopping list", "monday/é", "--causality", token("shopping list", "monday/é"), "--timeout",
		"1",
		"--json"); strings.TrimSpace(out) != "null" {
		t.Errorf("a poll that has missed nothing gives %q", out)
	}

	run("insert", "shopping list", "tuesday", "--text", "cheese")
	run("insert", "diary", "tuesday", "--text", "rain")
	if out := run("read-index", "--all"); !strings.Contains(out, "diary") || !strings.Contains(out, "shopping list") {
		t.Errorf("the index:\n%s", out)
	}
	if out := run("read-range", "shopping list", "--prefix", "t"); !strings.Contains(out, "cheese") ||
		strings.Contains(out, "eggs") {
		t.Errorf("a range:\n%s", out)
	}
	if out := run("poll-range", "shopping list", "--prefix", "t"); !strings.Contains(out, "cheese") {
		t.Errorf("a poll of a range:\n%s", out)
	}
	run("delete", "diary", "tuesday", "--causality", token("diary", "tuesday"))
	if out := run("read", "diary", "tuesday"); !strings.Contains(out, "tombstone") {
		t.Errorf("after it was deleted:\n%s", out)
	}
	run("delete-range", "shopping list", "--all")
	if out := run("read-index", "--all"); strings.Contains(out, "shopping") {
		t.Errorf("the index after all was deleted:\n%s", out)
	}
}
