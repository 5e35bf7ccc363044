//go:build accept

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Somebody joins, pays, votes on a phone and reads the result, and the minutes are signed. A node dies during the vote.
func TestNewcomerJoinsPaysVotesAndReadsTheSignedMinutes(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.grange("person", "create", "cleo", "--password-file", filepath.Join(c.Dir, "password"))
	c.grange("person", "rules", "--address=false") // so that ada and bob cannot be invited by mail
	c.grange("mail", "domain", "add", "barn.example")
	c.grange("mail", "address", "add", "cleo@barn.example", "--person", "cleo")
	browse(t, "votes.js", c)
	said, err := exec.CommandContext(t.Context(), c.Program, "association", "vote", "tally",
		filepath.Join(c.Dir, "ballots.txt")).CombinedOutput()
	want := "1 Zoé Excellent elected 2 Yann Good elected 3 Xavier Poor -"
	if !strings.Contains(strings.Join(strings.Fields(string(said)), " "), want) {
		t.Errorf("the published file is counted as %s (%v), want %s", said, err, want)
	}
}
