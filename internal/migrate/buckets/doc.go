// Package buckets moves buckets and access keys into a cluster from Garage, from any other S3 store or from an export,
// and writes that export.
//
// Each kind of source gives an inventory of its accounts, keys and buckets, which is held in memory, and for each
// bucket a way to its contents, which are not: listings are merged in the order of their keys, and objects are
// streamed.
//
// Two sides alone cannot tell a key that was revoked here from one that is new at the source. So each run notes what it
// has copied in a ledger in the cluster (docs/formats/bucket-export.md), and compares three states: the source, the
// cluster and the ledger. What changed only at the source is copied, what changed only here is kept, and what changed
// on both sides is a conflict. The ledger is written after the change that it records, and a run that finds both sides
// equal completes it, so an interrupted run needs no repair.
package buckets
