package engine

import (
	"fmt"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Release works off the queue of payloads that no record names any more: at most Max block references are dropped. It
// is proposed by a worker.
type Release struct {
	Max  int
	Time time.Time // when it was proposed: shown with the blocks that become garbage
}

// Condemn advances the group's epoch and decides that those of the blocks which no record names are to be deleted from
// the disks. Result.Condemned holds the ones that were condemned; the others are named by a record.
type Condemn struct {
	Blocks []block.Address
	// KeepEpochs is how many epochs condemned blocks are remembered after they were deleted; commands of older writers
	// are refused.
	KeepEpochs uint64
}

// Deleted says that all copies of those of the blocks that were condemned at or below Epoch were deleted.
type Deleted struct {
	Blocks []block.Address
	Epoch  block.Epoch
}

// Fence makes the group refuse commands that were decided on an older revision of the catalog (index.EncodeFrom), with
// OldBasis.
type Fence struct{ Revision uint64 }

// RequireLayout makes the group refuse records whose blocks were placed by an older layout of the cluster, with
// OldLayout. From then on whoever compares what the group names with what the holders of that layout have misses
// nothing that was still on its way to others.
type RequireLayout struct{ Layout uint64 }

// Delivered takes the events of an outbox, up to the place Through, out of it: they were told, or with Lost they are
// given up. A repetition does nothing, since places are never given again.
type Delivered struct {
	Bucket  id.Bucket
	Target  string
	Through uint64
	Lost    bool
}

// ToPB writes the command into the message that is sent.
func (c Release) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Release{Release: &indexpb.ReleaseSome{Max: uint32(max(0, c.Max)), Time: Millis(c.Time)}}
}

// ToPB writes the command into the message that is sent.
func (c Condemn) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Condemn{Condemn: &indexpb.Condemn{Blocks: AddressesToPB(c.Blocks), KeepEpochs: c.KeepEpochs}}
}

// ToPB writes the command into the message that is sent.
func (c Deleted) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Deleted{Deleted: &indexpb.Deleted{Blocks: AddressesToPB(c.Blocks), Epoch: uint64(c.Epoch)}}
}

// ToPB writes the command into the message that is sent.
func (c Fence) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Fence{Fence: &indexpb.Fence{Revision: c.Revision}}
}

// ToPB writes the command into the message that is sent.
func (c RequireLayout) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_RequireLayout{RequireLayout: &indexpb.RequireLayout{Layout: c.Layout}}
}

// ToPB writes the command into the message that is sent.
func (c Delivered) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Delivered{Delivered: &indexpb.Delivered{
		Bucket: uint64(c.Bucket), Target: []byte(c.Target), Through: c.Through, Lost: c.Lost,
	}}
}

// Apply carries out a command of the engine. The release queue names payload rows of the objects by of.
func Apply(tx *Tx, cmd *indexpb.Command, of Prefix) (*indexpb.Result, error) {
	switch k := cmd.GetKind().(type) {
	case *indexpb.Command_Release:
		return tx.workOff(k.Release, of)
	case *indexpb.Command_Condemn:
		return tx.condemn(k.Condemn)
	case *indexpb.Command_Deleted:
		return tx.deleted(k.Deleted)
	case *indexpb.Command_Delivered:
		return tx.delivered(k.Delivered)
	case *indexpb.Command_Fence:
		tx.group.fence = max(tx.group.fence, k.Fence.GetRevision())
		return Accept(), nil
	case *indexpb.Command_RequireLayout:
		tx.group.layout = max(tx.group.layout, k.RequireLayout.GetLayout())
		return Accept(), nil
	default:
		return nil, fmt.Errorf("%w: command of unknown kind", ErrFormat)
	}
}
