//go:build accept

package main

import "testing"

func TestPhotographsAreLightAndFetchedOnce(t *testing.T) {
	t.Parallel()
	browseFilled(t, "photos_story.js")
}
