// Package trace shows where the time of a request goes, across the nodes that work on it.
//
// A trace is a tree of spans: named steps with a beginning, an end and a few attributes. A [Tracer] begins one for a
// request of a client ([Tracer.Begin]), the context carries it down, and whatever finds it there adds a span ([Start]).
// A call to another node carries its name along ([Parent]), and that node goes on with it ([Tracer.Continue]), so that
// all nodes add to one trace. Finished spans go to a collector by OTLP over HTTP
// (https://opentelemetry.io/docs/specs/otlp/).
//
// # Promises
//
// Without a tracer, or in a request that is not sampled, Start looks once into the context: it allocates nothing, and
// every method of the span that it returns does nothing.
//
// Nothing waits for the collector. Finished spans wait in a queue of [QueueMax]; those that find it full, and those of
// a batch that the collector did not take, are lost and counted. That is logged at most once a minute.
//
// All functions and methods may be called concurrently. A [Span] belongs to whoever started it, who ends it.
package trace
