package trace

import (
	"context"
	"log/slog"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	oteltrace "go.opentelemetry.io/otel/trace"
)

// Options say where traces go. Endpoint must be given.
type Options struct {
	// Endpoint is the collector's base URL, http(s)://host:4318: spans are posted to its path v1/traces.
	Endpoint string
	// Ratio is the share of requests that are traced, from 0 to 1. A request that another node traces is traced here too.
	Ratio float64
	// Node, Zone and Version describe who tells: service.instance.id, grange.zone and service.version.
	Node, Zone, Version string
	// Logger hears of a collector that takes nothing.
	Logger *slog.Logger
}

// limits bound one span.
var limits = sdk.SpanLimits{
	AttributeValueLengthLimit: textBytesMax, AttributeCountLimit: 32, EventCountLimit: 0, LinkCountLimit: 0,
}

// Tracer begins and continues traces. A nil Tracer records nothing. Make it with New.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   oteltrace.Tracer
	exporter *exporter
}

// New makes a tracer. Nothing is sent before Run.
func New(o Options) *Tracer {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	e := newExporter(o.Endpoint, o.Logger)
	p := sdk.NewTracerProvider(
		sdk.WithSampler(sdk.ParentBased(sdk.TraceIDRatioBased(o.Ratio))),
		sdk.WithRawSpanLimits(limits),
		sdk.WithSpanProcessor(e),
		sdk.WithResource(resource.NewSchemaless(
			attribute.String("service.name", scope),
			attribute.String("service.version", o.Version),
			attribute.String("service.instance.id", o.Node),
			attribute.String("grange.zone", o.Zone),
		)),
	)
	return &Tracer{provider: p, tracer: p.Tracer(scope), exporter: e}
}

// Run sends finished spans to the collector until ctx ends, and then for a moment what is left. It returns nil.
func (t *Tracer) Run(ctx context.Context) error {
	t.exporter.run(ctx)
	return nil
}

// Begin begins a trace, unless the sampling leaves this one out. What a client says about traces is not listened to: it
// could have everything traced, under names of its choice. The caller calls End.
func (t *Tracer) Begin(ctx context.Context, name string) (context.Context, Span) {
	if t == nil {
		return ctx, Span{}
	}
	return t.serve(ctx, name)
}

// Continue goes on with the trace of another node's call, whose [Header] had the given values. The caller calls End.
func (t *Tracer) Continue(ctx context.Context, header []string, name string) (context.Context, Span) {
	if t == nil || len(header) != 1 {
		return ctx, Span{}
	}
	from := propagation.TraceContext{}.Extract(ctx, &carrier{header[0]})
	if !oteltrace.SpanContextFromContext(from).IsRemote() {
		return ctx, Span{} // not what a node sends
	}
	return t.serve(from, name)
}

func (t *Tracer) serve(ctx context.Context, name string) (context.Context, Span) {
	ctx, s := t.tracer.Start(ctx, name, oteltrace.WithSpanKind(oteltrace.SpanKindServer))
	if !s.IsRecording() {
		return ctx, Span{}
	}
	return ctx, Span{s}
}
