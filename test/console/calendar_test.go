//go:build accept

package main

import "testing"

// Two members plan, share, publish, book a van and tidy their contacts on three real nodes, of which one is killed.
func TestMembersPlanTogetherWhileAHomeIsDark(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.grange("group", "create", "choir", "--title", "The choir", "--account")
	c.grange("group", "add", "choir", "ada", "--manager")
	c.grange("group", "add", "choir", "bob")
	c.grange("mail", "domain", "add", "barn.example")
	c.grange("mail", "address", "add", "ada@barn.example", "--person", "ada")
	browse(t, "calendar.js", c)
}

func TestMemberPlansAndPollsOnHerPhone(t *testing.T) {
	t.Parallel()
	browseFilled(t, "calendar_story.js")
}
