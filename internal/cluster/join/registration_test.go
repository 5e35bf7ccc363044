package join

import (
	"strings"
	"testing"
)

func TestNodeIsNamedAfterItsMachineOrItsZone(t *testing.T) {
	for name, test := range map[string]struct {
		texts []string
		want  string
	}{
		"as it was configured":       {[]string{"ada", "raspberrypi", "home"}, "ada"},
		"as its machine":             {[]string{"", "RaspberryPi.lan", "home"}, "raspberrypi"},
		"a container has only an id": {[]string{"", "3f2a9c0b1d2e", "Living_Room"}, "living-room"},
		"nothing says who it is":     {[]string{"", "localhost", "…"}, "node"},
		"a long one":                 {[]string{"", strings.Repeat("x", 40)}, strings.Repeat("x", 32)},
	} {
		if got := nameFrom(test.texts...); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
