package reach

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	allThree = "[203.0.113.1 203.0.113.2 203.0.113.3]"
	withoutA = "[203.0.113.2 203.0.113.3]"
	// goal is how soon a zone must be out of all answers.
	goal = 20 * time.Second
)

// inWorld runs a story in virtual time, with a node for each zone named.
func inWorld(t *testing.T, zones string, story func(w *testWorld, n []*testNode)) {
	synctest.Test(t, func(t *testing.T) { story(newWorld(t, strings.Fields(zones)...)) })
}

func TestZoneThatIsCutOffLeavesEveryAnswerAndComesBack(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.start()
		w.allPublish("web_tls", allThree)
		w.change(func() { n[0].cut, n[0].state = true, Unhealthy })
		time.Sleep(leaseTime + 2*tickEvery)
		w.allPublish("web_tls", withoutA)
		time.Sleep(3 * time.Hour)
		w.allPublish("web_tls", withoutA)
		if got := fmt.Sprint(n[1].monitor.Snapshot().ZoneAddresses("dns")["a"]); got != "[203.0.113.1]" {
			t.Errorf("the name server of the dead zone is at %s", got)
		}
		w.change(func() { n[0].cut, n[0].state = false, Serving })
		time.Sleep(minHold / 2)
		n[1].publishes("web_tls", withoutA)
		time.Sleep(goal)
		w.allPublish("web_tls", allThree)
	})
}

func TestZonesWithoutARouteBetweenThemHearOfEachOtherByAThird(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.start()
		w.change(func() { n[0].apart = n[1] })
		for range 60 {
			time.Sleep(time.Second)
			w.allPublish("web_tls", allThree)
		}
		for _, view := range n[0].monitor.Snapshot().Nodes {
			if len(view.Addresses) != 1 || view.Addresses[0].IP != n[view.ID[0]-1].ip4 {
				t.Errorf("zone %s is at %v", view.Zone, view.Addresses)
			}
		}
	})
}

func TestNodeThatIsNotServingLeavesAtOnce(t *testing.T) {
	for _, state := range []NodeState{Unhealthy, Draining, Stopping} {
		inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
			w.start()
			w.change(func() { n[0].state = state })
			time.Sleep(2 * tickEvery)
			w.allPublish("web_tls", withoutA)
		})
	}
}

func TestPlannedStopIsKnownEverywhereWhenWithdrawReturns(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.start()
		if !n[0].monitor.Snapshot().CanReplace(n[0].id, "dns") {
			t.Error("the other zones cannot replace this one")
		}
		n[0].monitor.Withdraw(w.t.Context())
		w.allPublish("web_tls", withoutA)
		n[0].stop()
		time.Sleep(time.Minute)
		n[0].start(n[0].monitor.Reports())
		time.Sleep(3 * tickEvery) // a planned stop is no outage, and is not damped
		w.allPublish("web_tls", allThree)
	})
}

func TestAnswerIsNeverEmptyWhenAllLookDead(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.start()
		w.change(func() { n[2].cut = true })
		time.Sleep(time.Hour)
		w.change(func() { n[1].cut, n[0].state = true, Unhealthy })
		time.Sleep(goal)
		n[0].publishes("web_tls", "[203.0.113.2]") // the last that was heard
		n[0].stop()
		n[0].start(n[0].monitor.Reports())
		n[0].publishes("web_tls", withoutA)
	})
}

func TestFlappingZoneStaysOutLongerEachTime(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.start()
		returns := 0
		for range 20 {
			w.change(func() { n[0].cut = true })
			time.Sleep(15 * time.Second)
			w.change(func() { n[0].cut = false })
			time.Sleep(30 * time.Second)
			if len(n[1].monitor.Snapshot().Addresses("web_tls")) == 3 {
				returns++
			}
		}
		if returns == 0 || returns > 2 {
			t.Errorf("the zone came back %d times of 20, want once or twice", returns)
		}
		time.Sleep(maxHold)
		w.allPublish("web_tls", allThree)
	})
}

func TestChangedAddressIsFollowed(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.start()
		w.change(func() { n[0].ip4 = netip.MustParseAddr("203.0.113.9") })
		for range 50 {
			time.Sleep(100 * time.Millisecond)
			if len(n[1].monitor.Snapshot().ZoneAddresses("dns")["a"]) == 0 {
				t.Fatal("the zone's name server has no address for a moment")
			}
		}
		w.allPublish("web_tls", "[203.0.113.2 203.0.113.3 203.0.113.9]")
		if got := fmt.Sprint(n[1].monitor.Snapshot().Known()); got != "[203.0.113.2 203.0.113.3 203.0.113.9]" {
			t.Errorf("known addresses are %s", got)
		}
	})
}

