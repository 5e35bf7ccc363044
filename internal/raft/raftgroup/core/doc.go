// Package core is one replica of one consensus group as a pure value machine around etcd's raft.
//
// A [Group] takes ticks, messages, proposals, barriers and the completions of its writes, and returns [Effects]:
// messages to send, writes to make, entries to apply, answers to give. It has no clock, no files, no goroutines and no
// network; it reads the log through a kv.Reader. An [Applier] runs the state machine of the replica, on whatever
// goroutine the caller likes. Neither may be used by two goroutines at once, but a group and its applier may run side
// by side. The shell (package raftgroup) and the simulator drive the same core.
//
// # Rules for the driver
//
//   - After each input, or each round of inputs, call Ready once and carry out the effects.
//   - Appends of one group are written in order, each with [Append.Write] in one batch. When Append.Sync is set the
//     batch is synced. Only then comes [Group.Appended], also in order: it releases the messages that promise
//     durability.
//   - Applies are run in order by [Applier.Apply] into one batch that is committed, without a sync, and then handed to
//     [Group.Applied]. A later synced batch makes them durable; the driver tells so with [Group.AppliedDurable].
//   - All other messages may leave at once, and in order for each receiver.
//   - A call that panics or returns an error leaves the group unusable: the driver sets it aside (quarantine).
//
// # Exactly once
//
// A command travels in an envelope {session, seq, low}. A session is opened by an entry of its own and is named by
// that entry's index, so that no name is ever used twice. The result of a command is stored under (session, seq) in
// the batch that applies it; a second entry with the same name changes nothing and gets that result. low says which
// results nobody can ask for again; they are removed. A session holds at most [WindowMax] results and a group
// [SessionsMax] sessions: the least recently used (by log index) is expired by the entry that opens one too many. A
// replica has a session for what is proposed to it, and takes commands of other nodes' sessions ([Group.ProposeAs]).
//
// # Leases
//
// With [Leases], a replica answers reads without asking anybody, and reads stay linearizable. Clocks need not agree on
// the time; only their rates count, and that they go on while a machine sleeps. P is Leases.Promise, H Leases.Hold.
//
//   - Promise. Who hears of a leader helps to elect nobody for P: it neither answers nor sends requests for votes. Who
//     starts does not remember whom it heard, and waits for P too. A leader is bound by its own rounds.
//   - The leader's lease. A round is a ReadIndex: a quorum's answers prove that the quorum got a heartbeat which was
//     sent after the round was begun. From the beginning of the round on the leader has a lease for H, shorter than P.
//   - Granting. A replica asks for a lease, and the leader grants what is left of its own at that moment; the replica
//     counts from the asking. The leader notes until when, by its own clock, the lease may run.
//   - Stable. An index is stable when it is committed and in the log of every replica whose lease may run. No replica
//     applies what is not stable, so it is neither read nor acknowledged anywhere. The leader's messages carry the
//     stable index.
//   - Reading. A replica with a lease whose log has reached the stable index of the grant waits until what its log now
//     holds is applied; the leader waits for the stable index. What was acknowledged anywhere before is then in the
//     state. What is applied later is stable too, so that a slow reader sees nothing that another may yet miss.
//   - Transfers. A leader that is asked to hand over has no lease for the rest of its term, grants none, and gives its
//     order when those that it granted have run out: an order may be followed at any time, promises or not.
//   - Changes of membership are appended when no lease is out, and none is granted until they are applied. So a change
//     is stable when it is committed, and replicas can apply it without hearing of a stable index: while a change waits
//     to be applied nobody may campaign.
//   - A new leader owes nothing to leases of earlier terms: they ended before it could be elected.
//
// The clock is read by the driver after an input is there and before it is handed in ([Group.Clock]). Then pauses
// between the two do no harm. A replica that does not serve leases keeps promises and waits for stable indices, so that
// both kinds can live in one group; the messages of a leader that does not serve say so.
//
// # Pulses
//
// Every Config.PulseTicks the driver has all groups of a node send a [Pulse], and the pulses for one node travel in one
// frame. In a group without writes they are all that is sent.
//
//   - A leader's pulse is a heartbeat without a commit index: the follower promises, and its election timer restarts.
//     Timers never stop, so a quiet group fails over as fast as a busy one.
//   - A follower's pulse echoes the leader's last one, and says how far the log is applied. Echoes of a majority renew
//     the leader's lease, from the sending of the oldest pulse among them.
//   - A follower's pulse can ask for a lease. The leader's next one grants what was left of its own lease when the
//     request arrived, by the same rules as any grant.
//   - A leader drops raft's heartbeats to a member that has applied the whole log and has echoed lately. So nobody
//     has to be woken: a write, a late echo or a program that knows no pulses brings the heartbeats back by itself.
//
// # Leaving
//
// A replica whose removal is applied answers no more commands and reads, but goes on voting and storing entries: a
// voter that has not heard of the change counts with it. It asks all who may know whether it can go, and so does one
// that has heard of no leader for long or is not listed any more ([Config.Listed]). The leader says yes when the number
// cannot become a member again and all voters have applied the membership without it, on stable storage. Only then
// comes [Effects.Removed]. What is about votes and about leaving carries how far the sender has applied the log, so
// that a change does not stay unknown for want of a leader.
//
// # Rolled back
//
// A disk can go back in time: a copy of it is put back, a virtual machine is restored from a snapshot, a drive lied
// about a sync. Its replica has then forgotten votes and entries that others count on, and must not promise anything
// again.
//
//   - Each start of a replica has a name, drawn at random. A replica keeps the names of its last starts, and the newest
//     start that it saw of each other one ([grouppb.Past]).
//   - Before a replica votes, leads or confirms entries it introduces itself to the other voters ([Group.mayAct]). Who
//     remembers a start that is not in its list, or as the leader an entry that it confirmed and does not have, says
//     so.
//   - Then the replica is rolled back, for ever: it answers nothing, and asks to leave. The cluster gives its node a
//     new replica, under a new number.
//   - A voter that does not answer is waited for during an election timeout. So a disk that went back is not found out
//     when those who know are all away; no rule could tell it from one that was switched off in between. But a copied
//     directory can be seen: with [Config.Copied] the replica waits for all, however long that takes.
//   - Of two voters neither can be removed without the other. There the one that was rolled back follows the other,
//     which has all that was ever committed; it does not lead.
//
// # Stored format
//
// Everything stands under the group's keyspace 'g' group (4 bytes). Numbers in keys are big-endian, records are the
// messages of grouppb, each with a version.
//
//	'a'                          Applied: place of the state machine, and the membership there
//	'b'                          Past: of this replica itself
//	'e' session (8)              Session
//	'h'                          HardState
//	'l' index (8)                log entry: format (1 byte, 1), raftpb.EntryType (1 byte), term (8 bytes), data
//	'm'                          Replica: the number of this replica
//	'r' session (8) seq (8)      Result
//	's' …                        the state machine's own keys
//	't'                          Truncated: the last entry that is not in the log any more
//	'x'                          Tombstone: outlives the replica
//
// The data of a normal entry is an Envelope, or empty; that of a change of membership is raft's ConfChangeV2 with an
// Envelope as its context. A snapshot carries the tables 'a', 'e', 'r' and 's'.
package core
