// Package datadir keeps the files of a node's data directory, and locks it for one process.
//
//	lock            held by the running process (flock)
//	node-key        the node's Ed25519 private key, PKCS #8 in PEM; its SHA-256 names the node
//	identity.json   format, node, cluster, and the block directories that belong to the node
//	admin-token     bearer token of the admin API
//	runtime.json    where the running node can be reached; for the commands
//	meta/           the metadata (package kv)
//	blocks/         the content of large objects, unless block_dirs names other directories (package block/disk)
//
// A directory that is foreign, newer, or has lost a part is refused with an [Error]: one line that says what to do.
package datadir
