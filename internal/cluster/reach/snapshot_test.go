package reach

import (
	"fmt"
	"net/netip"
	"testing"
)

// The web is served by a reverse proxy, and only S3 listens on all interfaces.
func TestWithoutProbedServicesEachWorkingZoneIsAdvised(t *testing.T) {
	node := func(zone string, state NodeState, ip string, confirmed bool, s3 PortState) NodeView {
		return NodeView{Zone: zone, Report: Report{State: state, Addresses: []AddressReport{{
			IP: netip.MustParseAddr(ip), Source: FromPeers, Confirmed: confirmed,
			Ports: []PortReport{{Listener: Listener{Service: "s3", Port: 3900}, State: s3}},
		}}}}
	}
	s := Snapshot{[]NodeView{
		node("open", Serving, "203.0.113.1", true, Reached),
		node("only the port of the cluster is forwarded", Serving, "203.0.113.2", true, Unreached),
		node("carrier-grade NAT", Serving, "203.0.113.3", false, Unreached),
		node("dead", Silent, "203.0.113.4", true, Reached),
	}}
	if got := fmt.Sprint(s.Addresses("web", "web_tls")); got != "[203.0.113.1 203.0.113.2]" {
		t.Errorf("got %s", got)
	}
}
