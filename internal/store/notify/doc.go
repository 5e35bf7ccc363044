// Package notify is about whom buckets tell of their changes: the targets that an operator set up, the ARNs by which
// clients name them, and what a configuration may say. It decides and computes only: the index writes the events down,
// the store has them delivered, and package webhook speaks to the targets.
//
// A target is a webhook with a name. Clients cannot make one: a bucket can only name what is there, so that nobody lets
// a node ask addresses of their choice. Targets are settings of the catalog; docs/formats/catalog.md describes them.
package notify
