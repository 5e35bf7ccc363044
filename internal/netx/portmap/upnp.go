package portmap

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/huin/goupnp"
	"github.com/huin/goupnp/httpu"
	"github.com/huin/goupnp/soap"
	"github.com/huin/goupnp/ssdp"
)

const (
	upnpSearchTime  = 2500 * time.Millisecond
	upnpCallTimeout = 5 * time.Second
	maxUPnPBytes    = 256 << 10
	upnpDescription = "grange"
	// upnpGateway is also answered by gateways of version 2.
	upnpGateway = "urn:schemas-upnp-org:device:InternetGatewayDevice:1"
)

// The error codes of the service WANIPConnection.
const (
	upnpNotAuthorized = 606
	upnpNoSuchEntry   = 714
	upnpConflict      = 718
	upnpOnlyPermanent = 725
)

var upnpServices = []string{
	"urn:schemas-upnp-org:service:WANIPConnection:2",
	"urn:schemas-upnp-org:service:WANIPConnection:1",
	"urn:schemas-upnp-org:service:WANPPPConnection:1",
}

type upnpClient struct {
	way     route
	http    http.Client
	service *goupnp.Service // nil until it is found
	outside netip.Addr
	// sample is a port that was mapped. UPnP has no epoch, so its absence tells of a restart.
	sample *Port
}

// routerTransport sends requests to the router only, whichever URLs a device on the network announces.
type routerTransport struct {
	router netip.Addr
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t routerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Hostname() != t.router.String() {
		return nil, fmt.Errorf("%s is not the router", r.URL.Host)
	}
	response, err := t.next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxUPnPBytes)
	}
	return response, err
}

func newUPnPClient(way route) *upnpClient {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: way.local.AsSlice()}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	return &upnpClient{
		way: way, http: http.Client{Transport: routerTransport{way.router, transport}, Timeout: upnpCallTimeout},
	}
}

func (c *upnpClient) external() netip.Addr { return c.outside }

func (c *upnpClient) check(ctx context.Context) (lost bool, err error) {
	if c.service == nil {
		return false, c.search(ctx)
	}
	if err := c.readAddress(ctx); err != nil || c.sample == nil {
		return false, err
	}
	_, err = c.entry(ctx, *c.sample)
	if upnpCode(err) == upnpNoSuchEntry {
		c.sample = nil
		return true, nil
	}
	return false, nil // not every router lists its mappings
}

// search finds the router's service for port mappings by SSDP.
func (c *upnpClient) search(ctx context.Context) error {
	socket, err := httpu.NewHTTPUClientAddr(c.way.local.String())
	if err != nil {
		return fmt.Errorf("open a socket for SSDP: %w", err)
	}
	defer func() { _ = socket.Close() }()
	searching, cancel := context.WithTimeout(ctx, upnpSearchTime)
	defer cancel()
	answers, err := ssdp.RawSearch(searching, socket, upnpGateway, 2) //nolint:bodyclose // they are datagrams
	if err != nil {
		return fmt.Errorf("search by SSDP: %w", err)
	}
	for _, answer := range answers {
		if location, err := answer.Location(); err == nil && c.useDevice(ctx, location) {
			return nil
		}
	}
	return errors.New("the router does not answer UPnP")
}

// useDevice chooses among a device's services. A router may list an idle connection beside the one that is up.
func (c *upnpClient) useDevice(ctx context.Context, location *url.URL) bool {
	root, err := c.describe(ctx, location)
	if err != nil {
		return false
	}
	var fallback *goupnp.Service
	for _, serviceType := range upnpServices {
		for _, c.service = range root.Device.FindService(serviceType) {
			if c.readAddress(ctx) != nil {
				continue
			}
			if c.outside.IsValid() && !c.outside.IsUnspecified() {
				return true
			}
			fallback = c.service
		}
	}
	c.service = fallback
	return fallback != nil
}

func (c *upnpClient) describe(ctx context.Context, location *url.URL) (*goupnp.RootDevice, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, location.String(), nil)
	if err != nil {
		return nil, err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	decoder := xml.NewDecoder(response.Body)
	decoder.DefaultSpace = goupnp.DeviceXMLNamespace
	// The parts that are needed are ASCII in every encoding that routers declare.
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	var root goupnp.RootDevice
	if err := decoder.Decode(&root); err != nil {
		return nil, err
	}
	base, err := location.Parse(root.URLBaseStr)
	if err != nil {
		return nil, err
	}
	root.SetURLBase(base)
	return &root, nil
}

