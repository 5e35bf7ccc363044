package reach

import (
	"fmt"
	"net/netip"
	"syscall"
)

// unstableFlags mark addresses that will go away (RFC 8981, RFC 4862) or are not usable yet.
const unstableFlags = syscall.IFA_F_TEMPORARY | syscall.IFA_F_DEPRECATED | syscall.IFA_F_TENTATIVE |
	syscall.IFA_F_DADFAILED

// UnstableAddresses returns this machine's temporary, deprecated and tentative IPv6 addresses.
func UnstableAddresses() (all []netip.Addr, err error) {
	dump, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_INET6)
	if err != nil {
		return nil, fmt.Errorf("list IPv6 addresses: %w", err)
	}
	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return nil, fmt.Errorf("parse IPv6 addresses: %w", err)
	}
	for _, m := range messages {
		const flagsOffset = 2 // in struct ifaddrmsg
		if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg ||
			m.Data[flagsOffset]&unstableFlags == 0 {
			continue
		}
		attributes, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return nil, fmt.Errorf("parse an IPv6 address: %w", err)
		}
		for _, a := range attributes {
			if a.Attr.Type != syscall.IFA_ADDRESS && a.Attr.Type != syscall.IFA_LOCAL {
				continue
			}
			if ip, ok := netip.AddrFromSlice(a.Value); ok {
				all = append(all, ip)
			}
		}
	}
	return all, nil
}
