package telemetry

import (
	"context"
	"log/slog"
	"sync/atomic"

	"grange/internal/admin"
	"grange/internal/cluster/membership"
)

// NameBook has the names of the nodes for those who write to people.
type NameBook struct {
	plain  atomic.Pointer[admin.Names]
	withID atomic.Pointer[admin.Names] // "bob/747d82b6"
}

// Follow takes the names from a state of the catalog.
func (b *NameBook) Follow(s *membership.State) {
	plain, withID := admin.Names{}, admin.Names{}
	for _, other := range s.Nodes {
		if other.Name != "" {
			plain[other.ID.Short()], withID[other.ID.Short()] = other.Name, other.Name+"/"+other.ID.Short()
		}
	}
	b.plain.Store(&plain)
	b.withID.Store(&withID)
}

// Current are the names for the admin API.
func (b *NameBook) Current() admin.Names {
	if names := b.plain.Load(); names != nil {
		return *names
	}
	return nil
}

// namedLog writes the names of nodes beside their ids. A name may be given to another machine later, and a log is read
// later.
type namedLog struct {
	slog.Handler
	names *NameBook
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
