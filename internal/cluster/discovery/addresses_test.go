package discovery

import (
	"fmt"
	"strings"
	"testing"
)

func TestInvitationWarnsOfAddressesThatNoOtherHomeReaches(t *testing.T) {
	for own, want := range map[string]string{
		"ada.example.org:3901 192.168.1.10:3901": "",
		"192.168.1.10:3901 8.8.8.8:3901":         "",
		"192.168.1.10:3901":                      "forward TCP port 3901 of your router",
		"192.168.1.10:3901 [2a01:4f8::1]:3901":   "--rpc-public-addr NAME:3901",
		"raspberrypi:3901":                       "of your home's own network",
		"100.64.9.9:3901":                        "ask your provider",
		"[2a01:4f8::1]:3901":                     "by IPv6 only",
		"127.0.0.1:3901":                         "--rpc-listen :3901",
	} {
		got := strings.Join(InviteWarnings(strings.Fields(own), "3901"), "\n")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", own, got, want)
		}
	}
}

// After a power cut in its home a node must not forget the number of its router until somebody tells it: nobody could.
func TestNumberOfTheRouterIsRememberedWhereTheNodeStillStands(t *testing.T) {
	before := []string{"ada.example.org:3901", "192.168.1.10:3901", "8.8.8.8:3901"}
	if got := outsideIn(before, []string{"192.168.1.10:3901"}); fmt.Sprint(got) != "[8.8.8.8]" {
		t.Errorf("in the same home: got %v", got)
	}
	if got := outsideIn(before, []string{"10.0.0.7:3901"}); len(got) > 0 {
		t.Errorf("in another home: got %v, the number of a router that is not its own any more", got)
	}
}
