package telemetry

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"grange/internal/raft/raftgroup/core"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
)

var (
	descNode = gauge("node",
		"1 for each member that can be reached from here, 0 for the others; this node included.", "node", "zone")
	descZoneCapacity = gauge("zone_capacity_bytes", "What the layout has for blocks in a zone.", "zone")
	descLayoutEpoch  = gauge("layout_epoch", "Epoch of the layout that this node knows.")
	descLayoutCopies = gauge("layout_copies",
		"Copies of each block by the layout, where its bucket has no number of its own.")
	descGroupLag = gauge("group_lag_entries", "Log entries that a replica is behind; told by the group's leader.",
		"group", "node")
	descGroupVoters = gauge("group_voters", "Voters of the group; told by its leader.", "group")
	descGroupAsked  = gauge("group_asked_per_second",
		"Commands, and rounds of reads, by which a zone asks the group's leader, over some minutes; told by that.", "group",
		"zone")
	descLinkUp       = gauge("link_up", "1 if the other node can be reached from here.", "node", "zone")
	descLinkRTT      = gauge("link_rtt_seconds", "Smoothed round trip to the other node.", "node", "zone")
	descLinkJitter   = gauge("link_jitter_seconds", "Mean deviation of the round trip.", "node", "zone")
	descLinkQueued   = gauge("link_queued_bytes", "Frames that wait to be sent, by class.", "node", "zone", "class")
	descLinkSent     = gauge("link_sent_bytes_total", "Bytes sent to the other node.", "node", "zone")
	descLinkReceived = gauge("link_received_bytes_total", "Bytes received from the other node.", "node", "zone")
	descLinkDropped  = gauge("link_dropped_total",
		"Frames that a full queue or a dead line dropped; they are sent again.", "node", "zone")
	descLinkSegments  = gauge("link_tcp_segments", "TCP segments sent on the present connections.", "node", "zone")
	descLinkResent    = gauge("link_tcp_resent", "Of these, those that were sent again.", "node", "zone")
	descHints         = gauge("pending_hints", "Copies that another node lacks, and that this one will bring it.", "node")
	descHintBytes     = gauge("pending_hint_bytes", "Their content.", "node")
	descOwedBlocks    = gauge("owed_blocks", "The old name of grange_pending_hints.", "node")
	descOwedBytes     = gauge("owed_bytes", "The old name of grange_pending_hint_bytes.", "node")
	descBlocksBehind  = gauge("blocks_behind", "Copies under way to slower nodes whose writes were acknowledged.")
	descHedges        = gauge("block_hedges_total", "Nodes that were asked for a block because another one kept silent.")
	descReads         = gauge("block_reads_total", "Reads of blocks, by where they were answered.", "from")
	descPutsHeld      = gauge("block_puts_held_total", "Writes of blocks that had to wait for a majority of the zones.")
	descRepairMissing = gauge("repair_missing_blocks",
		"Blocks that this node should have and lacks, by the newest comparison.")
	descRepairBytes   = gauge("repair_missing_bytes", "Their content.")
	descRepairLost    = gauge("repair_lost_blocks", "Of these, those of which no node had a good copy.")
	descRepairSuspect = gauge("repair_suspects", "Single copies that may be bad and are to be looked at.")
	descRepairRate    = gauge("repair_fetch_bytes_per_second", "How fast missing blocks are fetched.")
	descRepairHeld    = gauge("repair_partitions", "Partitions that the layout gives this node.")
	descRepairLooked  = gauge("repair_partitions_compared",
		"Of these, those that were compared with the index under this layout.")
	descRepairProven = gauge("repair_proven_timestamp_seconds",
		"When the last comparison ended that found everything here, in Unix time; 0 if there was none for this layout.")
)

