// Package repair gives a node back the copies of blocks that it should have and does not, and proves by comparison that
// it has them.
//
// # The nouns
//
// A node holds some partitions of the layout. What it should have there is the expected set: the blocks that records of
// the index groups name, with hashes in these partitions. What it has is what its own block.Store lists. A block of the
// first set that is not in the second one is missing; the number of missing blocks comes from such a comparison, and
// from nothing else.
//
// Work goes in rounds. A round begins with a survey, which compares all held partitions and counts; nothing is fetched
// yet, so that soon after the loss of a disk it is known how much there is to do. Then each partition in which
// something is missing is mended, in chunks of some thousand blocks: compare, fetch what is missing, compare again. The
// second comparison reads a newer state of the index; only what it finds counts. A round in which at the end nothing is
// missing, and all groups could be asked, is a proof for the layout's epoch and for all blocks named before the round
// began. A round begins at the start of the node, after a change of the layout, when [Repair.Trigger] is told of a
// reason, a day after the last one, and some minutes after one that was no proof.
//
// When the layout changed, bodies may be on their way whose blocks were placed by the one before. Options.Settle makes
// the index refuse their records before a round compares anything. Only a proof of such a round lets others forget who
// held the partitions before.
//
// The expected set of a group is read from the node's own replica of it, after a barrier. Without a replica, another
// node that has one is asked: for digests of ranges of hashes, and for lists of the ranges whose digests differ from
// the node's own. Each question is about all partitions that are compared together, so the time of a survey over slow
// lines is that of a few questions, not of one for each partition. A piece in which all is well costs one digest.
//
// A suspect is a single copy that someone found missing or bad: a scrub, a read, another node. Suspects are kept on
// disk, and looked at before all else.
//
// # The promise
//
// Nothing is deleted here, ever. Copies that no record names are left to the sweep. A block of which no copy is left is
// counted as lost, and tried again in each round. A group that cannot be asked makes its partitions undecided, and the
// round no proof; it is never taken for a group that names nothing.
//
// What is fetched is compared with its hash, and put with the group's epoch of a moment at which a record named it. So
// what was condemned before leaves the copy alone, and what is later deletes it as any other. If the block's last
// record goes while it is fetched, a copy may be left that nothing names; the sweep finds it, as it finds those of
// broken uploads.
//
// A comparison trusts the block store's list of copies. Whether their content is good is the scrub's question;
// copies known to be bad are not in the list, and so are missing.
//
// # Concurrency and bounds
//
// [Repair.Step] is called by one goroutine, again and again; all other methods may be called concurrently. Fetched
// blocks in memory are bounded by Settings.FetchBytes, what is compared together by its number of addresses, the
// suspects in memory by a constant; suspects beyond it are found by the next round. A round that is interrupted by the
// end of the process goes on with the first partition that it had not finished.
//
// # Formats
//
// Calls and records are protobuf messages, see repairpb and docs/formats. The records stand in the node's keyspace:
//
//	'n' 'r' 'r'                → repairpb.Round
//	'n' 'r' 'p' number (4)     → repairpb.Partition
//	'n' 'r' 'c' hash bucket    → repairpb.Suspect
package repair
