package config

import (
	"errors"
	"net/netip"
)

func (c *Config) validateRouter() error {
	errs := []error{oneOf("public.port_mapping", c.PortMapping, Off, "auto", "pcp", "nat-pmp", "upnp")}
	if ip, err := netip.ParseAddr(c.Router); c.Router != "" && (err != nil || !ip.Is4() || !ip.IsGlobalUnicast()) {
		errs = append(errs, &Error{"public.router", c.Router, `write the router's IPv4 address, such as "192.168.1.1"`})
	}
	for _, text := range c.ProxyProtocolFrom {
		network, err := ParseNetwork(text)
		if err != nil || network.Bits() == 0 {
			errs = append(errs, &Error{
				"public.proxy_protocol_from", text,
				`write the relay's address or network, such as "192.0.2.7"; whoever is listed can pose as any client`,
			})
		}
	}
	return errors.Join(errs...)
}