// collectCluster reads how this node sees the others, and how it keeps its own copies.
func (c collector) collectCluster(out chan<- prometheus.Metric) {
	set := func(d *prometheus.Desc, v float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	s := c.Members.State()
	capacity := map[string]int64{}
	for _, n := range s.Nodes {
		set(descNode, boolean(n.ID == c.Self || c.Network.Up(n.ID)), n.ID.String(), n.Zone)
		capacity[n.Zone] += n.Capacity
	}
	for zone, total := range capacity {
		set(descZoneCapacity, float64(total), zone)
	}
	set(descLayoutEpoch, float64(s.Cluster.Epoch))
	layout := s.Layout()
	set(descLayoutCopies, float64(layout.UsualCopies()))
	for _, p := range c.Network.Stats() {
		collectLink(set, p, s.Nodes[p.Node].Zone)
	}
	blocks := c.Blocks.Stats()
	for _, h := range blocks.PendingHints {
		set(descHints, float64(h.Blocks), h.Node.String())
		set(descHintBytes, float64(h.Bytes), h.Node.String())
		set(descOwedBlocks, float64(h.Blocks), h.Node.String())
		set(descOwedBytes, float64(h.Bytes), h.Node.String())
	}
	for g, zones := range c.Asked() {
		for zone, rate := range zones {
			set(descGroupAsked, rate, strconv.FormatUint(uint64(g), 10), zone)
		}
	}
	set(descBlocksBehind, float64(blocks.Behind))
	set(descHedges, float64(blocks.Hedges))
	set(descReads, float64(blocks.ReadsLocal), "disk")
	set(descReads, float64(blocks.ReadsRemote), "node")
	set(descPutsHeld, float64(blocks.PutsHeld))
	r := c.Repair.Report()
	set(descRepairMissing, float64(r.Missing.Blocks))
	set(descRepairBytes, float64(r.Missing.Bytes))
	set(descRepairLost, float64(r.Lost.Blocks))
	set(descRepairSuspect, float64(r.Suspects))
	set(descRepairRate, r.Rate)
	set(descRepairHeld, float64(r.Held))
	set(descRepairLooked, float64(r.Held-r.Unknown-r.Undecided))
	proven := 0.0
	if r.Proof.Epoch == r.Epoch && !r.Proof.Ended.IsZero() {
		proven = float64(r.Proof.Ended.UnixMilli()) / 1000
	}
	set(descRepairProven, proven)
}

func collectLink(set func(*prometheus.Desc, float64, ...string), p tlsnet.PeerStats, zone string) {
	labels := []string{p.Node.String(), zone}
	sent, received := p.SentBytes(), p.ReceivedBytes()
	var dropped uint64
	for class, q := range p.Streams {
		name := [...]string{transport.Control: "control", transport.Log: "log", transport.Bulk: "bulk"}[class]
		set(descLinkQueued, float64(q.QueuedBytes), p.Node.String(), zone, name)
		sent, received, dropped = sent+q.SentBytes, received+q.ReceivedBytes, dropped+q.Dropped
	}
	set(descLinkUp, boolean(p.State == tlsnet.Up), labels...)
	set(descLinkRTT, p.RTT.Seconds(), labels...)
	set(descLinkJitter, p.RTTVar.Seconds(), labels...)
	set(descLinkSent, float64(sent), labels...)
	set(descLinkReceived, float64(received), labels...)
	set(descLinkDropped, float64(dropped), labels...)
	set(descLinkSegments, float64(p.Segments), labels...)
	set(descLinkResent, float64(p.Resent), labels...)
}

// collectMembers tells of the replicas of a group that this node leads.
func collectMembers(out chan<- prometheus.Metric, s core.Status) {
	group, voters := strconv.FormatUint(uint64(s.Group), 10), 0
	for _, m := range s.Members {
		if m.Voter {
			voters++
		}
		out <- prometheus.MustNewConstMetric(descGroupLag, prometheus.GaugeValue, float64(s.Last-min(m.Match, s.Last)), group,
			m.Node.String())
	}
	out <- prometheus.MustNewConstMetric(descGroupVoters, prometheus.GaugeValue, float64(voters), group)
}
