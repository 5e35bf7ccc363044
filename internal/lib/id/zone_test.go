package id

import (
	"strings"
	"testing"
)

func TestNamesOfZones(t *testing.T) {
	cases := map[string]struct {
		name string
		want bool
	}{
		"a word":              {"home", true},
		"all that is allowed": {"Berlin_1.north-east", true},
		"as long as allowed":  {strings.Repeat("z", ZoneMax), true},
		"too long":            {strings.Repeat("z", ZoneMax+1), false},
		"nothing":             {"", false},
		"a space":             {"my home", false},
		"a slash":             {"a/b", false},
		"beyond ASCII":        {"Zürich", false},
		"broken UTF-8":        {"a\xff", false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if got := ValidZone(tc.name); got != tc.want {
				t.Errorf("%q: got %v, want %v", tc.name, got, tc.want)
			}
		})
	}
}
