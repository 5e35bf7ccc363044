package portmap

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeRouter keeps mappings in memory. The protocols themselves are tested against miniupnpd in test/cluster.
type fakeRouter struct {
	sync.Mutex
	ends      map[uint16]time.Time
	taken     uint16
	down      bool
	restarted bool
	adds      int
	local     netip.Addr
}

func (r *fakeRouter) with(f func()) { r.Lock(); defer r.Unlock(); f() }

func (r *fakeRouter) external() netip.Addr { return netip.MustParseAddr("203.0.113.1") }

func (r *fakeRouter) check(context.Context) (lost bool, err error) {
	r.with(func() {
		if r.down {
			err = errors.New("no answer")
		}
		lost, r.restarted = r.restarted, false
	})
	return lost, err
}

func (r *fakeRouter) add(_ context.Context, p Port) (time.Duration, error) {
	r.Lock()
	defer r.Unlock()
	r.adds++
	if p.External == r.taken {
		return 0, errPortTaken
	}
	const granted = 2 * time.Minute // less than was asked for
	r.ends[p.External] = time.Now().Add(granted)
	return granted, nil
}

func (r *fakeRouter) remove(_ context.Context, p Port) error {
	r.with(func() { delete(r.ends, p.External) })
	return nil
}

func (r *fakeRouter) forwards(port uint16) (ok bool) {
	r.with(func() { ok = time.Now().Before(r.ends[port]) })
	return ok
}

func listening(address string) Port {
	bound := netip.MustParseAddrPort(address)
	return Port{Bound: bound, External: bound.Port()}
}

func TestMappingsOutliveWhatHappensToARouter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		router := &fakeRouter{ends: map[uint16]time.Time{}, taken: 80, local: netip.MustParseAddr("192.168.1.10")}
		m := New(Options{Logger: slog.New(slog.DiscardHandler), Ports: []Port{
			listening("[::]:80"), listening("0.0.0.0:443"), listening("192.168.1.10:25"), listening("10.8.0.2:993"),
		}})
		m.findRoute = func(context.Context) (way route, err error) {
			router.with(func() { way.local = router.local })
			return way, nil
		}
		m.connect = func(ctx context.Context, _ route) (routerClient, Protocol, error) {
			if _, err := router.check(ctx); err != nil {
				return nil, "", err
			}
			return router, PCP, nil
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { m.Run(ctx) })
		expect := func(after time.Duration, refused int, open ...uint16) {
			t.Helper()
			time.Sleep(after + time.Millisecond)
			status := m.Status()
			for _, port := range open {
				if !router.forwards(port) || len(status.Refused()) != refused {
					t.Fatalf("want %d open and %d refused; the status is %+v", port, refused, status)
				}
			}
		}
		for range 3600 {
			expect(time.Second, 2, 443, 25)
		}
		router.with(func() {
			if router.adds > 3*61 {
				t.Errorf("got %d requests in an hour", router.adds)
			}
			router.taken = 0
		})
		expect(retryInterval, 1, 80)

		router.with(func() { clear(router.ends); router.restarted = true })
		expect(checkInterval, 1, 80, 443, 25)

		router.with(func() { clear(router.ends); router.down = true })
		time.Sleep(time.Hour)
		if m.Status().Err == nil {
			t.Error("a router that is down is not reported")
		}
		router.with(func() { router.down = false })
		expect(retryInterval, 1, 80, 443, 25)

		router.with(func() { clear(router.ends); router.local = netip.MustParseAddr("192.168.1.11") })
		expect(checkInterval, 2, 80, 443)

		stop()
		running.Wait()
		router.ends[993] = time.Now().Add(time.Hour) // somebody else's
		m.Release(t.Context())
		if len(router.ends) != 1 || !router.forwards(993) {
			t.Errorf("got %v after the release", router.ends)
		}
	})
}

func TestAnEpochThatJumpsMeansARestart(t *testing.T) {
	for next, want := range map[uint32]bool{1015: false, 1014: false, 1016: false, 3: true, 1005: true, 9000: true} {
		start := time.Unix(1, 0)
		e := routerEpoch{1000, start}
		if got := e.restarted(next, start.Add(15*time.Second)); got != want {
			t.Errorf("%d: got %v", next, got)
		}
	}
}

