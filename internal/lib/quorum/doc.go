// Package quorum is the one policy for what clients get from a node that cannot reach a majority.
//
// # The deadline
//
// Requests have no deadline of their own, since an election must be waited out and an upload may take hours. Instead a
// [Monitor] declares the majority of a group lost when both hold:
//
//   - too few of its voters have been reachable for [UnreachableFor], and
//   - no leader has been heard for [LeaderSilentFor].
//
// The transport takes up to 2 s to notice a dead link, so that is about 7 s after a cut. From then on, every wait of a
// client's request for that group ends with [ErrNoMajority], and each frontend answers with its protocol's temporary
// failure: within 10 s. A node that still reaches a majority only has an election, and its requests wait; they are
// refused when there is still no leader after [ElectionLimit]. Background work is not affected: it waits.
//
// # Stale reads
//
// Where the operator allows it, a request whose [Access] is a read is answered from the local replica instead. From
// its first such read on the request is stale: it can never write, not even when the majority is back, and its
// frontend marks the answer.
//
// The access of a request travels in its context, as its deadline would, because it has to pass through every service.
// Safety does not depend on that: a context without one, such as that of garbage collection or repair, never reads
// stale state.
package quorum
