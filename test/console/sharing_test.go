//go:build accept

package main

import "testing"

func TestFolderIsSharedWithAGroupInFourTaps(t *testing.T) {
	t.Parallel()
	browseFilled(t, "sharing_story.js")
}
