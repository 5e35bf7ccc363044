// Package format is the list of what the nodes of a cluster may write, one number for each release that added
// something.
//
// A cluster is upgraded one node at a time, so old and new programs work together for a while. During that time nobody
// may write what the old ones cannot read. The catalog therefore holds the cluster's format, a ratchet: it is raised
// when every node runs a program that reads the next one, and never lowered. Until it is raised, each node can go back
// to the older program.
//
// # What needs a newer format, and where it is held back
//
//   - A new command of the catalog or of an index group stands in the [Table] of its package, and is refused with
//     [ErrNotYet] before it is proposed.
//   - A new field of an old command, without which the old programs would do something else, raises what that command
//     needs: see needs in the same file as the table.
//   - A record may only get a new shape, and an old command only a new meaning, when the command itself says so in a
//     new field; the catalog can also ask the format that it holds. Replicas that run different programs apply the
//     same log, and must come to the same state.
//
// A node that proposes by format n has seen in its replica of the catalog that n holds. Then every node had reported
// that it reads n, and any that came back with an older program since gets no connection. So nobody meets a command
// that it does not know, and the index groups need not know the format: the check of the proposer is enough. The
// catalog, which knows it, checks again when it applies a command.
package format

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// The formats of a cluster. New ones are added at the end; none is ever changed or removed.
const (
	// One is the first.
	One uint32 = iota + 1

	// Two is read by the programs that know of the ratchet itself.
	Two

	// Three is read by the programs that know people.
	Three

	// Four is read by the programs that know the locks and properties of files.
	Four

	// Five adds the issuers of standing grants, verified addresses, consent to the recovery key, properties in quotas,
	// and what restore drills and key rotation store. docs/formats/fields.txt lists the fields.
	Five

	// Six adds what keeps references valid over time: bucket ids that survive a restore, members' mount names, the
	// history generation and the confirmed time. docs/formats/fields.txt lists the fields.
	Six

	// next is one more than the newest.
	next
)

// Current is the newest format, which this program reads and a new cluster has from the start.
const Current = next - 1

// ErrNotYet reports what the cluster may not write while an older program could meet it.
var ErrNotYet = errors.New("not before all nodes run the new program and the upgrade is finished: see \"grange " +
	"upgrade status\"")

// Table says of each kind of command, by its name in the oneof of the message Command, which format it needs. A row
// never changes: replicas with different programs would disagree.
type Table map[protoreflect.Name]uint32

// Needs is the format that the kind of a command needs. One that is missing here needs a format that no cluster has;
// one that this program does not know needs none, so that whoever applies it says so.
func (t Table) Needs(command protoreflect.Message, oneof protoreflect.Name) uint32 {
	kind := command.WhichOneof(command.Descriptor().Oneofs().ByName(oneof))
	if kind == nil {
		return One
	}
	if needs, ok := t[kind.Name()]; ok {
		return needs
	}
	return next
}

// Check is ErrNotYet when the cluster's format is older than what is needed.
func Check(cluster, needs uint32) error {
	if needs > cluster {
		return fmt.Errorf("%w (the cluster has format %d, this needs %d)", ErrNotYet, cluster, needs)
	}
	return nil
}
