package health

import (
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/repair"
	"grange/internal/lib/id"
)

// lostShown is how many lost blocks a status names.
const lostShown = 20

func toRepairStatus(who string, a NodeAnswer) RepairStatus {
	r := a.Repair
	out := RepairStatus{
		Node: who, Compared: r.Held - r.Unknown - r.Undecided, Partitions: r.Held, Undecided: r.Undecided,
		MissingBlocks: r.Missing.Blocks, MissingBytes: r.Missing.Bytes, BytesPerSecond: r.Rate,
		RemainingSeconds: r.Remaining.Seconds(),
		LostBlocks:       r.Lost.Blocks, Suspects: r.Suspects, Replaced: r.Replaced, Trouble: r.Trouble,
		Comparing: comparing(r),
	}
	if a.Err != nil {
		out.Error = a.Err.Error()
	}
	if !r.Since.IsZero() {
		out.MissingSince = &r.Since
	}
	if r.Proof.Epoch == r.Epoch && !r.Proof.Ended.IsZero() {
		out.Proven = &r.Proof.Ended
	}
	for _, p := range r.Partitions {
		out.Blocks, out.Bytes = out.Blocks+p.Expected.Blocks, out.Bytes+p.Expected.Bytes
	}
	for _, addr := range r.LostFirst[:min(lostShown, len(r.LostFirst))] {
		out.Lost = append(out.Lost, addr.Hash.String())
	}
	return out
}

// part is what one of the holders of a partition has of it: where buckets have different numbers of copies, the last
// holders have less.
type part struct{ partition, holder int }

// expectedByPart is what there has to be, by the newest comparison that any node made.
func expectedByPart(l *catalog.Layout, answers []NodeAnswer) map[part]repair.PartitionReport {
	newest := map[part]repair.PartitionReport{}
	for _, a := range answers {
		for _, p := range a.Repair.Partitions {
			if p.Partition >= len(l.Partitions) {
				continue // of another layout
			}
			at := part{p.Partition, slices.Index(l.Partitions[p.Partition], a.Node)}
			if known, ok := newest[at]; at.holder >= 0 && (!ok || p.At.After(known.At)) {
				newest[at] = p
			}
		}
	}
	return newest
}

// expectedOf is what a node that cannot be asked has to hold, as the others know it of the partitions that they
// share. It is estimated where none of them holds the same.
func expectedOf(
	l *catalog.Layout, who string, expected map[part]repair.PartitionReport,
) (sum repair.Tally, estimated bool) {
	node, err := id.ParseNode(who)
	if err != nil {
		return sum, false
	}
	for i, holders := range l.Partitions {
		holder := slices.Index(holders, node)
		if holder < 0 {
			continue
		}
		best, unlike := -1, 0
		for other := range holders {
			_, known := expected[part{i, other}]
			if n := l.Differ(holder, other); known && (best < 0 || n < unlike) {
				best, unlike = other, n
			}
		}
		if best >= 0 {
			e := expected[part{i, best}].Expected
			sum.Blocks, sum.Bytes = sum.Blocks+e.Blocks, sum.Bytes+e.Bytes
			estimated = estimated || unlike > 0
		}
	}
	return sum, estimated
}

// comparing is why a comparison is under way, in words; empty: there is none, or only the daily one, which doubts
// nothing.
func comparing(r repair.Report) string {
	if r.Phase == repair.Resting {
		return ""
	}
	switch r.Reason {
	case repair.ReasonDaily:
		return ""
	case repair.ReasonStart:
		return "it has started"
	case repair.ReasonLayout:
		return "the layout changed"
	case repair.ReasonRetry:
		return "others could not be asked before"
	case repair.ReasonAsked:
		return "somebody asked for it"
	case repair.ReasonSuspects:
		return "copies may be bad"
	}
	return r.Reason
}
