// Package systemtest marks unit tests that need root, an installed program, or minutes. "make test" leaves them out on
// every machine, and "make test-system" runs the packages that import this one. A plain "go test" runs what it can.
package systemtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Require skips the test in "make test", or if the machine lacks what it needs.
func Require(t testing.TB, need string, isAvailable bool) {
	t.Helper()
	if os.Getenv("TEST_UNPRIVILEGED") != "" {
		t.Skip("make test-system: needs " + need)
	}
	if !isAvailable {
		t.Skip("needs " + need)
	}
}

// RequireProgram is Require for a program that scripts/test-deps installs, given by name or by path.
func RequireProgram(t testing.TB, program string) {
	t.Helper()
	_, err := exec.LookPath(program)
	Require(t, filepath.Base(program)+" from scripts/test-deps", err == nil)
}
