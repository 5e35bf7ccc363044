// Package volume gives the command of "grange run" a POSIX directory that follows it from site to site.
//
// The directory is a log-structured file system in an S3 bucket, served through FUSE to one holder at a time. The
// holder keeps all metadata in memory, and the kernel keeps the locks, so only fsync and reads of uncached content
// wait for the store.
//
// Each change is a record in the open segment. Segments are stored in order, one at a time, each with one PUT: the
// stored state is always the state of the directory at some moment. fsync waits for the segment that holds the latest
// change. A checkpoint is the whole tree as records, and a pack is live content that the cleaner moved out of small
// or mostly dead objects.
//
// The store fences a former holder by refusing its access key. As a second defence no object is ever overwritten, and
// a holder that finds its next segment taken stops. An object is deleted only after a stored checkpoint has ceased to
// refer to it, and no snapshot does. A snapshot is a checkpoint with a name.
//
// docs/formats/directories.md describes the bytes.
package volume
