package datadir

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestAClosedDirectoryIsFreeThoughAChildStillHoldsItsDescriptors(t *testing.T) {
	path := t.TempDir()
	d, err := Open(path, nil)
	must(t, err)
	child, err := unix.Dup(int(d.lock.Fd()))
	must(t, err)
	defer func() { _ = unix.Close(child) }()
	must(t, d.Close())

	again, err := Open(path, nil)
	must(t, err)
	must(t, again.Close())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
