// Package lease decides which of several sites runs a program. It is the server side of "grange run".
//
// A runner is one "grange run" process. It polls [Service.Acquire] as a standby until it gets a [HolderGrant], calls
// [Service.Renew] while it is the holder, and ends with [Service.Release].
//
// # Time
//
// No decision depends on wall clocks. A renewal is a write to one item. Another node may expire the lease only after
// it has itself seen that write unchanged for a whole TTL on its monotonic clock, and only by a write conditional on
// it. A holder counts its TTL from before it sent the renewal, so its time ends first. A grant alone gives no time.
//
// # Fencing
//
// A paused holder does not know that it has lost the lease, so each grant has a fenced access key of its own
// (catalog.NewFencedKey). The lease changes hands in three steps:
//
//  1. One catalog command deletes the holder's key and clears the holder.
//  2. The fences of all index groups are raised past that command.
//  3. One catalog command creates the new key and sets the new holder, if the record is still that of step 1.
//
// Every acquisition runs step 2 itself, so a crash between the steps leaves nothing to repair. A lease has one key
// while it is held, and none otherwise. With a directory it has a second one for the file system, which is created
// after step 3 and deleted before step 1.
//
// docs/formats/apps.md describes the stored records.
package lease
