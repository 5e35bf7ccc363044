// Package dnszone decides what DNS says about the cluster.
//
// The catalog holds the zones, the operators' own records, open ACME challenges, and each node's [Profile]: the names
// that follow from its settings. One pure function (compute.go) turns that, and the addresses at which the sites are
// reached, into records. The name server, zone transfers and the DNS providers all publish its result.
//
// Every node computes from its own replica and its own view of the sites, so answers need no majority. The leader of
// the system group numbers the versions of a zone for outside secondaries and checks its delegation.
//
// docs/formats/dns.md describes what is stored.
package dnszone
