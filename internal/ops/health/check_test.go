package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/diskspace"
	"grange/internal/lib/id"
)

// summary lists each finding's kind, subject and state.
func summary(all []Finding) string {
	var lines []string
	for _, f := range all {
		lines = append(lines, fmt.Sprintf("%s(%s) %s", f.Kind, f.Subject, f.State))
	}
	return strings.Join(lines, "; ")
}

func TestAFullFileSystemIsReportedOnce(t *testing.T) {
	shared := FullDisk{Path: "/data/blocks", SharesDataDir: true}
	cases := map[string]struct {
		level diskspace.Level
		disks []FullDisk
		want  string
	}{
		"nothing is full":         {diskspace.Enough, nil, ""},
		"blocks fill up first":    {diskspace.Enough, []FullDisk{shared}, "disk-full(/data) degraded"},
		"both on one file system": {diskspace.Halted, []FullDisk{shared}, "disk-full(/data) degraded"},
		"two file systems are two": {
			diskspace.Full, []FullDisk{{Path: "/usb"}}, "disk-full(/data) degraded; disk-full(/usb) degraded",
		},
	}
	for name, tc := range cases {
		got := summary(CheckFreeSpace(FreeSpace{DataDir: "/data", Level: tc.level, FullDisks: tc.disks}))
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestPacketLossNeedsEnoughSegments(t *testing.T) {
	for _, tc := range []struct {
		segments, resent uint64
		want             int
	}{{0, 0, 0}, {100, 50, 0}, {100_000, 3000, 0}, {100_000, 3001, 1}} {
		if got := CheckPacketLoss(id.Node{1}, tc.segments, tc.resent); len(got) != tc.want {
			t.Errorf("%d of %d resent: got %q", tc.resent, tc.segments, got)
		}
	}
}

func TestEventsFadeWithTheirAge(t *testing.T) {
	var events RecentEvents
	events.Add(CorruptBlockEvent, "on /usb", concludedAt)
	events.Add(DiskStallEvent, "on /usb", concludedAt)
	for age, want := range map[time.Duration]string{
		time.Second:   "corrupt-block() degraded; disk-slow() degraded",
		time.Minute:   "corrupt-block() degraded; disk-slow() healthy",
		2 * time.Hour: "",
	} {
		if got := summary(events.Check(concludedAt.Add(age))); got != want {
			t.Errorf("after %v: got %q, want %q", age, got, want)
		}
	}
}
