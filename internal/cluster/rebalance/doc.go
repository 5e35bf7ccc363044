// Package rebalance deletes copies of blocks that this node does not have to hold, once those who have to hold them do:
// so that a machine that gave partitions away gets its room back.
//
// # When a copy may go
//
// Two things must hold, and both are positive:
//
//   - The cluster's layout gives the block to others: its partition, or, where its bucket has fewer copies than
//     others, the first places in
//     it. The catalog's group is asked for it at the time, and not what the node remembers.
//   - Each of these others says that it has a good copy of this very block, now, with an epoch that is not lower
//     (package block). So whatever could delete theirs later could delete this one, too.
//
// A node that cannot be asked is a reason to keep the copy. So is a block that a holder does not have: it is still on
// its way, or nothing names it, and then the sweep finds it. Whether the holders have everything else does not matter:
// nodes that are all full could never prove that.
//
// # Races
//
//   - The layout changes back while copies are deleted, of which this node has not heard. Whoever writes by the new
//     layout comes to this node for the block, and may be told that it is there already. So all that others do with
//     this node's copies goes through a [Keeper]. Before the catalog is asked, the Keeper begins to watch the copies.
//     One that anybody puts again, or asks for, stays; if it is just being deleted, it is gone before the other is
//     answered.
//   - A bucket gets fewer copies and then more again, of which this node has not heard: that is a layout, too, and
//     the same as above.
//   - Two nodes delete each other's copy, each by another layout: the one that is asked for its copy does not delete it
//     any more, as above.
//   - The node itself counts its copies for a proof, by the new layout: [Keeper.Adopt] comes first, and ends all
//     deletions by older ones.
//   - A read, or another node's repair, that meets the gap goes on to the holders.
//   - A copy that is put with a newer epoch than the one that was looked at stays.
package rebalance
