// Package index is the replicated state machine of an index group: what the buckets of the group hold.
//
// One group of replicas runs one [Machine]. Changes are commands, encoded with [Encode], replicated by the group's log,
// applied by every replica in the order of the log, and answered with a [Result] that [DecodeResult] reads. Reads go
// through a [View] of any replica's state, and as a [Question] from nodes that have none.
//
// This package only decodes, and gives commands and questions to whom they are for:
//
//   - engine is what all data models share: blocks and their references, garbage, quotas, the buckets' rows, events.
//   - object is S3's objects: versions, multipart uploads, locks, listings.
//   - Further data models stand in the list of models.go. A new one touches its own folder and that list.
//
// # Promises
//
// A command is applied as a whole or not at all, and a refusal (any engine.Code but OK) changes nothing. In the same
// atomic step change the data, the exact counts of the bucket, the reference counts of blocks, and the events that tell
// of it.
//
// Work is bounded: a command touches no more rows than its own size or a constant. What is more (the blocks of a large
// object that was deleted) goes to the release queue, which engine.Release works off in steps.
//
// Apply is deterministic: no clock, no random source, no iteration over Go maps. Times come with commands, are for
// people, and order nothing; what is written is ordered by its seq, the order of the log.
//
// # Concurrency
//
// Apply is called by one goroutine at a time. A View is as good as its [kv.Reader]: use one snapshot for reads that
// must agree with each other. It is safe for concurrent use if the Reader is.
//
// # Format
//
// All rows live in one keyspace, a table per leading byte; docs/formats/index.md describes every key and message, and
// DESIGN.md the reasons.
package index
