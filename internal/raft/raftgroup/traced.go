package raftgroup

import (
	"context"

	"grange/internal/lib/id"
	"grange/internal/lib/trace"
)

// traced begins a step that concerns a group. It tells whether this node led the group then: otherwise a command goes
// to the leader and a barrier asks it, by frames that belong to no trace.
func (h *Host) traced(ctx context.Context, name string, g id.Group) (context.Context, trace.Span) {
	ctx, span := trace.Start(ctx, name)
	if span.Recording() {
		span.Number("grange.group", int64(g))
		if r, err := h.group(g); err == nil {
			span.Flag("grange.leads", r.leads.Load())
		}
	}
	return ctx, span
}
