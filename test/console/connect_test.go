//go:build accept

package main

import "testing"

func TestMemberConnectsASyncApp(t *testing.T) {
	t.Parallel()
	browseFilled(t, "connect_story.js")
}
