// Package dnsprovider keeps the cluster's records current in zones that a DNS provider hosts.
//
// A zone is added with its credentials, planned (a dry run), and applied. From then on one node, the writer, compares
// the records that the cluster wants with the provider's whenever they change, and once an hour.
//
// # Ownership
//
// A record is changed or removed only if the zone's ledger has it. A record enters the ledger before it is sent, so a
// crash cannot leave one behind that nobody owns; or when the operator applies a plan that takes it over. All other
// records are foreign. One that contradicts the cluster's is a [Conflict], and stays until the operator adopts it.
//
// # Two writers
//
// Before it changes anything, a writer stores the ledger on the condition that nobody else has since it was read. A
// writer without a majority therefore sends nothing new. Requests that it had begun may still arrive: their records
// stay in the ledger for longer than a sync may take, and the next writer looks again after that time.
package dnsprovider
