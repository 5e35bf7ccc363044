// Package admission bounds what clients cost before they are permitted anything, on any listener.
//
// A connection is a stranger until a request on it was permitted, and again from the first byte of its next request.
// All strangers of a [Gate] share some memory, and each has a limited time in which it may keep the node waiting, in
// total and not only when it is silent. Nobody is refused because strangers have taken all: the newcomer gets its
// place, and the oldest stranger loses its own, first of all one from an address that has more than its part. An honest
// client is a stranger for some milliseconds, so it is hardly ever the oldest.
//
// There is no fixed number of connections for one address, since all clients of a reverse proxy have the same.
//
// What a connection costs is counted: its buffers, and what the bytes of its requests can become when they are read.
// That a handler works on a request does not count against the client, however long the cluster takes; only waiting for
// the client does.
//
// Besides, a frontend gives all its requests together a [Budget] of places and memory, of which strangers have a part.
//
// net/http tells a handler's connection by the request's context. A handler that never calls [Permit] serves all its
// clients as strangers: that is safe, and only too strict for large bodies.
package admission
