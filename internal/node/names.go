package node

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"

	"grange/internal/admin"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// nameBook has the names of the nodes for those who write to people.
type nameBook struct {
	plain  atomic.Pointer[admin.Names]
	withID atomic.Pointer[admin.Names] // "bob/747d82b6"
}

// followNames keeps the names of the catalog, and has this node named as soon as there are names.
func (n *node) followNames(s *membership.State) {
	plain, withID := admin.Names{}, admin.Names{}
	for _, other := range s.Nodes {
		if other.Name != "" {
			plain[other.ID.Short()], withID[other.ID.Short()] = other.Name, other.Name+"/"+other.ID.Short()
		}
	}
	n.names.plain.Store(&plain)
	n.names.withID.Store(&withID)
	if own, ok := s.Nodes[n.dir.Node]; ok && own.Name == "" && s.Cluster.Format >= format.Two {
		n.endpoint.MarkChanged()
	}
}

// current are the names for the admin API.
func (b *nameBook) current() admin.Names {
	if names := b.plain.Load(); names != nil {
		return *names
	}
	return nil
}

// proposedName is what this node wants to be called: as it was configured, else as its machine, else as its zone.
func (n *node) proposedName() string {
	host, _ := os.Hostname() // without one there is the zone
	return nameFrom(n.c.Name, host, n.c.Zone)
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

// namedLog writes the names of nodes beside their ids. A name may be given to another machine later, and a log is read
// later.
type namedLog struct {
	slog.Handler
	names *nameBook
}

// Handle implements slog.Handler.
func (h namedLog) Handle(ctx context.Context, r slog.Record) error {
	names := h.names.withID.Load()
	if names == nil || len(*names) == 0 {
		return h.Handler.Handle(ctx, r)
	}
	named := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	r.Attrs(func(a slog.Attr) bool {
		switch a.Key {
		case "node", "via", "error":
			if text := a.Value.String(); names.In(text) != text {
				a.Value = slog.StringValue(names.In(text))
			}
		}
		named.AddAttrs(a)
		return true
	})
	return h.Handler.Handle(ctx, named)
}

// WithAttrs implements slog.Handler.
func (h namedLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return namedLog{h.Handler.WithAttrs(attrs), h.names}
}

// WithGroup implements slog.Handler.
func (h namedLog) WithGroup(name string) slog.Handler {
	return namedLog{h.Handler.WithGroup(name), h.names}
}
