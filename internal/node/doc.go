// Package node puts a node together from its parts, runs it, and stops it. What decides or speaks a protocol is in
// other packages; parts.go lists them.
//
// [Run] takes the steps of a start in their order: the data directory is locked and says who the node is; the metadata
// is opened; the consensus groups run and the cluster is made or met again; the block directories are opened; the
// store, the workers and the services begin. A stop goes the other way: the listeners close and requests in flight
// finish, within a bound; then the workers, the groups, the blocks and the metadata end. A step that fails undoes those
// before.
//
// What clients find at a node is a list of services (service.go). They open, serve, drain and stop alike.
//
// What the parts tell by their events becomes logs and metrics in package telemetry.
package node
