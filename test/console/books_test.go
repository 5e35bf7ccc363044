//go:build accept

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Two treasurers book at the same time in two towns. Then one goes on with a phone, while a home is dark.
func TestTreasurersInTwoTownsKeepOneBook(t *testing.T) {
	t.Parallel()
	const each = 20
	c := newCluster(t)
	var treasurers sync.WaitGroup
	for _, n := range c.nodes[:2] {
		treasurers.Go(func() {
			for i := range each {
				file := filepath.Join(c.Dir, n.name+".csv")
				err := os.WriteFile(file, fmt.Appendf(nil, "2022-05-01,Gift %d in %s,10,Dons", i, n.zone), 0o600)
				if err == nil {
					err = c.await(n, "association", "books", "import", file)
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	treasurers.Wait()
	entries, err := c.try(c.nodes[2], "association", "books", "export", "--year", "2022")
	c.must(err)
	for i := range 2 * each {
		for _, once := range []string{fmt.Sprintf("2022-%04d", i+1), fmt.Sprintf("Gift %d in %s", i/2, c.nodes[i%2].zone)} {
			if strings.Count(entries, once) != 1 {
				t.Fatalf("%q is not there once:\n%s", once, entries)
			}
		}
	}
	c.grange("group", "create", "tech", "--title", "Machines")
	c.grange("group", "add", "tech", "ada", "--manager")
	browse(t, "books.js", c)
}
