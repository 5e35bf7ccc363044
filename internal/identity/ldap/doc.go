// Package ldap shows the people and groups of the cluster to programs that speak LDAP (RFC 4511): they search, compare,
// and check passwords by a bind. Nothing can be changed through it.
//
// The tree is small and fixed:
//
//	BASE                          the association, such as dc=example,dc=org
//	ou=people,BASE
//	uid=NAME,ou=people,BASE       a person: inetOrgPerson, and posixAccount if there are numbers for Unix
//	ou=groups,BASE
//	cn=NAME,ou=groups,BASE        a group: groupOfNames, and posixGroup likewise
//
// Imported entries can also be reached by the DNs that they had: see old_tree.go.
//
// An anonymous client sees what the server can do (the root DSE and the schema), a person sees that person, and a
// [Reader] with All sees everything. People and groups come from a [Directory].
//
// A search whose filter names people or groups (by uid, mail, cn or membership) looks these up; see narrow.go. Others
// go through all, in the order of the tree. So the cookie of a paged search is only the place where it goes on, and
// nothing is kept for it.
//
// # What a client can cost
//
// Each connection has one goroutine, which reads a request, answers it and reads the next. What a client sends
// meanwhile waits in the sockets. A request is read as a whole, within a limit, before anything in it is looked at, and
// what is read of it points into those bytes (ber.go). Entries are sent one by one.
package ldap
