package diskspace

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"grange/internal/lib/id"
)

func TestMetadataDiskKeepsItsReserveAndRecovers(t *testing.T) {
	const total = 10 << 30
	var free uint64
	var fail error
	r := NewMonitor("meta", 0, 16<<20, slog.New(slog.DiscardHandler))
	r.usage = func(string) (vfs.DiskUsage, error) { return vfs.DiskUsage{TotalBytes: total, AvailBytes: free}, fail }
	for _, step := range []struct {
		does string
		free uint64
		fail error
		want bool
	}{
		{"an empty disk", total, nil, false},
		{"just above the reserve", total / 10, nil, false},
		{"just below it", total/10 - 1, nil, true},
		{"free space not known keeps the last answer", 0, errors.New("no answer"), true},
		{"room again", total / 5, nil, false},
	} {
		free, fail = step.free, step.fail
		r.Wrote(roomBytes)
		if got := r.IsFull(); got != step.want {
			t.Errorf("%s: full is %v, want %v", step.does, got, step.want)
		}
	}
	free = 0
	if r.IsFull() {
		t.Error("the disk was looked at again at once, without anything written")
	}
}

// smallRoom is the room of a disk of 1 GiB whose database has tables of 16 MiB, with a way to set what is free.
func smallRoom() (r *Monitor, setFree func(int64)) {
	var free int64
	r = NewMonitor("meta", 0, 16<<20, slog.New(slog.DiscardHandler))
	r.usage = func(string) (vfs.DiskUsage, error) {
		return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: uint64(free)}, nil
	}
	return r, func(f int64) { free = f; r.Wrote(roomBytes) }
}

func TestAFullDiskStopsAdditionsFirstThenTheLogs(t *testing.T) {
	r, setFree := smallRoom()
	floor, reserve := r.Floor(), int64(1<<30/10)
	for _, step := range []struct {
		does string
		free int64
		want Level
	}{
		{"an empty disk", 1 << 30, Enough},
		{"the reserve is touched", reserve - 1, Full},
		{"a little more than the reserve is no end of it", reserve + 1, Full},
		{"the floor is touched", floor - 1, Halted},
		{"a little more than the floor is no end of it", floor + 1, Halted},
		{"a table's worth above the floor", floor + r.MemTable, Full},
		{"room again", reserve * 2, Enough},
	} {
		setFree(step.free)
		if got := r.Level(); got != step.want {
			t.Errorf("%s: got %v, want %v", step.does, got, step.want)
		}
	}
}

// The first words of a new leader must pass: without them nobody could read from a cluster of full disks.
func TestANodeAtItsFloorTakesATrickleOfTheLogsAndAllOfTheCatalog(t *testing.T) {
	r, setFree := smallRoom()
	setFree(r.Floor() - 1)
	if !r.takes(id.FirstIndexGroup, 100) {
		t.Error("a leader's first word is not taken")
	}
	taken := 0
	for r.takes(id.FirstIndexGroup, 64<<10) {
		taken += 64 << 10
	}
	if taken > trickleBytes || r.Level() != Deaf {
		t.Errorf("%d bytes were taken, and the shortage is %v", taken, r.Level())
	}
	if r.takes(id.FirstIndexGroup, 1) || !r.takes(id.SystemGroup, 1<<20) {
		t.Error("got another answer for the groups than: index no, catalog yes")
	}
	setFree(1 << 30)
	if !r.takes(id.FirstIndexGroup, 1<<20) {
		t.Error("with room again it does not follow")
	}
}

// What comes quickly is written several times before the free space shows it.
func TestWhatIsOnItsWayToTheDiskCountsAsWritten(t *testing.T) {
	r, setFree := smallRoom()
	setFree(r.Floor() + 40<<20)
	taken := 0
	for r.takes(id.FirstIndexGroup, 1<<20) {
		taken++
	}
	if taken < 5 || taken > 40/takenTimes+1 {
		t.Errorf("%d MiB were taken at once, with 40 MiB above the floor", taken)
	}
}

func TestSnapshotMustFitBesideTheReserve(t *testing.T) {
	const total = 10 << 30
	r := NewMonitor("meta", 0, 16<<20, slog.New(slog.DiscardHandler))
	r.usage = func(string) (vfs.DiskUsage, error) {
		return vfs.DiskUsage{TotalBytes: total, AvailBytes: total/10 + 1000}, nil
	}
	if !r.HasSpace(1000) {
		t.Error("what leaves the reserve as it is was refused")
	}
	if r.HasSpace(1001) {
		t.Error("what takes a byte of the reserve was let in")
	}
}

func TestReserveOfASmallMetadataDiskHoldsWhatTheDatabaseOwes(t *testing.T) {
	const memTable = 16 << 20
	r := NewMonitor("meta", 1<<20, memTable, slog.New(slog.DiscardHandler))
	r.usage = func(string) (vfs.DiskUsage, error) {
		return vfs.DiskUsage{TotalBytes: 256 << 20, AvailBytes: 5 * memTable}, nil
	}
	if !r.IsFull() {
		t.Error("five tables' worth of room is taken for enough")
	}
}
