// Package k2v is the key-value API of Garage, for the programs that know it: items under a partition key and a sort
// key, on their own listener, with the buckets and access keys of S3.
//
// An item can have several values: writers that did not see each other both stay, until somebody writes with the
// causality token of a read that had both. Where Garage agrees in the end, this agrees at once: whoever reads, through
// whichever node, gets what was acknowledged before. A batch is one atomic step for each partition that it names.
//
// docs/reference/k2v.md describes the API, and where it differs from Garage's.
package k2v
