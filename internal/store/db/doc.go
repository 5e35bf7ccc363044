// Package db is the typed data layer through which services keep their state.
//
// State that grows with use lives in items. A [Partition] names the items that can change atomically, and a [Table]
// gives the keys below one prefix a type. State that every node needs lives in the catalog, as a [Setting]. A [Codec]
// turns values into stored bytes; the default is the JSON envelope of [Encode].
//
// # Transactions
//
// All writes are optimistic: read, decide, then commit on the condition that what was read is unchanged. The loser of a
// race runs again after a random pause, at most 100 times. A function passed to this package may therefore run several
// times, and must have no effect except on its argument and its own results.
//
//   - [Table.Update] changes one row.
//   - [Transact] changes several rows atomically. It checks only the rows that it both reads and writes.
//   - [Committer.Run] is serializable: every commit checks and rewrites the partition's root item. Transactions that
//     wait on one node share a commit.
//
// An [Outbox] stores a message in the same commit as the change that it reports, and delivers it at least once.
//
// After [store.ErrUnavailable] or a context error, a write may or may not have been committed.
package db
