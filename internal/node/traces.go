package node

import (
	"context"

	"grange/internal/lib/trace"
)

// startTraces prepares to tell the collector, if there is one, what requests spend their time on.
func (n *node) startTraces(context.Context) error {
	if n.c.OTLPEndpoint == "" {
		return nil // a nil tracer records nothing
	}
	n.tracer = trace.New(trace.Options{
		Endpoint: n.c.OTLPEndpoint, Ratio: n.c.TraceRatio, Logger: n.log,
		Node: n.dir.Node.String(), Zone: n.c.Zone, Version: Version(),
	})
	n.run("traces", restartAfterPanic("trace export", n.tracer.Run))
	return nil
}
