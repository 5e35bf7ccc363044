// Command gotest runs "go test" with the given arguments and prints a short report: a line for each package, the output
// of tests that fail, the time of slow tests, and what is running when there has been no news for a while. With -v it
// prints all output.
//
// If TEST_RECORD names a directory, it appends to three files there, for the summary of scripts/test:
//
//	skips      "PACKAGE TEST: REASON" for each skipped test; with -short, skips are expected and not recorded
//	failures   the name and the last messages of each failed test
//	passed     the name of each top-level test that passed
//
// With TEST_RESUME set, the tests in "passed" do not run again.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"
)

// progressInterval is the longest time without output.
const progressInterval = 30 * time.Second

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "go test:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	record := runRecord{dir: os.Getenv("TEST_RECORD")}
	command := []string{"test", "-json"}
	if os.Getenv("TEST_RESUME") != "" {
		flags, err := record.resumeFlags()
		if err != nil {
			return err
		}
		command = append(command, flags...)
	}
	cmd := exec.CommandContext(context.Background(), "go", append(command, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	report := &testReport{
		out: os.Stdout, record: record, verbose: slices.Contains(args, "-v"), expectSkips: slices.Contains(args, "-short"),
	}
	return errors.Join(report.read(events), cmd.Wait())
}
