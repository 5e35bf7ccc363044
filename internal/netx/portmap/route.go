package portmap

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// pcpPort is where routers listen for PCP and NAT-PMP.
const pcpPort = 5351

// sharedAddresses are those of carrier-grade NAT (RFC 6598).
var sharedAddresses = netip.MustParsePrefix("100.64.0.0/10")

// findRoute returns the router, and this machine's address on the way there. It sends nothing.
func findRoute(ctx context.Context, router netip.Addr) (route, error) {
	if !router.IsValid() {
		table, err := os.ReadFile("/proc/net/route")
		if err != nil {
			return route{}, fmt.Errorf("find the default gateway: %w", err)
		}
		if router, err = defaultGateway(string(table)); err != nil {
			return route{}, err
		}
	}
	conn, err := new(net.Dialer).DialContext(ctx, "udp4", netip.AddrPortFrom(router, pcpPort).String())
	if err != nil {
		return route{}, fmt.Errorf("find the way to the router: %w", err)
	}
	defer func() { _ = conn.Close() }()
	local := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	if !local.IsPrivate() && !sharedAddresses.Contains(local) {
		return route{}, errDirect
	}
	return route{router: router, local: local}, nil
}

// defaultGateway reads Linux's IPv4 routing table. Its addresses are hexadecimal, in the machine's byte order.
func defaultGateway(table string) (netip.Addr, error) {
	const destination, gateway, metric, mask = 1, 2, 6, 7
	var best netip.Addr
	var bestMetric uint64
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) <= mask || fields[destination] != "00000000" || fields[mask] != "00000000" {
			continue
		}
		number, err := strconv.ParseUint(fields[gateway], 16, 32)
		cost, costErr := strconv.ParseUint(fields[metric], 10, 32)
		if err != nil || costErr != nil || number == 0 || best.IsValid() && cost >= bestMetric {
			continue
		}
		best = netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, uint32(number))))
		bestMetric = cost
	}
	if !best.IsValid() {
		return best, errors.New("this machine has no IPv4 default gateway")
	}
	return best, nil
}
