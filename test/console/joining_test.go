//go:build accept

package main

import "testing"

func TestInvitedMemberSendsMailAndSetsUpHerPhone(t *testing.T) {
	t.Parallel()
	browseFilled(t, "joining_story.js")
}
