package trace

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	oteltrace "go.opentelemetry.io/otel/trace"
)

// textBytesMax bounds a text of a span.
const textBytesMax = 256

// scope is the name under which all spans are told.
const scope = "grange"

// Header is the header of a call that names the span that makes it (W3C Trace Context, §3.2), as net/http spells it.
const Header = "Traceparent"

// Span is one step of a trace, under way. The zero Span records nothing.
type Span struct{ otel oteltrace.Span }

// Start begins a step of the trace that the context is in; outside of one it returns the context and the zero Span. The
// caller calls End.
func Start(ctx context.Context, name string) (context.Context, Span) {
	return start(ctx, name, oteltrace.SpanKindInternal)
}

// StartCall begins a step that waits for another node: its [Parent] is to be sent along.
func StartCall(ctx context.Context, name string) (context.Context, Span) {
	return start(ctx, name, oteltrace.SpanKindClient)
}

func start(ctx context.Context, name string, kind oteltrace.SpanKind) (context.Context, Span) {
	above := oteltrace.SpanFromContext(ctx)
	if !above.IsRecording() {
		return ctx, Span{}
	}
	ctx, s := above.TracerProvider().Tracer(scope).Start(ctx, name, oteltrace.WithSpanKind(kind))
	return ctx, Span{s}
}

// Mute is the context outside of any trace: for steps that are too many to be told one by one.
func Mute(ctx context.Context) context.Context {
	if !oteltrace.SpanFromContext(ctx).IsRecording() {
		return ctx
	}
	return oteltrace.ContextWithSpan(ctx, nil)
}

// Detached is a context that has nothing but the trace of ctx: it does not end with it.
func Detached(ctx context.Context) context.Context {
	above := oteltrace.SpanFromContext(ctx)
	if !above.IsRecording() {
		return context.Background()
	}
	return oteltrace.ContextWithSpan(context.Background(), above)
}

// Parent is the value of [Header] for a call, "" outside of a trace.
func Parent(ctx context.Context) string {
	if !oteltrace.SpanFromContext(ctx).IsRecording() {
		return ""
	}
	var c carrier
	propagation.TraceContext{}.Inject(ctx, &c)
	return c.parent
}

// carrier holds the one header that nodes send each other. The vendors' own tracestate is for the outside, which sends
// us none.
type carrier struct{ parent string }

func (c *carrier) Get(key string) string {
	if key == "traceparent" {
		return c.parent
	}
	return ""
}

func (c *carrier) Set(key, value string) {
	if key == "traceparent" {
		c.parent = value
	}
}

func (c *carrier) Keys() []string { return []string{"traceparent"} }

// Recording tells whether anybody will see the span: attributes that cost something need not be made otherwise.
func (s Span) Recording() bool { return s.otel != nil }

// Name renames the span.
func (s Span) Name(name string) {
	if s.otel != nil {
		s.otel.SetName(name)
	}
}

// Text sets an attribute.
func (s Span) Text(key, value string) {
	if s.otel != nil {
		s.otel.SetAttributes(attribute.String(key, value))
	}
}

// Number sets an attribute.
func (s Span) Number(key string, value int64) {
	if s.otel != nil {
		s.otel.SetAttributes(attribute.Int64(key, value))
	}
}

// Flag sets an attribute.
func (s Span) Flag(key string, value bool) {
	if s.otel != nil {
		s.otel.SetAttributes(attribute.Bool(key, value))
	}
}

// Fail marks the step as failed.
func (s Span) Fail(reason string) {
	if s.otel != nil {
		s.otel.SetStatus(codes.Error, strings.ToValidUTF8(reason[:min(len(reason), textBytesMax)], "?"))
	}
}

// End ends the step, as failed when err is not nil. What is set or ended later is not told any more.
func (s Span) End(err error) {
	if s.otel == nil {
		return
	}
	if err != nil {
		s.Fail(err.Error())
	}
	s.otel.End()
}
