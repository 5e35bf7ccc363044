// Package lifecycle reads the lifecycle rules of a bucket and decides by them: which versions have had their time.
//
// The nouns. A [Configuration] is the rules of one bucket, as PutBucketLifecycleConfiguration brings them; [Parse]
// checks it as S3 does, and Encode and Decode are the form in which it is stored. A [Calendar] tells when a number of
// days is over. A [Judge] is shown all versions of a bucket in order and says what is to become of them.
//
// All of it is pure: no clock, no store, no state but the judge's place in the walk. Everything but a Judge may be used
// concurrently. What a judge says is about the versions that it was shown. They may have changed since: whoever acts on
// a [Verdict] checks again what it depends on.
//
// What is doubtful is kept: rules that ask for tags or sizes never match a delete marker, and of overlapping rules each
// must be fulfilled by itself. Transitions are accepted and shown, and nothing comes of them: there is one class of
// storage.
//
// (S3 User Guide: "Managing the lifecycle of objects", "Lifecycle configuration elements".)
package lifecycle
