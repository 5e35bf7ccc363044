package backup

import (
	"testing"
	"time"
)

func TestAScheduledBackupIsDueAtItsTime(t *testing.T) {
	s := &Schedule{At: "03:30"}
	at := func(day, hour, minute int) time.Time { return time.Date(2026, 12, day, hour, minute, 0, 0, time.Local) }
	for now, want := range map[time.Time]time.Time{
		at(17, 3, 29): at(16, 3, 30), at(17, 3, 30): at(17, 3, 30), at(17, 23, 59): at(17, 3, 30),
		at(1, 0, 0): time.Date(2026, 11, 30, 3, 30, 0, 0, time.Local),
	} {
		if got := s.moment(now); !got.Equal(want) {
			t.Errorf("at %v: got %v, want %v", now, got, want)
		}
	}
}
