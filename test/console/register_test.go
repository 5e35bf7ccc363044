//go:build accept

package main

import "testing"

// A secretary moves the register in and admits an organisation; a circle tells of its work; the figures go public.
func TestAnAssociationKeepsItsRegisterAndShowsItsFigures(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.grange("group", "create", "tech", "--title", "Machines", "--account")
	c.grange("group", "add", "tech", "bob", "--manager")
	browse(t, "register.js", c)
}
