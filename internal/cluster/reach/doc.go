// Package reach finds out at which public addresses and ports the nodes of a cluster are reached from the internet,
// and decides which addresses DNS should give.
//
// Each node collects its own public addresses, asks nodes of other zones to probe its ports there, and sends the
// verdicts to all nodes as a [Report]. A report is a lease: a node that is not heard any more leaves the answers. No
// step needs a majority, and nothing is stored. A [Snapshot] is what one node knows of all reports.
package reach