func TestRouterThatForgetsItsPortsTakesTheZoneOut(t *testing.T) {
	for _, zones := range []string{"a b", "a b c"} {
		inWorld(t, zones, func(w *testWorld, n []*testNode) {
			w.start()
			w.change(func() { n[0].closed = always })
			time.Sleep(goal)
			for _, service := range []string{"web_tls", "smtp", "dns"} {
				w.allPublish(service, map[int]string{2: "[203.0.113.2]", 3: withoutA}[len(n)])
			}
			w.change(func() { n[0].closed = never })
			time.Sleep(maxRetry)
			n[0].portIs(n[0].ip4, 443, Reached, "")
		})
	}
}

func TestOneLostRoundChangesNothing(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.start()
		for range 10 {
			w.change(func() { n[0].closed = always })
			time.Sleep(probeTimeout)
			w.change(func() { n[0].closed = never })
			for range 11 {
				time.Sleep(time.Second)
				w.allPublish("web_tls", allThree)
			}
		}
	})
}

func TestEachPortIsJudgedByItself(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		n[0].closed, n[0].adminPage = port(443), true
		n[1].closed = port(25)
		w.start()
		n[0].portIs(n[0].ip4, 443, Unreached, Foreign)
		n[1].portIs(n[1].ip4, 25, Unreached, TimedOut)
		w.allPublish("web_tls", withoutA)
		w.allPublish("smtp", "[203.0.113.1 203.0.113.3]")
		w.allPublish("imap", allThree) // which no node offers
		if got := fmt.Sprint(n[0].monitor.Snapshot().Addresses("smtp", "web_tls")); got != "[203.0.113.3]" {
			t.Errorf("a name that needs both leads to %s", got)
		}
	})
}

func TestAddressOfCarrierGradeNATIsNeverPublished(t *testing.T) {
	inWorld(t, "a b", func(w *testWorld, n []*testNode) {
		n[0].closed = always
		for _, node := range n {
			node.start(nil)
		}
		for step := range 600 {
			if step == 300 {
				w.change(func() { n[1].cut = true })
			}
			time.Sleep(100 * time.Millisecond)
			for _, node := range n {
				s := node.monitor.Snapshot()
				all := fmt.Sprint(s.Addresses(), s.Addresses("smtp"), s.Addresses("web_tls"), s.ZoneAddresses("dns"))
				if strings.Contains(all, n[0].ip4.String()) {
					t.Fatalf("at step %d the shared address is in %s", step, all)
				}
			}
		}
		n[0].publishes("web_tls", "[203.0.113.2]")
	})
}

func TestProberWithoutOutgoingPort25CondemnsNobody(t *testing.T) {
	for _, blocked := range []int{1, 2, 3} {
		inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
			for _, node := range n[:blocked] {
				node.blocked = port(25)
			}
			w.start()
			w.allPublish("smtp", allThree)
			n[2].portIs(n[2].ip4, 25, map[int]PortState{1: Reached, 2: Unverified, 3: Unverified}[blocked], "")
		})
	}
}

func TestBrokenIPv6CostsOnlyItsOwnZone(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.withIPv6(n...)
		w.start()
		w.change(func() { n[0].blocked, n[0].closed = ipv6, ipv6 })
		for range 20 {
			time.Sleep(time.Second)
			n[1].portIs(n[1].ip6, 443, Reached, "")
		}
		w.allPublish("web_tls", "[203.0.113.1 203.0.113.2 203.0.113.3 2001:db8::b 2001:db8::c]")
		n[0].portIs(n[0].ip6, 443, Unreached, TimedOut)
	})
}

func TestIPv6ThatNobodyCanTryIsNeitherCondemnedNorPublished(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		w.withIPv6(n[0], n[1])
		n[1].blocked, n[1].closed = ipv6, ipv6
		w.start()
		n[0].portIs(n[0].ip6, 443, Unverified, "")
		w.allPublish("web_tls", allThree)
	})
}

func TestUntriedIPv6MakesNoNameServerOfAZoneBehindCarrierGradeNAT(t *testing.T) {
	inWorld(t, "a b", func(w *testWorld, n []*testNode) {
		w.withIPv6(n[0])
		n[0].closed = always
		w.start()
		if got := fmt.Sprint(n[1].monitor.Snapshot().ZoneAddresses("dns")); got != "map[b:[203.0.113.2]]" {
			t.Errorf("the name servers are %s", got)
		}
	})
}

