// Package application keeps the applications of "grange app". It is the node's side; package apphost is the machine's.
//
// An application is one [Record] in the catalog. Its routes and its OIDC client follow from the record. A lease of the
// same name decides where it runs, and has its directory. Nodes start nothing: each enabled machine's agent reads the
// records, fetches the images, and tells its node how far it is.
//
// # Changes
//
// An upgrade, a rollback and a restore are all a [Change], which passes through these phases:
//
//	fetch ── snapshot ── (restore) ── trial ── done
//	                         └──────────┴───── revert ── done, as failed
//
// The old release serves during fetch. From snapshot on, the lease's holder does the work before it starts the
// program, so any site can carry on after a failover: each phase can be repeated. A release on trial gets no request
// but its probes, so a revert loses nothing that was acknowledged.
package application
