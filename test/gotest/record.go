package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// runRecord keeps results as they come, so that they outlive an interrupted run. Without a directory it keeps nothing.
type runRecord struct{ dir string }

func (r runRecord) add(name, text string) error {
	if r.dir == "" {
		return nil
	}
	file, err := os.OpenFile(filepath.Join(r.dir, name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("record a result: %w", err)
	}
	_, err = fmt.Fprintln(file, text)
	return errors.Join(err, file.Close())
}

// resumeFlags are the flags of "go test" that deselect the tests which have passed.
func (r runRecord) resumeFlags() ([]string, error) {
	text, err := os.ReadFile(filepath.Join(r.dir, "passed"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("resume: %w", err)
	}
	passed := strings.Fields(string(text))
	if len(passed) == 0 {
		return nil, nil
	}
	return []string{"-skip", "^(" + strings.Join(passed, "|") + ")$"}, nil
}
