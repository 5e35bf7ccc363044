// Package accounts migrates people, groups and their mail addresses from an LDAP server, an LDIF file or a table, and
// exports them as LDIF.
//
// A run has three steps. A reader (ldap.go, ldif.go, csv.go) produces entries or accounts. directory.go interprets
// them: who is a person, which groups she is in, which password hash is usable. names.go gives everybody a name that is
// valid here. sync.go then hands all that to the cluster, which compares it with the last import (see package people),
// and addresses.go adds the mail addresses. The whole directory is held in memory, without photos and other attributes
// that do not move.
package accounts
