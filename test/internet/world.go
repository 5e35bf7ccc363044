//go:build linux

package internet

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The core router has these addresses on every link.
const (
	gateway4 = "198.51.100.1"
	gateway6 = "fe80::1"
)

const (
	waitTimeout  = 3 * time.Minute
	notableWait  = 5 * time.Second
	pollInterval = 200 * time.Millisecond
)

// World is a small internet.
type World struct {
	// Visitor is a host outside all sites, with IPv4 and IPv6.
	Visitor *Host
	// Resolver is the host of the resolver that all hosts use.
	Resolver *Host
	// Authority is pebble. Its log tells which challenges it has validated.
	Authority *Process

	t       testing.TB
	dir     string
	tools   string
	core    *Host
	uplinks int
	servers int
	sites   int
	leases  int // public addresses that were given to sites

	ca       tls.Certificate
	registry *Host
	records  []string
	anchors  []string
	nsd      *Process
	unbound  *Process
}

// New builds a world without sites. It skips the test without root.
func New(t testing.TB) *World {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("network namespaces need root")
	}
	w := &World{t: t, dir: t.TempDir(), tools: findTools(t)}
	w.core = w.newHost("core")
	w.core.enableForwarding()
	w.core.ip("route add blackhole default", "route add blackhole ::/0") // an unused address is silent
	w.Resolver = w.AddServer("resolver")
	w.write("resolv.conf", "nameserver "+w.Resolver.Address.String()+"\n")
	w.Visitor = w.AddServer("visitor")
	w.startDNS()
	w.startAuthority()
	return w
}

// findTools returns the directory .tools of the repository.
func findTools(t testing.TB) string {
	dir, err := os.Getwd()
	for ; err == nil && dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".tools/internet/complete")); err == nil {
			return filepath.Join(dir, ".tools")
		}
	}
	t.Fatal("Unbound, NSD and nftables are missing: run scripts/test-deps")
	return ""
}

// AddServer adds a host with a public address of each family and no firewall.
func (w *World) AddServer(name string) *Host {
	w.servers++
	h := w.newHost(name)
	h.Address = netip.AddrFrom4([4]byte{198, 51, 100, byte(10 + w.servers)})
	h.Address6 = netip.MustParseAddr(fmt.Sprintf("2001:db8:ffff::%d", 10+w.servers))
	port := w.connect(h, h.Address)
	h.ip(fmt.Sprintf("addr add %s/128 dev wan", h.Address6))
	w.core.ip(fmt.Sprintf("route add %s/128 via fe80::2 dev %s", h.Address6, port))
	return h
}

// connect gives a host the interface "wan" to the core router, and returns the name of the router's end.
func (w *World) connect(h *Host, address netip.Addr) (port string) {
	w.uplinks++
	port = fmt.Sprintf("port%d", w.uplinks)
	w.core.ip(
		fmt.Sprintf("link add %s type veth peer name wan netns %s", port, h.Namespace()),
		fmt.Sprintf("addr add %s/32 dev %s", gateway4, port),
		fmt.Sprintf("addr add %s/64 dev %s", gateway6, port),
		fmt.Sprintf("link set %s up", port),
		fmt.Sprintf("route add %s/32 dev %s", address, port),
	)
	h.ip(
		fmt.Sprintf("addr add %s/32 dev wan", address), "addr add fe80::2/64 dev wan", "link set wan up",
		"route add default via "+gateway4+" dev wan onlink", "route add ::/0 via "+gateway6+" dev wan",
	)
	return port
}

// Await calls check until it returns nil, and returns how long that took. It fails the test after three minutes.
func (w *World) Await(what string, check func() error) time.Duration {
	w.t.Helper()
	began := time.Now()
	var failure error
	for {
		err := check()
		if err == nil {
			if took := time.Since(began); took > notableWait {
				w.t.Logf("waited %.0f s until %s; the last failure: %.150q", took.Seconds(), what, fmt.Sprint(failure))
			}
			return time.Since(began)
		}
		failure = err
		if time.Since(began) > waitTimeout {
			w.t.Fatalf("waited in vain until %s: %v", what, err)
		}
		select {
		case <-w.t.Context().Done():
			w.t.Fatalf("the test ended before %s: %v", what, err)
		case <-time.After(min(max(time.Since(began)/8, pollInterval), time.Second)): // a check often starts a process
		}
	}
}

func (w *World) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// write puts a file into the world's directory and returns its path.
func (w *World) write(name, text string) string {
	w.t.Helper()
	path := filepath.Join(w.dir, name)
	w.must(os.MkdirAll(filepath.Dir(path), 0o755))
	w.must(os.WriteFile(path, []byte(text), 0o644))
	return path
}

func lines(all ...string) string { return strings.Join(all, "\n") + "\n" }
