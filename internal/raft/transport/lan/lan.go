// Package lan lets nodes in one building find each other: short calls that every machine of a local network hears.
//
// A call goes to the broadcast address of each IPv4 network and to all nodes of each IPv6 one (ff02::1), neither of
// which a router passes on, at UDP port [Port]. Nobody answers it: it says where the caller can be reached, and whoever
// wants to speak with that one dials.
//
// Nothing that is heard is believed here: anybody may call. Calls are read at most [heardPerSecond] times a second,
// whoever sends them; what comes faster is dropped by the kernel.
package lan

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// Port is where calls are heard, whatever port the nodes listen on for each other.
	Port = 3901
	// MessageMax bounds what is called, in bytes.
	MessageMax = 1232

	heardPerSecond = 200
	magic          = "grange-here/1\n"
)

// loopback is where the nodes of one machine hear each other, and nobody else.
var loopback = netip.AddrFrom4([4]byte{127, 255, 255, 255})

// Ear hears the calls of others, and calls.
type Ear struct {
	conn  *net.UDPConn
	local netip.Addr // the node's address; unspecified: all of the machine's
}

// Listen opens an ear for a node that listens for others at local. What it calls stays on the networks of that address.
func Listen(ctx context.Context, local netip.Addr) (*Ear, error) {
	at := netip.AddrPortFrom(netip.IPv6Unspecified(), Port)
	switch {
	case local.IsLoopback():
		at = netip.AddrPortFrom(loopback, Port)
	case local.Is4():
		at = netip.AddrPortFrom(netip.IPv4Unspecified(), Port)
	}
	// Several nodes may run on one machine, each with an ear of its own.
	shared := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) {
			err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
		})
		return errors.Join(failed, err)
	}}
	c, err := shared.ListenPacket(ctx, "udp", at.String())
	if err != nil && at.Addr().Is6() { // a machine without IPv6
		c, err = shared.ListenPacket(ctx, "udp4", netip.AddrPortFrom(netip.IPv4Unspecified(), Port).String())
	}
	if err != nil {
		return nil, fmt.Errorf("listen for nodes on the local network at UDP port %d: %w", Port, err)
	}
	return &Ear{conn: c.(*net.UDPConn), local: local}, nil
}

// Run gives what is heard to f, until ctx ends.
func (e *Ear) Run(ctx context.Context, f func(message []byte)) error {
	defer context.AfterFunc(ctx, func() { _ = e.conn.Close() })()
	buf := make([]byte, len(magic)+MessageMax+1)
	pace := time.NewTicker(time.Second / heardPerSecond)
	defer pace.Stop()
	for {
		n, _, err := e.conn.ReadFromUDPAddrPort(buf)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, net.ErrClosed) {
			return err
		}
		if message, ours := strings.CutPrefix(string(buf[:n]),
			magic); err == nil && ours && len(message) <= MessageMax {
			f([]byte(message))
		}
		select {
		case <-pace.C:
		case <-ctx.Done():
		}
	}
}

// Call says something once to each network. It fails only where it reached none.
func (e *Ear) Call(message []byte) error {
	networks, err := networksOf(e.local)
	if err != nil {
		return fmt.Errorf("look for local networks: %w", err)
	}
	if len(networks) == 0 {
		return errors.New("this machine is on no local network")
	}
	var failed []error
	for _, to := range networks {
		if _, err := e.conn.WriteToUDPAddrPort(append([]byte(magic), message...),
			netip.AddrPortFrom(to, Port)); err != nil {
			failed = append(failed, err)
		}
	}
	if len(failed) < len(networks) {
		return nil
	}
	return errors.Join(failed...)
}

// networksOf are the addresses that reach everybody on the networks of a local address.
func networksOf(local netip.Addr) (everybody []netip.Addr, err error) {
	if local.IsLoopback() {
		return []netip.Addr{loopback}, nil
	}
	interfaces, err := Interfaces()
	if err != nil {
		return nil, err
	}
	for _, i := range interfaces {
		linkLocal := false
		for _, p := range i.Prefixes {
			own := p.Addr()
			if !local.IsUnspecified() && own != local {
				continue
			}
			if own.Is4() && p.Bits() < 31 {
				everybody = append(everybody, broadcast(p))
			}
			linkLocal = linkLocal || own.Is6()
		}
		if linkLocal && i.Flags&net.FlagMulticast != 0 {
			everybody = append(everybody, netip.IPv6LinkLocalAllNodes().WithZone(i.Name))
		}
	}
	return everybody, nil
}

// broadcast is the last address of an IPv4 network.
func broadcast(p netip.Prefix) netip.Addr {
	b := p.Masked().Addr().As4()
	for bit := p.Bits(); bit < 32; bit++ {
		b[bit/8] |= 1 << (7 - bit%8)
	}
	return netip.AddrFrom4(b)
}

// Interface is a way out of this machine, with its addresses.
type Interface struct {
	net.Interface
	Prefixes []netip.Prefix
}

// inside begins the names of interfaces that lead to containers and virtual machines on this machine. Their addresses
// are the same on many machines.
var inside = []string{"docker", "br-", "veth", "virbr", "cni", "flannel", "podman", "lxc"}

// Interfaces are those that lead to other machines.
func Interfaces() (list []Interface, err error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
next:
	for _, i := range all {
		if i.Flags&net.FlagUp == 0 || i.Flags&net.FlagLoopback != 0 {
			continue
		}
		for _, name := range inside {
			if strings.HasPrefix(i.Name, name) {
				continue next
			}
		}
		addresses, err := i.Addrs()
		if err != nil {
			continue // it has just gone
		}
		found := Interface{Interface: i}
		for _, a := range addresses {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				found.Prefixes = append(found.Prefixes, netip.PrefixFrom(p.Addr().Unmap(), p.Bits()))
			}
		}
		list = append(list, found)
	}
	return list, nil
}
