// Package backup makes backups of the whole store, and restores them: accounts, users, keys, settings, and buckets with
// their configuration, all versions of their objects and all items, as of one moment for each bucket.
//
// A [Job] knows the store and one target. [Job.Backup] adds what the target does not have yet; every backup can be
// restored by itself. [Job.Restore] brings back everything into an empty store, or one bucket beside those that are
// there. [Job.Check], [Job.List], [Job.Forget] and [Job.Clear] look after the target.
//
// Below are package target, where the files lie, and package repo, which keeps chunks of content in them, encrypted.
// DESIGN.md says why it is so, and docs/formats/backup.md what the bytes are.
package backup
