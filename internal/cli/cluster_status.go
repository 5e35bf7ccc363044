package cli

import (
	"fmt"
	"io"
	"time"

	"grange/internal/admin"
	"grange/internal/ops/health"
)

// writeWhole writes how the whole cluster is, node by node and link by link.
func writeWhole(w io.Writer, c *admin.ClusterStatus, now time.Time) {
	fmt.Fprintf(w, "%d of %d nodes are up.\n", countUp(c.Nodes), len(c.Nodes))
	fmt.Fprintln(w, "\nZONE\tNODE\tSTATE\tCAPACITY\tPARTITIONS\tVOTES\tLEADS\tCOPIES\tHINTS")
	for _, n := range c.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%d\t%d\t%s\t%s\n", or(n.Zone), health.Called(n.Name, n.ID),
			nodeState(n, now), capacity(n.Role),
			n.Partitions, n.Voter, n.Leader, copies(c.Repair, n, now), hints(c.Hints, n.ID))
	}
	if len(c.Links) > 0 {
		fmt.Fprintln(w, "\nLINK TO\tSTATE\tRTT\tJITTER\tLOSS\tSENT\tRECEIVED\tQUEUED\tDROPPED")
	}
	for _, l := range c.Links {
		fmt.Fprintf(w, "%s (%s)\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\n", health.Called(l.Name, l.Node), or(l.Zone),
			linkState(l, now), milliseconds(l.RTTSeconds),
			milliseconds(l.JitterSeconds), loss(l), size(int64(l.SentBytes)), size(int64(l.ReceivedBytes)), size(l.QueuedBytes),
			l.Dropped)
	}
	fmt.Fprintln(w)
}

func countUp(nodes []admin.NodeInfo) (up int) {
	for _, n := range nodes {
		if n.Up {
			up++
		}
	}
	return up
}

// copies says in a few words what a node has of the blocks that it has to hold.
func copies(all []admin.RepairStatus, n admin.NodeInfo, now time.Time) string {
	for _, r := range all {
		switch {
		case r.Node != n.ID:
		case !n.Up || r.Error != "":
			return "not known"
		case r.MissingBlocks > 0:
			return fmt.Sprintf("lacks %d of %d", r.MissingBlocks, r.Blocks)
		case r.Compared < r.Partitions || r.Proven == nil:
			return fmt.Sprintf("%d of %d partitions compared", r.Compared, r.Partitions)
		default:
			return fmt.Sprintf("all, proven %s ago", health.Span(now.Sub(*r.Proven)))
		}
	}
	return "-"
}

// hints says how many copies wait for a node.
func hints(all []admin.PendingHints, node string) string {
	for _, h := range all {
		if h.Node == node && h.Blocks > 0 {
			return fmt.Sprintf("%d (%s)", h.Blocks, size(h.Bytes))
		}
	}
	return "-"
}

func linkState(l admin.Link, now time.Time) string {
	return nodeState(admin.NodeInfo{Up: l.Up, Since: l.Since}, now)
}

// loss is the share of TCP segments that were sent again.
func loss(l admin.Link) string {
	if l.Segments == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2g %%", 100*float64(l.Resent)/float64(l.Segments))
}