func (c *upnpClient) call(ctx context.Context, action string, in, out any) error {
	client := soap.SOAPClient{EndpointURL: c.service.ControlURL.URL, HTTPClient: c.http}
	return client.PerformActionCtx(ctx, c.service.ServiceType, action, in, out)
}

func upnpCode(err error) int {
	if fault, ok := errors.AsType[*soap.SOAPFaultError](err); ok {
		return fault.Detail.UPnPError.Errorcode
	}
	return 0
}

// readAddress stores 0.0.0.0 if the router tells no address. miniupnpd does so when its own is not public.
func (c *upnpClient) readAddress(ctx context.Context) error {
	var out struct{ NewExternalIPAddress string }
	if err := c.call(ctx, "GetExternalIPAddress", nil, &out); err != nil && upnpCode(err) == 0 {
		return fmt.Errorf("ask the router for its address by UPnP: %w", err)
	}
	address, err := netip.ParseAddr(strings.TrimSpace(out.NewExternalIPAddress))
	if err != nil {
		address = netip.IPv4Unspecified()
	}
	c.outside = address
	return nil
}

// upnpKey names a mapping. Arguments are sent in the order of the fields, which routers rely on.
type upnpKey struct{ NewRemoteHost, NewExternalPort, NewProtocol string }

type upnpEntry struct{ NewInternalPort, NewInternalClient, NewPortMappingDescription string }

func keyOf(p Port) *upnpKey {
	return &upnpKey{NewExternalPort: strconv.Itoa(int(p.External)), NewProtocol: strings.ToUpper(p.transport())}
}

// entry returns the router's mapping of a port. It is errPortTaken if that leads elsewhere.
func (c *upnpClient) entry(ctx context.Context, p Port) (entry upnpEntry, err error) {
	if err := c.call(ctx, "GetSpecificPortMappingEntry", keyOf(p), &entry); err != nil {
		return entry, err
	}
	if entry.NewInternalClient != c.way.local.String() || entry.NewInternalPort != strconv.Itoa(int(p.Bound.Port())) {
		return entry, errPortTaken
	}
	return entry, nil
}

func (c *upnpClient) add(ctx context.Context, p Port) (time.Duration, error) {
	// Some routers overwrite a mapping instead of refusing, so the port is looked up first.
	existing, err := c.entry(ctx, p)
	if errors.Is(err, errPortTaken) {
		return 0, err
	}
	exists := err == nil
	if exists && existing.NewPortMappingDescription != upnpDescription { // the operator's own rule does the job
		return lifetime, nil
	}
	err = c.addFor(ctx, p, lifetime)
	if upnpCode(err) == upnpOnlyPermanent {
		err = c.addFor(ctx, p, 0)
	}
	switch code := upnpCode(err); {
	case err == nil:
		c.sample = &p
		return lifetime, nil
	case code == upnpConflict && exists: // such a router renews nothing, so the mapping is made anew when it has ended
		return checkInterval, nil
	case code == upnpConflict:
		return 0, errPortTaken
	case code == upnpNotAuthorized:
		return 0, errNotAllowed
	case code != 0:
		return 0, fmt.Errorf("the router answers with the UPnP error %d", code)
	default:
		return 0, fmt.Errorf("UPnP: %w", err)
	}
}

func (c *upnpClient) addFor(ctx context.Context, p Port, lease time.Duration) error {
	key := keyOf(p)
	return c.call(ctx, "AddPortMapping", &struct {
		NewRemoteHost, NewExternalPort, NewProtocol, NewInternalPort, NewInternalClient string
		NewEnabled, NewPortMappingDescription, NewLeaseDuration                         string
	}{
		"", key.NewExternalPort, key.NewProtocol, strconv.Itoa(int(p.Bound.Port())), c.way.local.String(),
		"1", upnpDescription, strconv.Itoa(int(lease / time.Second)),
	}, nil)
}

// remove leaves a mapping alone that leads elsewhere by now, or that somebody else has made.
func (c *upnpClient) remove(ctx context.Context, p Port) error {
	entry, err := c.entry(ctx, p)
	if errors.Is(err, errPortTaken) || upnpCode(err) == upnpNoSuchEntry ||
		err == nil && entry.NewPortMappingDescription != upnpDescription {
		return nil
	}
	if err := c.call(ctx, "DeletePortMapping", keyOf(p), nil); err != nil {
		return fmt.Errorf("UPnP: %w", err)
	}
	return nil
}
