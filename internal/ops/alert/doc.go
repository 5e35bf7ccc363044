// Package alert tells operators of trouble, once when it begins and once when it is over, and writes them a letter each
// week. A target is where they are told: a webhook, a topic of ntfy, a room of Matrix, or mail addresses.
//
// Alerts are needed most when the cluster can decide nothing and write nothing. So they do not depend on consensus:
//
//   - Targets are read from the node's own replica of the catalog.
//   - The sender is the node with the lowest id among those that answer. It looks at the status ten times in each
//     delay. A node that has just started leaves it to the others.
//   - The ledger says which troubles there are, and how much each target was told. Its entries only go forward, so
//     that any two copies can be merged. The sender exchanges it with the other nodes, which keep it in memory, and
//     writes it to the catalog whenever that works.
//
// There is no queue: a message is the difference between the ledger and what its target was told. It is sent first and
// noted then, so a crash in between repeats it, with the same id. Parts of a cluster that cannot reach each other have
// a sender each.
//
// The stored and sent forms are in docs/formats/alerts.md.
package alert
