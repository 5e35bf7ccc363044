// Package item is the second data model of a bucket: small values under a partition key and a sort key, in order.
//
// An [Item] usually has one value. Who writes with the condition [Seen] replaces what it saw and nothing else: what
// others wrote meanwhile stays beside it until somebody merges them. With the other conditions the last write wins, or
// is refused. A deleted item is one whose only value is a tombstone; it is remembered for [KeepDeleted], so that
// whoever watches learns of the deletion.
//
// # Promises
//
// A [Change] writes many items of one partition, each on its own condition, as a whole or not at all. The revision that
// they get is the place of the change in the order of all writes to the bucket, and no clock has a part in it. In the
// same step change the counts of the partition and of the bucket, and the references to blocks.
//
// What changed in a partition since a revision is read with the work of what changed ([Changes]); when deletions since
// then are forgotten, the answer says so and never leaves them out silently.
//
// # Tables
//
//	'i'  bucket, partition, key            Item
//	'c'  bucket, partition, revision, key  –          each item once, at its last change
//	'k'  bucket, partition                 Partition  counts
//	'j'  bucket, revision, partition, key  Tombstone  deleted items, the oldest first
//	'z'  bucket                            Forgotten  of partitions that are gone
//
// docs/formats/index.md describes the bytes.
package item
