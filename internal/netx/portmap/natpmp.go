package portmap

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	natpmp "github.com/jackpal/go-nat-pmp"
)

// natpmpTimeout bounds each call; the library takes no context.
const natpmpTimeout = 1750 * time.Millisecond

type natpmpClient struct {
	client  *natpmp.Client
	epoch   routerEpoch
	outside netip.Addr
}

func newNATPMPClient(way route) *natpmpClient {
	return &natpmpClient{
		client: natpmp.NewClientWithLocalAndTimeout(way.router.AsSlice(), way.local.AsSlice(), natpmpTimeout),
	}
}

func (c *natpmpClient) external() netip.Addr { return c.outside }

func (c *natpmpClient) check(context.Context) (bool, error) {
	result, err := c.client.GetExternalAddress()
	if err != nil && strings.Contains(err.Error(), "result code 3 ") { // the router has no public address
		c.outside = netip.IPv4Unspecified()
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("ask the router for its address by NAT-PMP: %w", err)
	}
	c.outside = netip.AddrFrom4(result.ExternalIPAddress)
	return c.epoch.restarted(result.SecondsSinceStartOfEpoc, time.Now()), nil
}

func (c *natpmpClient) add(ctx context.Context, p Port) (time.Duration, error) {
	result, err := c.client.AddPortMappingWithDuration(p.transport(), int(p.Bound.Port()), int(p.External), lifetime)
	if err != nil {
		return 0, fmt.Errorf("NAT-PMP: %w", err)
	}
	if result.MappedExternalPort != p.External {
		_ = c.remove(ctx, p) // otherwise it ends with its lifetime
		return 0, errPortTaken
	}
	return time.Duration(result.PortMappingLifetimeInSeconds) * time.Second, nil
}

func (c *natpmpClient) remove(_ context.Context, p Port) error {
	if _, err := c.client.AddPortMapping(p.transport(), int(p.Bound.Port()), 0, 0); err != nil {
		return fmt.Errorf("NAT-PMP: %w", err)
	}
	return nil
}
