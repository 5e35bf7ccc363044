package leaseclock

import (
	"testing"
	"time"
)

func TestClocksThatDisagreeAreAJump(t *testing.T) {
	const s = time.Second
	for name, test := range map[string]struct {
		later Reading
		want  time.Duration
	}{
		"a stopped process":          {Reading{Boot: 60 * s, Monotonic: 60 * s, Wall: 60 * s}, 0},
		"a small correction":         {Reading{Boot: s, Monotonic: s, Wall: s + MaxSkew}, 0},
		"a suspension":               {Reading{Boot: 60 * s, Monotonic: s, Wall: 60 * s}, 59 * s},
		"a restored checkpoint":      {Reading{Boot: s, Monotonic: s, Wall: 60 * s}, 59 * s},
		"a wall clock set back":      {Reading{Boot: s, Monotonic: s, Wall: -9 * s}, 10 * s},
		"all clocks going backwards": {Reading{Boot: -s, Monotonic: -s, Wall: -s}, s},
	} {
		if got := test.later.JumpSince(Reading{}); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
