// Package people is who the members of a hosting association are: persons, the groups they form, how they sign in, and
// what became of their rights. Frontends ask it who somebody is; none of them ever sees how a password is stored.
//
// # Where it is
//
// Persons, groups and invitations are settings of the catalog, below [catalog.PeopleSettings]: every node has them, and
// a change of one holds everywhere as soon as it is acknowledged. What grows with use is items of the bucket "_people":
// sessions, when something was last used, the audit log. Both are sealed with the cluster's key, where there is one.
//
//	secret/people/person/ID          Person
//	secret/people/group/ID           Group
//	secret/people/name/NAME          whose name it is, or was: a name never becomes somebody else's
//	secret/people/member/GROUP/ID    that the person belongs to the group
//	secret/people/invitation/HASH    Invitation, by the hash of its code
//	secret/people/client/ID          Client
//	ticket/ID                        that a Ticket was used
//
// All that belongs to one change is one [catalog.Batch]: a person without her name, or a right without its entry in the
// audit log (package audit), is never there.
//
// # Keys
//
// Each person has a key pair. What is sealed to the public half can be read by her alone, while she is logged in: the
// private half is stored only in boxes ([Seal]) that her password opens, or an app password, a passkey, her recovery
// code, or the recovery key of the association, if that has one. A session has a box too, which the browser's cookie
// opens. Until her first login the cluster holds a key for her in escrow: see escrow.go.
//
// # Imports
//
// People and groups from another directory keep what connected programs know them by ([OldIdentity]), and their
// passwords: a foreign hash, or a bind to the old directory, is replaced at the first login.
package people
