//go:build accept

package main

import "testing"

func TestMemberSortsMovesAndEditsFiles(t *testing.T) {
	t.Parallel()
	browseFilled(t, "files_story.js")
}
