package portmap

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"time"
)

// The messages of PCP (RFC 6887, 7.1, 7.2 and 11.1).
const (
	pcpVersion      = 2
	pcpAnnounce     = 0
	pcpMap          = 1
	pcpResponseBit  = 0x80
	pcpHeaderBytes  = 24
	pcpMapBytes     = 36
	pcpNonceBytes   = 12
	pcpMessageBytes = 1100
	// pcpMatchBytes of a MAP response repeat the request: nonce, protocol, three reserved bytes and the internal port.
	pcpMatchBytes = 18
)

// Result codes that change what the client does next.
const (
	pcpUnsupportedOption = 5
	pcpMalformedOption   = 6
	pcpNetworkFailure    = 7
	pcpNoResources       = 8
)

// pcpPreferFailure is the option that asks for the suggested port or none (RFC 6887, 13.2). Without it miniupnpd tries
// all other ports before it refuses a forbidden one.
var pcpPreferFailure = []byte{2, 0, 0, 0}

// pcpWaits are how long each transmission waits. A router on the local network answers within milliseconds.
var pcpWaits = []time.Duration{250 * time.Millisecond, 500 * time.Millisecond, time.Second}

// pcpResults are the result codes that an operator can act on (RFC 6887, 7.4).
var pcpResults = map[byte]error{
	2:  errNotAllowed,
	7:  errors.New("the router has no public address"),
	8:  errors.New("the router has no resources for it"),
	10: errors.New("the router allows this machine no more mappings"),
	11: errPortTaken,
	12: errors.New("there is another NAT between this machine and the router"),
}

type pcpClient struct {
	server  netip.AddrPort
	local   netip.Addr
	nonce   []byte
	epoch   routerEpoch
	outside netip.Addr
	legacy  *natpmpClient // tells the outside address without a mapping, which PCP cannot
}

func newPCPClient(way route, owner []byte) *pcpClient {
	sum := sha256.Sum256(append([]byte("PCP nonce "), owner...))
	return &pcpClient{
		server: netip.AddrPortFrom(way.router, pcpPort), local: way.local, nonce: sum[:pcpNonceBytes],
		legacy: newNATPMPClient(way),
	}
}

type pcpResponse struct {
	result          byte
	lifetime, epoch uint32         // seconds
	external        netip.AddrPort // of a MAP response
}

func (c *pcpClient) external() netip.Addr { return c.outside }

// check relies on the epoch, which a router also resets when its outside address changes.
func (c *pcpClient) check(ctx context.Context) (bool, error) {
	response, err := c.exchange(ctx, c.header(pcpAnnounce, 0))
	if err != nil {
		return false, err
	}
	lost := c.epoch.restarted(response.epoch, time.Now())
	if lost {
		c.outside = netip.Addr{}
	}
	return lost, nil
}

func (c *pcpClient) add(ctx context.Context, p Port) (time.Duration, error) {
	response, err := c.exchange(ctx, append(c.mapRequest(p, lifetime), pcpPreferFailure...))
	if response.result == pcpUnsupportedOption || response.result == pcpMalformedOption {
		response, err = c.exchange(ctx, c.mapRequest(p, lifetime))
	}
	if (response.result == pcpNetworkFailure || response.result == pcpNoResources) && !c.outside.IsValid() {
		_, _ = c.legacy.check(ctx) // on failure the address stays unknown
		c.outside = c.legacy.outside
	}
	if err != nil {
		return 0, err
	}
	c.outside = response.external.Addr()
	if response.external.Port() != p.External {
		_ = c.remove(ctx, p) // otherwise it ends with its lifetime
		return 0, errPortTaken
	}
	return time.Duration(response.lifetime) * time.Second, nil
}

func (c *pcpClient) remove(ctx context.Context, p Port) error {
	p.External = 0
	_, err := c.exchange(ctx, c.mapRequest(p, 0))
	return err
}

func (c *pcpClient) header(opcode byte, lifetime time.Duration) []byte {
	request := []byte{pcpVersion, opcode, 0, 0}
	request = binary.BigEndian.AppendUint32(request, uint32(lifetime/time.Second)) //nolint:gosec // a constant
	local := c.local.As16()
	return append(request, local[:]...)
}

func (c *pcpClient) mapRequest(p Port, lifetime time.Duration) []byte {
	protocol := byte(6) // as in the IP header
	if p.UDP {
		protocol = 17
	}
	request := append(c.header(pcpMap, lifetime), c.nonce...)
	request = append(request, protocol, 0, 0, 0)
	request = binary.BigEndian.AppendUint16(request, p.Bound.Port())
	request = binary.BigEndian.AppendUint16(request, p.External)
	anyIPv4 := netip.IPv4Unspecified().As16()
	return append(request, anyIPv4[:]...)
}

// exchange sends a request until it is answered. A result other than success is an error.
func (c *pcpClient) exchange(ctx context.Context, request []byte) (pcpResponse, error) {
	conn, err := net.DialUDP("udp4", &net.UDPAddr{IP: c.local.AsSlice()}, net.UDPAddrFromAddrPort(c.server))
	if err != nil {
		return pcpResponse{}, fmt.Errorf("open a socket for PCP: %w", err)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() { _ = conn.Close() }()
	var response pcpResponse
	for _, wait := range pcpWaits {
		if response, err = transmit(conn, request, wait); !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
	}
	switch {
	case err != nil:
		return response, fmt.Errorf("the router does not answer PCP: %w", err)
	case response.result == 0:
		return response, nil
	case pcpResults[response.result] != nil:
		return response, pcpResults[response.result]
	default:
		return response, fmt.Errorf("the router answers with the PCP result code %d", response.result)
	}
}

func transmit(conn net.Conn, request []byte, wait time.Duration) (pcpResponse, error) {
	if err := conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return pcpResponse{}, err
	}
	if _, err := conn.Write(request); err != nil {
		return pcpResponse{}, err
	}
	buffer := make([]byte, pcpMessageBytes)
	for {
		n, err := conn.Read(buffer)
		if err != nil {
			return pcpResponse{}, err
		}
		if response, ok := parsePCPResponse(request, buffer[:n]); ok {
			return response, nil
		}
	}
}

// parsePCPResponse returns false for what is no answer to the request.
func parsePCPResponse(request, data []byte) (response pcpResponse, ok bool) {
	const unsupportedVersion = 1
	if len(data) >= 4 && data[0] != pcpVersion && data[3] == unsupportedVersion { // as a NAT-PMP router says it
		return pcpResponse{result: unsupportedVersion}, true
	}
	if len(data) < pcpHeaderBytes || data[0] != pcpVersion || data[1] != request[1]|pcpResponseBit {
		return response, false
	}
	response = pcpResponse{
		result: data[3], lifetime: binary.BigEndian.Uint32(data[4:]), epoch: binary.BigEndian.Uint32(data[8:]),
	}
	if request[1] != pcpMap || response.result != 0 {
		return response, true
	}
	payload := data[pcpHeaderBytes:]
	if len(payload) < pcpMapBytes || !bytes.Equal(payload[:pcpMatchBytes], request[pcpHeaderBytes:][:pcpMatchBytes]) {
		return response, false
	}
	address := netip.AddrFrom16([16]byte(payload[pcpMatchBytes+2:])).Unmap()
	response.external = netip.AddrPortFrom(address, binary.BigEndian.Uint16(payload[pcpMatchBytes:]))
	return response, true
}
