package node

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"time"

	"grange/internal/cluster/discovery"
	"grange/internal/cluster/reach"
	"grange/internal/lib/atomicfile"
	"grange/internal/lib/cadence"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/netx/frontend"
	"grange/internal/node/config"
	"grange/internal/raft/address"
)

const (
	resolveEvery   = time.Minute
	resolveTimeout = 2 * time.Second
	// reportsName is the file with the last reports, from which a node that restarts alone knows what to publish.
	reportsName = "reachability.json"
)

// offers are the listeners that the internet may reach. One on loopback counts only with an entry in public.ports,
// which says that a tunnel or a TCP proxy leads there.
func (r *reachability) offers() (all []reach.Offer) {
	for _, f := range r.n.frontends {
		bound := frontend.BoundAddress(f.Listener)
		port, named := r.n.c.PublicPort(f.Name)
		_, probed := config.StandardPorts[f.Name]
		if !probed || named && port == 0 || !named && bound.Addr().IsLoopback() {
			continue
		}
		offer := reach.Offer{Listener: reach.Listener{Service: f.Name, Port: port}, Bound: bound.Addr()}
		if !named {
			offer.Port = bound.Port()
		}
		if bound.Addr().IsLoopback() {
			offer.Bound = netip.IPv6Unspecified()
		}
		all = append(all, offer)
		if f.Name == "dns" {
			offer.UDP = true
			all = append(all, offer)
		}
	}
	slices.SortStableFunc(all, func(a, b reach.Offer) int { return int(a.Port) - int(b.Port) })
	return all
}

// watchAddresses follows this machine's addresses, and keeps the last reports on disk.
func (r *reachability) watchAddresses(ctx context.Context) error {
	tick := cadence.NewTicker(5 * time.Second)
	defer tick.Stop()
	saved := map[id.Node]reach.Report{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		r.scanAddresses(ctx)
		reports := r.monitor.Load().Reports()
		if reflect.DeepEqual(reports, saved) || format.Check(r.n.members.State().Cluster.Format, format.Five) != nil {
			continue
		}
		if err := r.writeReports(reports); err != nil {
			r.n.log.LogAttrs(ctx, slog.LevelDebug, "public addresses could not be stored", slog.Any("error", err))
			continue
		}
		saved = reports
	}
}

// scanAddresses collects the addresses that this node knows without other nodes.
func (r *reachability) scanAddresses(ctx context.Context) {
	var all []reach.Candidate
	defer r.candidates.Store(&all)
	if len(r.n.c.PublicAddresses) > 0 {
		for _, ip := range r.n.c.PublicIPs() {
			all = append(all, reach.Candidate{IP: ip, Source: reach.FromSetting})
		}
		return
	}
	unstable, err := reach.UnstableAddresses()
	for _, ip := range r.rpcAddresses(ctx) {
		if !slices.Contains(unstable, ip) {
			all = append(all, reach.Candidate{IP: ip, Source: reach.FromRPC})
		}
	}
	outer := r.n.routerAddress()
	if outer.IsValid() {
		all = append(all, reach.Candidate{IP: outer, Source: reach.FromRouter})
	}
	for _, ip := range discovery.MachineAddresses() {
		if r.listensAt(ip) && (ip.Is4() || err == nil && !slices.Contains(unstable, ip)) {
			all = append(all, reach.Candidate{IP: ip, Source: reach.FromInterface})
		}
	}
}

// listensAt tells whether any listener of this node takes connections at an address of the machine.
func (r *reachability) listensAt(ip netip.Addr) bool {
	takes := func(bound netip.Addr) bool { return bound.IsUnspecified() || bound == ip }
	return takes(frontend.BoundAddress(r.n.endpoint.Listener).Addr()) ||
		slices.ContainsFunc(r.offers(), func(o reach.Offer) bool { return takes(o.Bound) })
}

// rpcAddresses are those of the host in cluster.public_addr. A name keeps its addresses while it cannot be resolved.
func (r *reachability) rpcAddresses(ctx context.Context) []netip.Addr {
	text := r.n.c.RPCPublicAddr
	host, _, err := net.SplitHostPort(text)
	if err != nil || address.Of(text) != address.Named {
		return discovery.NumericHosts([]string{text})
	}
	if time.Since(r.resolved) < resolveEvery || frontend.BoundAddress(r.n.endpoint.Listener).Addr().IsLoopback() {
		return r.named
	}
	r.resolved = time.Now()
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	if found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host); err == nil {
		for i := range found {
			found[i] = found[i].Unmap()
		}
		slices.SortFunc(found, netip.Addr.Compare)
		r.named = found
	}
	return r.named
}

// memberAddresses are all public addresses that belong to members, reached or not, including those of their names.
// They tell what is the cluster's own, and are never advised.
func (n *node) memberAddresses(ctx context.Context) []netip.Addr {
	all := n.reach.Snapshot().Known()
	known := append(n.meet.Book().Own().Addresses, n.c.RPCPublicAddr)
	for _, other := range n.members.State().Nodes {
		known = append(known, n.meet.Book().Addresses(other.ID)...)
	}
	for _, a := range known {
		host, _, err := net.SplitHostPort(a)
		if err != nil {
			continue
		}
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a number is its own answer; the others still count
		for _, ip := range found {
			ip = ip.Unmap()
			if ip.IsGlobalUnicast() && !ip.IsPrivate() && !slices.Contains(all, ip) {
				all = append(all, ip)
			}
		}
	}
	return all
}

// storedReports is the content of reportsName.
type storedReports struct {
	Version int                      `json:"version"`
	Reports map[id.Node]reach.Report `json:"reports"`
}

const storedReportsVersion = 1

func (r *reachability) writeReports(reports map[id.Node]reach.Report) error {
	raw, err := json.Marshal(storedReports{Version: storedReportsVersion, Reports: reports})
	if err != nil {
		return err
	}
	return atomicfile.Write(r.n.dir.File(reportsName), raw, 0o600)
}

// readReports returns nothing if the file is missing or unreadable: the reports are exchanged again anyway.
func (r *reachability) readReports(ctx context.Context) map[id.Node]reach.Report {
	var stored storedReports
	raw, err := os.ReadFile(r.n.dir.File(reportsName))
	if err == nil {
		err = json.Unmarshal(raw, &stored)
	}
	if err == nil && stored.Version == storedReportsVersion {
		return stored.Reports
	}
	if !errors.Is(err, fs.ErrNotExist) {
		r.n.log.LogAttrs(ctx, slog.LevelWarn, "the stored public addresses cannot be read: they are asked for again",
			slog.String("file", reportsName), slog.Int("version", stored.Version), slog.Any("error", err))
	}
	return nil
}
