//go:build accept

package main

import "testing"

// A member reads, sorts, writes and imports mail on three real nodes, of which the one that took it in is killed.
func TestMemberHasHerMailWhileAHomeIsDark(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.grange("mail", "domain", "add", "barn.example")
	for _, name := range []string{"ada", "bob"} {
		c.grange("mail", "address", "add", name+"@barn.example", "--person", name)
	}
	browse(t, "webmail.js", struct {
		*cluster
		SMTP string `json:"smtp"`
	}{c, c.nodes[0].host})
}

func TestMemberReadsAndWritesMailOnHerPhone(t *testing.T) {
	t.Parallel()
	browseFilled(t, "webmail_story.js")
}