func TestTheDefaultGatewayWithTheLowestMetricIsAsked(t *testing.T) {
	row := func(destination, gateway string, metric int) string {
		number := binary.NativeEndian.Uint32(netip.MustParseAddr(gateway).AsSlice())
		return fmt.Sprintf("eth0\t%s\t%08X\t0003\t0\t0\t%d\t%[1]s\t0\t0\t0\n", destination, number, metric)
	}
	noDefault := "Iface\tDestination\n" + row("00FFFFFF", "10.0.0.1", 0) + row("00000000", "0.0.0.0", 0)
	if got, err := defaultGateway(noDefault); err == nil {
		t.Errorf("got %v", got)
	}
	got, err := defaultGateway(noDefault + row("00000000", "192.168.2.1", 600) + row("00000000", "192.168.1.1", 100))
	if err != nil || got.String() != "192.168.1.1" {
		t.Errorf("got %v, %v", got, err)
	}
}

func FuzzPCPResponse(f *testing.F) {
	client := newPCPClient(route{local: netip.MustParseAddr("192.168.1.10")}, nil)
	request := client.mapRequest(listening("0.0.0.0:443"), lifetime)
	f.Add(append([]byte{pcpVersion, pcpMap | pcpResponseBit}, request[2:]...))
	f.Add([]byte{0, 0x81, 0, 1})
	f.Add(request)
	f.Fuzz(func(t *testing.T, data []byte) {
		response, ok := parsePCPResponse(request, data)
		if ok && response.result == 0 && !strings.Contains(string(data), string(client.nonce)) {
			t.Errorf("took %+v without the nonce", response)
		}
	})
}

// oldRouter is a UPnP gateway on loopback with the habits of old ones: PPP, permanent leases only, and no refusal to
// overwrite. Its port 25 leads to another machine, and its port 80 here by a rule of the operator.
func oldRouter(t *testing.T) (location *url.URL, changes *[]string) {
	changes = new([]string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprintf(w, `<?xml version="1.0" encoding="ISO-8859-1"?><root><device><serviceList><service><serviceType>%s`+
				`</serviceType><controlURL>/control</controlURL></service></serviceList></device></root>`, upnpServices[2])
			return
		}
		raw, _ := io.ReadAll(r.Body)
		has := func(s string) bool { return strings.Contains(string(raw), s) }
		fault := func(code int) string {
			w.WriteHeader(http.StatusInternalServerError)
			return fmt.Sprintf("<s:Fault><detail><UPnPError><errorCode>%d</errorCode></UPnPError></detail></s:Fault>", code)
		}
		answer := "<r><NewExternalIPAddress>100.64.0.2</NewExternalIPAddress></r>"
		switch {
		case has("GetSpecific") && has(">25<"):
			answer = "<r><NewInternalPort>25</NewInternalPort><NewInternalClient>192.168.1.9</NewInternalClient></r>"
		case has("GetSpecific") && has(">80<"):
			answer = "<r><NewInternalPort>80</NewInternalPort><NewInternalClient>127.0.0.1</NewInternalClient></r>"
		case has("GetSpecific"):
			answer = fault(upnpNoSuchEntry)
		case has("AddPortMapping") && !has("<NewLeaseDuration>0<"):
			answer = fault(upnpOnlyPermanent)
		case has("PortMapping"):
			*changes = append(*changes, string(raw))
		}
		fmt.Fprintf(w, `<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"><s:Body>%s</s:Body></s:Envelope>`,
			answer)
	}))
	t.Cleanup(server.Close)
	location, _ = url.Parse(server.URL + "/root.xml")
	return location, changes
}

func TestUPnPLeavesOtherMappingsAlone(t *testing.T) {
	loopback := netip.MustParseAddr("127.0.0.1")
	client := newUPnPClient(route{router: loopback, local: loopback})
	location, changes := oldRouter(t)
	if !client.useDevice(t.Context(), location) || client.external().String() != "100.64.0.2" {
		t.Fatalf("got the address %v", client.external())
	}
	for address, want := range map[string]error{"0.0.0.0:25": errPortTaken, "0.0.0.0:80": nil, "0.0.0.0:443": nil} {
		_, err := client.add(t.Context(), listening(address))
		if !errors.Is(err, want) || client.remove(t.Context(), listening(address)) != nil {
			t.Errorf("%s: got %v, want %v", address, err, want)
		}
	}
	if len(*changes) != 1 || !strings.Contains((*changes)[0], ">443<") {
		t.Errorf("got the changes %q", *changes)
	}
}

func TestUPnPIgnoresADeviceThatIsNotTheRouter(t *testing.T) {
	location, _ := oldRouter(t)
	client := newUPnPClient(route{router: netip.MustParseAddr("127.0.0.2"), local: netip.MustParseAddr("127.0.0.1")})
	if client.useDevice(t.Context(), location) {
		t.Error("the device was taken")
	}
}
