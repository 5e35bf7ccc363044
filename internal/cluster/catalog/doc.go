// Package catalog keeps what the people and machines of a cluster are: nodes, consensus groups, the layout of blocks,
// accounts, access keys, buckets with their configuration, and named settings.
//
// # Parts
//
// [Machine] is the state machine of the system group: it applies commands. [View] reads the state that it left behind,
// in any [kv.Reader]. [Client] is what the rest of the program uses: it proposes commands, waits for their results, and
// gives out Views that are up to date.
//
// # Promise
//
// Every command is applied as a whole or refused as a whole; a refusal is one of the errors of this package, with a
// message for people. Commands are deterministic: the time and every random value in them come from the proposer.
// Numbers of buckets and of replicas are never given twice. A command costs what it names, never the size of a table;
// lists are read in pages. All of it may be used concurrently.
//
// Secrets of access keys are in the state, in commands and in results, and nowhere else: [AccessKey] prints without
// its secret, and [DescribeCommand] masks it.
//
// # Deleting a bucket
//
// The objects of a bucket are in another group. That is asked first to seal the bucket, which it does only when it is
// empty, and for ever. Then DeleteBucket removes the record.
//
// # Decisions without asking
//
// Reads and small writes of objects are decided by what their node remembers of the catalog, without a round trip to
// the catalog's group. That is linearizable nevertheless: whoever begins after a change was acknowledged, or seen by
// anyone, is decided by it.
//
//   - A decision notes its basis: the revision that the node had ([View.Basis]). The questions and commands that follow
//     from it carry the basis.
//   - A change that can take back what was allowed, or change how something is written or shown, is made in three steps
//     ([Client] does them). It is announced. Each index group concerned is told to refuse whatever has a basis older
//     than the announcement. Then the change is made, which closes the announcement.
//   - A node that knows of an open announcement decides nothing by itself; it asks the group. So does every node for
//     what it would refuse: a key, a bucket or a right that it does not know may be new.
//
// After the change a node either has it, or knows the announcement and asks, or knows neither and its commands are
// refused. No clock is involved. When a change is interrupted its announcement stays open, which costs round trips and
// nothing else, until [Withdrawer] takes it back; the change itself is then refused, should it still arrive.
//
// # Format
//
// docs/formats/catalog.md draws the tables and the messages.
package catalog
