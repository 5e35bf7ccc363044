package join

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/discovery"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// retryPause is the time between two attempts to update the catalog.
const retryPause = 10 * time.Second

// Registration keeps a node's address, release, format and name in the catalog.
type Registration struct {
	Self     id.Node
	Program  string        // the release that runs
	Name     func() string // proposed for a node that has none
	Catalog  *catalog.Client
	Endpoint *discovery.Endpoint
	// Publish enters what else the node has to tell the cluster.
	Publish func(context.Context) error
	Logger  *slog.Logger
}

// Follow has this node named as soon as the cluster's format has names.
func (r *Registration) Follow(s *membership.State) {
	own, ok := s.Nodes[r.Self]
	if ok && own.Name == "" && s.Cluster.Format >= format.Two {
		r.Endpoint.MarkChanged()
	}
}

// Run corrects what the catalog knows of this node, as soon as the cluster can decide, and whenever the node
// has moved.
func (r *Registration) Run(ctx context.Context) error {
	for {
		err := r.updateSelf(ctx)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the node stops
		}
		if err == nil {
			select {
			case <-ctx.Done():
				return nil
			case <-r.Endpoint.Changed():
				continue
			}
		}
		r.Logger.LogAttrs(ctx, slog.LevelWarn, "the cluster cannot be told of this node's address and version yet",
			slog.Any("error", err))
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retryPause):
		}
	}
}

func (r *Registration) updateSelf(ctx context.Context) error {
	v, err := r.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	known, err := v.Node(r.Self)
	if err != nil {
		return err
	}
	address := new(r.Endpoint.Address())
	if known.Address != *address || known.Version != r.Program || known.Format != format.Current {
		err := r.Catalog.UpdateNode(ctx, r.Self, catalog.NodeUpdate{
			Address: address, Version: new(r.Program), Format: new(format.Current),
		})
		if err != nil {
			return err
		}
	}
	if err := r.Publish(ctx); err != nil {
		return err
	}
	if known.Name != "" {
		return nil
	}
	_, err = r.Catalog.NameNodeFirst(ctx, r.Self, r.Name())
	if errors.Is(err, format.ErrNotYet) {
		return nil // Follow says when
	}
	return err
}

// ProposeName is what a node wants to be called: as it was configured, else as its machine, else as its zone.
func ProposeName(configured, zone string) string {
	host, _ := os.Hostname() // without one there is the zone
	return nameFrom(configured, host, zone)
}

// nameFrom makes a name of the first text that gives one.
func nameFrom(texts ...string) string {
	for _, text := range texts {
		name, _, _ := strings.Cut(strings.ToLower(text), ".")
		name = strings.ReplaceAll(name, "_", "-")
		name = strings.Trim(name[:min(len(name), id.NodeNameMax)], "-")
		if id.ValidNodeName(name) && name != "localhost" {
			return name
		}
	}
	return "node"
}
