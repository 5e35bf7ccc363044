package replica

import (
	"context"
	"fmt"
	"strings"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/lib/id"
	"grange/internal/lib/trace"
)

// traced begins a step that concerns a group.
func traced(ctx context.Context, name string, g id.Group) (context.Context, trace.Span) {
	ctx, span := trace.Start(ctx, name)
	span.Number("grange.group", int64(g))
	return ctx, span
}

// kind names a question or a command for a trace: "Put" for an object.Put.
func kind(what any) string {
	name := fmt.Sprintf("%T", what)
	return name[strings.LastIndexByte(name, '.')+1:]
}

// tracedPropose begins the step of a command; end tells what came of it.
func tracedPropose(ctx context.Context, g id.Group, c index.Command) (_ context.Context, end func(engine.Code, error)) {
	ctx, span := traced(ctx, "store propose", g)
	if !span.Recording() {
		return ctx, func(engine.Code, error) {}
	}
	span.Text("grange.command", kind(c))
	return ctx, func(code engine.Code, err error) {
		if err == nil {
			span.Text("grange.result", code.String())
		}
		span.End(err)
	}
}
