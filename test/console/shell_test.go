//go:build accept

package main

import "testing"

func TestMemberFindsHerWayAroundOnHerPhone(t *testing.T) {
	t.Parallel()
	browseFilled(t, "shell_story.js")
}
