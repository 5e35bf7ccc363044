// Package kms keeps keys that have a name, with which clients ask for their objects to be encrypted (S3: SSE-KMS).
//
// A [Key] has versions. New content is sealed under the newest; the others open what was sealed before. A name is given
// once: when a key was destroyed its record stays, without any version, and says so for ever.
//
// # Who may use a key
//
// The accounts that it was given to, for writing and for reading, and nobody else: not those without a signature, and
// no other account that a bucket's policy lets in. What a user of the account may do is said by policies about objects,
// as ever.
//
// # Where keys are
//
// In settings of the catalog, which seals them under the cluster's key and never stores them otherwise. Nothing here,
// and nothing above, keeps one in memory for longer than a request, so that what was changed holds on every node when
// the change is acknowledged.
//
// # Format
//
// docs/formats/catalog.md has the record; docs/formats/sealed.md what is sealed with it.
package kms
