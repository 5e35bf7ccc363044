// Program gen writes docs/reference/s3-coverage.md, so that the page cannot say what is not so.
//
// What people wrote is coverage.md.in beside this file: tables of operations with their state, and notes. To each row
// of a table of operations the program adds the tests of package conform that show it, with the number of their named
// behaviours, and at the end of the page the names of all behaviours. It refuses a table that leaves out a route of the
// S3 frontend, that calls an operation present whose handler only refuses or answers for what is not configured, or the
// other way round, and one that names a test that is none.
//
//go:generate go run .
package main

import (
	"fmt"
	"os"
	"path/filepath"
)

// root is the repository, seen from this directory, in which go generate and go test run.
const root = "../../.."

// pagePath is the page, from the root.
const pagePath = "docs/reference/s3-coverage.md"

func main() {
	page, err := makePage(root)
	if err == nil {
		err = os.WriteFile(filepath.Join(root, pagePath), page, 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "gen:", err)
		os.Exit(1)
	}
}
