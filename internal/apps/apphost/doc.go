// Package apphost runs the applications of "grange app" on one machine, with Podman and systemd. It needs Linux and
// root. Package application has their records.
//
//	grange-apps.service        the [Agent]: fetches images, sets up PostgreSQL, and writes the other units
//	grange-app-NAME.service    a [Supervisor]: waits for the lease, and then runs the containers
//
// Both talk to the machine's node with its admin token. The containers get neither that token nor the lease's access
// keys. They run in a user namespace of their own, and their network cannot reach the machine's loopback addresses,
// where other programs trust their clients. The supervisor passes them the connections of their routes, and a socket
// that leads to PostgreSQL.
package apphost
