package telemetry

import (
	"net/netip"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/cluster/reach"
	"grange/internal/lib/id"
)

var (
	descPublicPort = gauge("public_port_reached",
		"1 if other zones reach this node's port, 0 if they do not; absent while it is not verified.",
		"address", "service", "port", "protocol")
	descPublished = gauge("public_address_published",
		"1 if DNS should give a node's public address, as this node sees it.", "node", "zone", "address")
)

// reachCollector reads the metrics from the snapshot.
type reachCollector struct {
	self      id.Node
	snapshot  func() reach.Snapshot
	published func(reach.Snapshot) []netip.Addr
}

// Describe implements prometheus.Collector.
func (reachCollector) Describe(out chan<- *prometheus.Desc) {
	out <- descPublicPort
	out <- descPublished
}

// Collect implements prometheus.Collector.
func (c reachCollector) Collect(out chan<- prometheus.Metric) {
	set := func(d *prometheus.Desc, on bool, labels ...string) {
		value := 0.0
		if on {
			value = 1
		}
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	s := c.snapshot()
	published := c.published(s)
	for _, n := range s.Nodes {
		for _, a := range n.Addresses {
			set(descPublished, slices.Contains(published, a.IP), n.ID.Short(), n.Zone, a.IP.String())
		}
	}
	for _, a := range s.Node(c.self).Addresses {
		for _, p := range a.Ports {
			if p.State == reach.Reached || p.State == reach.Unreached {
				protocol := "tcp"
				if p.UDP {
					protocol = "udp"
				}
				set(descPublicPort, p.State == reach.Reached, a.IP.String(), p.Service, strconv.Itoa(int(p.Port)), protocol)
			}
		}
	}
}

// WatchReachability registers the gauges of the public addresses; published picks those that DNS should give.
func (o *Observer) WatchReachability(
	self id.Node, snapshot func() reach.Snapshot, published func(reach.Snapshot) []netip.Addr,
) {
	o.Registry.MustRegister(reachCollector{self, snapshot, published})
}
