package config

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/reach"
)

// maxStopDelay keeps a mistyped unit from holding up a shutdown.
const maxStopDelay = 10 * time.Minute

// StandardPorts are the services that other zones probe, each with the port at which clients look for it; 0 if it has
// none.
var StandardPorts = map[string]uint16{
	"dns": 53, "web": 80, "web_tls": 443, "smtp": 25, "submission": 587, "submission_tls": 465, "imap": 143,
	"imap_tls": 993, "managesieve": 4190, "s3": 0, "k2v": 0, "console": 0, "dav": 0, "sftp": 0,
}

// PublicIPs are the addresses of PublicAddresses, which was validated.
func (c *Config) PublicIPs() (all []netip.Addr) {
	for _, text := range c.PublicAddresses {
		if ip, err := netip.ParseAddr(text); err == nil { // else it is Nobody
			all = append(all, ip.Unmap())
		}
	}
	return all
}

// PublicPort is the port that PublicPorts gives a service; 0 for one that is not offered to the internet.
func (c *Config) PublicPort(service string) (port uint16, ok bool) {
	for _, text := range c.PublicPorts {
		if name, port, ok := parsePublicPort(text); ok && name == service {
			return port, true
		}
	}
	return 0, false
}

func parsePublicPort(text string) (service string, port uint16, ok bool) {
	service, digits, _ := strings.Cut(text, "=")
	number, err := strconv.ParseUint(digits, 10, 16)
	_, known := StandardPorts[service]
	return service, uint16(number), known && (digits == Off || err == nil && number > 0)
}

func (c *Config) validatePublic() error {
	var errs []error
	refuse := func(path, value, remedy string) { errs = append(errs, &Error{path, value, remedy}) }
	for _, text := range c.PublicAddresses {
		ip, err := netip.ParseAddr(text)
		switch {
		case text == Nobody && len(c.PublicAddresses) == 1:
		case err != nil || ip.Zone() != "":
			refuse("public.addresses", text, `write IP addresses without a port, such as "203.0.113.7", or only "none"`)
		case !reach.Public(ip.Unmap()):
			refuse("public.addresses", text, "the internet does not reach a private or carrier-grade NAT address")
		}
	}
	if len(c.PublicAddresses) > reach.MaxAddresses {
		refuse("public.addresses", strings.Join(c.PublicAddresses, ","), fmt.Sprintf("give at most %d", reach.MaxAddresses))
	}
	var named []string
	for _, text := range c.PublicPorts {
		service, _, ok := parsePublicPort(text)
		switch {
		case !ok:
			refuse("public.ports", text, `write a service's name and a port, such as "smtp=25" or "imap=off"`)
		case slices.Contains(named, service):
			refuse("public.ports", text, "give one port for each service")
		}
		named = append(named, service)
	}
	if c.PublicStopDelay < 0 || c.PublicStopDelay > maxStopDelay {
		refuse("public.stop_delay", c.PublicStopDelay.String(), "choose between 0s and "+maxStopDelay.String())
	}
	return errors.Join(errs...)
}