func TestNodesBehindOneRouterAddUp(t *testing.T) {
	inWorld(t, "a a b c", func(w *testWorld, n []*testNode) {
		n[0].closed = port(25) // which the router forwards to the second node
		w.start()
		n[0].portIs(n[0].ip4, 25, OtherNode, "")
		n[1].portIs(n[1].ip4, 25, Reached, "")
		n[1].portIs(n[1].ip4, 443, OtherNode, "")
		if got := fmt.Sprint(n[2].monitor.Snapshot().Addresses("smtp", "web_tls")); got != allThree {
			t.Errorf("a name that needs both leads to %s", got)
		}
		w.change(func() { n[0].state = Stopping })
		time.Sleep(2 * tickEvery)
		w.allPublish("web_tls", withoutA)
		w.allPublish("smtp", allThree)
	})
}

func TestSingleZoneIsPublishedUnverifiedAndSendsNoProbe(t *testing.T) {
	inWorld(t, "a a", func(w *testWorld, n []*testNode) {
		n[0].setting = []netip.Addr{n[0].ip4}
		w.start()
		n[0].portIs(n[0].ip4, 443, Unverified, "")
		w.allPublish("web_tls", "[203.0.113.1]")
		w.change(func() {
			if len(w.dials) > 0 {
				t.Errorf("probes were sent: %v", w.dials)
			}
		})
	})
}

func TestRelayIsProbedLikeAnyAddress(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		relay := []netip.Addr{netip.MustParseAddr("198.51.100.7")}
		n[0].setting, n[1].setting = relay, relay // it prefers the first
		w.start()
		w.allPublish("web_tls", "[198.51.100.7 203.0.113.3]")
		n[1].portIs(relay[0], 443, Reached, "")
		w.change(func() { n[0].closed, n[1].closed = always, always })
		time.Sleep(goal)
		w.allPublish("web_tls", "[203.0.113.3]")
	})
}

func TestOlderReleaseIsSeldomCalledAndNeverProbed(t *testing.T) {
	inWorld(t, "a b", func(w *testWorld, n []*testNode) {
		n[0].setting, n[1].old = []netip.Addr{n[0].ip4}, true
		w.start()
		time.Sleep(10 * time.Minute)
		n[0].publishes("web_tls", "[203.0.113.1]")
		if state := n[0].monitor.Snapshot().Node(n[1].id).State; state != Unknown {
			t.Errorf("the older node is %s", state)
		}
		w.change(func() {
			if w.calls > 12 || len(w.dials) > 0 {
				t.Errorf("%d calls and %d probes in ten minutes", w.calls, len(w.dials))
			}
		})
	})
}

func TestIdleClusterSendsLittle(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, _ []*testNode) {
		w.start()
		w.change(func() { w.calls, w.dials = 0, nil })
		time.Sleep(time.Minute)
		w.change(func() {
			probes, pairs := 3*int(time.Minute/spotCheckEvery+1), 3
			if len(w.dials) > probes || w.calls > probes+pairs*int(time.Minute/heartbeatEvery) {
				t.Errorf("%d probes and %d calls in a minute", len(w.dials), w.calls)
			}
		})
	})
}

func TestRecheckSeesAPortThatWasJustForwarded(t *testing.T) {
	inWorld(t, "a b c", func(w *testWorld, n []*testNode) {
		n[0].closed = port(443)
		w.start()
		time.Sleep(10 * time.Minute)
		w.change(func() { n[0].closed = never })
		n[1].monitor.Recheck(w.t.Context())
		n[1].publishes("web_tls", allThree)
	})
}

func TestOnlyReportedPublicAddressesAreProbed(t *testing.T) {
	inWorld(t, "a b", func(w *testWorld, n []*testNode) {
		w.start()
		n[0].stop()
		ask := func(reported, target string) error {
			l := Listener{Service: "web_tls", Port: 443}
			address := AddressReport{IP: netip.MustParseAddr(reported), Ports: []PortReport{{Listener: l}}}
			request, err := json.Marshal(probeRequest{
				Heartbeat: heartbeat{Version: reportVersion{1, 1}, Report: &Report{Serving, []AddressReport{address}}},
				Targets:   []Target{{l, netip.MustParseAddr(target)}},
			})
			if err != nil {
				t.Fatal(err)
			}
			_, err = n[0].Call(w.t.Context(), n[1].id, methodProbe, request)
			return err
		}
		for _, ip := range []string{"127.0.0.1", "192.168.1.1", "100.64.0.1", "169.254.1.1", "fd00::1", "::ffff:10.0.0.1"} {
			if ask(ip, ip) == nil {
				t.Errorf("%s is probed", ip)
			}
		}
		if ask("203.0.113.1", "198.51.100.1") == nil {
			t.Error("an address that is not in the report is probed")
		}
		if err := ask("203.0.113.1", "203.0.113.1"); err != nil {
			t.Error(err)
		}
		w.change(func() {
			for _, dial := range w.dials {
				if !strings.Contains(dial, " 203.0.113.") {
					t.Errorf("a connection was made: %s", dial)
				}
			}
		})
	})
}
