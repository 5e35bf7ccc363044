package reachability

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
	"grange/internal/raft/address"
)

const (
	resolveEvery   = time.Minute
	resolveTimeout = 2 * time.Second
)

// watchAddresses follows this machine's addresses, and keeps the last reports on disk.
func (r *Service) watchAddresses(ctx context.Context) error {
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
		if reflect.DeepEqual(reports, saved) || format.Check(r.o.Members.State().Cluster.Format, format.Five) != nil {
			continue
		}
		if err := r.writeReports(reports); err != nil {
			r.o.Logger.LogAttrs(ctx, slog.LevelDebug, "public addresses could not be stored", slog.Any("error", err))
			continue
		}
		saved = reports
	}
}

// scanAddresses collects the addresses that this node knows without other nodes.
func (r *Service) scanAddresses(ctx context.Context) {
	var all []reach.Candidate
	defer r.candidates.Store(&all)
	if !r.o.Detect {
		for _, ip := range r.o.Addresses {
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
	outer := r.routerAddress()
	if outer.IsValid() {
		all = append(all, reach.Candidate{IP: outer, Source: reach.FromRouter})
	}
	for _, ip := range discovery.MachineAddresses() {
		if r.o.Listeners.listensAt(ip) && (ip.Is4() || err == nil && !slices.Contains(unstable, ip)) {
			all = append(all, reach.Candidate{IP: ip, Source: reach.FromInterface})
		}
	}
}

// rpcAddresses are those of the host in cluster.public_addr. A name keeps its addresses while it cannot be resolved.
func (r *Service) rpcAddresses(ctx context.Context) []netip.Addr {
	text := r.o.Listeners.RPCAddress
	host, _, err := net.SplitHostPort(text)
	if err != nil || address.Of(text) != address.Named {
		return discovery.NumericHosts([]string{text})
	}
	if time.Since(r.resolved) < resolveEvery || frontend.BoundAddress(r.o.Listeners.RPC).Addr().IsLoopback() {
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

// storedReports is the content of Options.ReportsFile.
type storedReports struct {
	Version int                      `json:"version"`
	Reports map[id.Node]reach.Report `json:"reports"`
}

const storedReportsVersion = 1

func (r *Service) writeReports(reports map[id.Node]reach.Report) error {
	raw, err := json.Marshal(storedReports{Version: storedReportsVersion, Reports: reports})
	if err != nil {
		return err
	}
	return atomicfile.Write(r.o.ReportsFile, raw, 0o600)
}

// readReports returns nothing if the file is missing or unreadable: the reports are exchanged again anyway.
func (r *Service) readReports(ctx context.Context) map[id.Node]reach.Report {
	var stored storedReports
	raw, err := os.ReadFile(r.o.ReportsFile)
	if err == nil {
		err = json.Unmarshal(raw, &stored)
	}
	if err == nil && stored.Version == storedReportsVersion {
		return stored.Reports
	}
	if !errors.Is(err, fs.ErrNotExist) {
		r.o.Logger.LogAttrs(ctx, slog.LevelWarn, "the stored public addresses cannot be read: they are asked for again",
			slog.String("file", r.o.ReportsFile), slog.Int("version", stored.Version), slog.Any("error", err))
	}
	return nil
}

// routerAddress is the outside address that the router tells; the zero value without port mapping.
func (r *Service) routerAddress() netip.Addr {
	if r.o.PortMapper == nil {
		return netip.Addr{}
	}
	return r.o.PortMapper.Status().External
}
