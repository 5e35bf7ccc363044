// Package address keeps where the nodes of a cluster are, when most of them have moved.
//
// The catalog has an address of each node too, but it changes by a majority only, and nodes that lost each other have
// none. So what a node says of where it is goes from node to node as a [Record], and each node keeps those that it
// heard of in its own [Book], on its own disk.
//
// # What a record proves
//
// It is signed with the node's key, of which the node's id is the hash, for one cluster: who passes it on cannot change
// it. Its counter only grows, so that an old record never takes the place of a newer one, in whatever order they come.
// An address is a place to try and nothing more: who answers there proves its key in the TLS handshake, or nothing is
// said to it.
//
// # What strangers can cost
//
// Only records of members are kept: one of each, with at most [RecordMax] addresses. Whether a record is news is known
// before its signature is checked.
//
// docs/formats/transport.md has the bytes of a record, docs/formats/node.md those of a stored entry.
package address
