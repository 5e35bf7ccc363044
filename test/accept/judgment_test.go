//go:build accept

package accept

import (
	"os/exec"
	"testing"
)

func TestMajorityJudgmentAgreesWithAPublishedLibrary(t *testing.T) {
	t.Parallel()
	elections := "150" // of 30 candidates on average
	if *full {
		elections = "3000"
	}
	cmd := exec.CommandContext(t.Context(), python(t, "python"), "py/judgment.py", grangeBinary, elections)
	cmd.Env = append(cleanEnv(t), "PYTHONPATH="+installed(t, "judgment/majorityjudgement", "scripts/test-deps"))
	t.Log(mustRun(t, cmd))
}
