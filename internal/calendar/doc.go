// Package calendar is what calendars and address books are, whoever shows them: who may see what, what changed since a
// phone last asked, who is invited, and whether the van is free.
//
// A [Home] is all that one person can reach during one request. It has [Collection]s, and those have [Object]s: an
// event with all its recurrences, a task, or a contact. An object is kept as its author wrote it, unless scheduling
// (RFC 6638) has to note something in it.
//
// All collections of an account are items of one partition. Every change writes the partition's root on the condition
// that nobody else did meanwhile, so changes have one order at whichever node they are made, and a rule that was
// checked holds: no UID twice, no room booked twice. What concerns another account, or goes by mail, is written to an
// outbox in the same step and delivered afterwards. Rights stand in the catalog, where they change together with the
// journal and do not come back with a bucket's backup.
//
// The formats are in docs/formats/calendar.md.
package calendar
