// Package migrate moves an association into a cluster from the servers that it uses today, and exports it again.
//
// A migration is a client of the admin API. It runs in the operator's process, so the credentials of the old servers
// never reach the cluster, and it only reads those servers.
//
// A [Source] is one entry of the plan file, such as a directory or an IMAP server. Its one method lists both sides and
// works on the difference, in one of three modes: Preview reports what would be done, Apply does it, and Verify
// compares contents too. The client keeps no state. The cluster records what was copied, beside the data, so that a
// repeated run resumes, catches up, and tells changes at the source from members' own. A source must keep these rules:
//
//   - Every write is idempotent, because [Target.Do] repeats it when a node fails.
//   - Nothing in the cluster is overwritten or deleted unless an earlier run made it and nobody has changed it since.
//   - Every item is either counted with [Run.Count] or named with its reason: [Run.Omit], [Run.Conflict], [Run.Differ].
//     One bad item does not end the source; an error does, and the next source is still tried.
//   - Memory does not grow with the size of contents.
//
// The packages below this one hold the sources and the exports of one area each, and planfile puts them together.
package migrate
