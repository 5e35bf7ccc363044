//go:build migration

package migration

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestUnusablePlansAndExportDirectoriesAreRefusedWithTheCause(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	for plan, cause := range map[string]string{
		"":                         "names no source",
		"\n[[peple]]\n":            "plan.toml:2: unknown key peple",
		"[[nodes]]\nadmin = ":      "plan.toml:2:",
		"[[nodes]]\nadmin = 'x:1'": "[[nodes]] entry 1: admin must be a URL",
	} {
		n.incomplete([]string{"migrate", "run", writePlan(t, plan)}, cause)
	}
	_, err := n.try("migrate", "plan", writePlan(t, "[[nodes]]\nadmin = 'http://127.0.0.1:9'\ntoken_file = 'hunter2'"))
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a secret in place of its file: got %v, want a refusal that does not repeat it", err)
	}
	n.incomplete([]string{"export", filepath.Dir(writePlan(t))}, "is not empty")
}
