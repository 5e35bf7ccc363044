// Package repo keeps chunks of content at a target, encrypted and each once: what backups are made of.
//
// A chunk is some bytes, named by their BLAKE3 hash. Chunks are put together in packs of some 16 MiB, so that many
// small ones are few files. A pack says at its end what it holds, and index files repeat that for many packs. Files are
// written once, under names drawn at random, and never changed.
//
// Where which chunk is, a node remembers in a store of its own, the cache. It is compared with the target when a
// repository is opened: a pack that is not there any more, or has another length than it should, holds nothing; one
// that is new was written by another machine, or by a run that was interrupted, and what it holds need not be sent
// again.
//
// All is encrypted with one random key, which is in the file "key", itself encrypted with the operator's passphrase by
// age. The target can delete files and give old ones back; it cannot read, change or exchange any unnoticed, and names
// tell nothing.
//
// Whoever writes or reads holds a lock ([Repo.Lock]), and whoever deletes packs is alone.
package repo
