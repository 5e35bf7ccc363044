// Package engine is what all data models of an index group share: blocks and how often they are named, what becomes of
// those that nothing names any more, the row of each bucket with its counts, the queue of events, and the reading and
// writing of rows.
//
// A data model ([Model], and package object, which was there first) changes its own tables through a [Tx]: one command
// on its way, which is applied as a whole or not at all. [Group] carries commands out; a [View] reads.
//
// # Promises
//
//   - The count of a block is the number of extents that name it in all stored payloads, those waiting on the release
//     queue included. A model that stores extents calls [Tx.Claim] before its first write, [Tx.Refer] when it stores
//     them, and [Tx.Release] when they are gone.
//   - A count that falls to zero puts the block on the garbage list; a new reference takes it off again.
//   - A block is deleted from disks only after [Condemn] decided so; package block tells why no record can name it
//     then.
//   - A command drops a bounded number of references. What is more goes to the release queue, which [Release] works off
//     in steps.
//
// Applying is deterministic: no clock, no random source, no iteration over Go maps.
//
// docs/formats/index.md describes the rows.
package engine
