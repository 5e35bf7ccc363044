// Package migration moves an association from real servers into a cluster of the built program: slapd, Dovecot,
// Radicale, rclone's WebDAV server and Garage. Run it with scripts/migration-test.sh, which provides the servers and a
// network namespace that has only loopback.
package migration
