package health

import (
	"maps"
	"slices"

	"grange/internal/cluster/catalog"
)

// ClusterFacts are what one node knows from its replica of the catalog, and what it has just heard from the others.
type ClusterFacts struct {
	Epoch     uint64 // of the cluster's layout
	Placement catalog.Layout
	Layout    Layout          // the placement, summed up by node
	Groups    []catalog.Group // by ID
	Nodes     []NodeInfo
	Answers   []NodeAnswer // one for each of Nodes, in the same order
	Links     []Link
	Leaving   []Leaving
}

// AddCluster sets Whole from the facts, and adds the events, the disk usage and the health checks of all nodes.
func (s *Status) AddCluster(f ClusterFacts) {
	hints := sumHints(f.Nodes, f.Answers)
	c := &ClusterStatus{
		Nodes: f.Nodes, Links: f.Links, Leaving: f.Leaving, Epoch: f.Epoch,
		Copies: f.Layout.Copies, OtherCopies: otherCopies(&f.Placement), Usable: f.Layout.Usable,
		Partitions: len(f.Placement.Partitions), Repair: f.repairStatus(), Groups: f.groupStatus(),
		Hints: hints, Owed: hints, Machines: map[string]Machine{},
	}
	for i, info := range f.Nodes {
		report := f.Answers[i].Report
		s.Events.Add(report.Events)
		s.Findings = append(s.Findings, f.Answers[i].findings(info)...)
		if report.Space != nil && info.Partitions > 0 {
			space := *report.Space
			space.Node = info.ID
			space.Partitions = info.Partitions
			s.Spaces = append(s.Spaces, space)
		}
		if report.Machine != nil {
			c.Machines[info.ID] = *report.Machine
		}
		if report.Trust != nil {
			c.Trust = append(c.Trust, *report.Trust)
		}
		if info.Proposal != nil {
			c.Staged++
		}
	}
	s.Whole = c
	s.Findings = append(s.Findings, CheckLayout(f.Layout)...)
}

// MemberSettings collects the shared settings from the answers of the nodes that are not blocked.
func (f ClusterFacts) MemberSettings() MemberSettings {
	all := MemberSettings{}
	for i, info := range f.Nodes {
		if !info.Blocked {
			all[info.ID] = f.Answers[i].Report.Settings
		}
	}
	return all
}

// repairStatus describes each node that stores blocks. What a silent node must hold comes from the others' reports.
func (f ClusterFacts) repairStatus() (all []RepairStatus) {
	expected := expectedByPart(&f.Placement, f.Answers)
	for i, info := range f.Nodes {
		if info.Partitions == 0 {
			continue
		}
		r := toRepairStatus(info.ID, f.Answers[i])
		if f.Answers[i].Err != nil {
			sum, estimated := expectedOf(&f.Placement, info.ID, expected)
			r.Blocks = sum.Blocks
			r.Bytes = sum.Bytes
			r.Estimated = estimated
		}
		all = append(all, r)
	}
	return all
}

// groupStatus describes each Raft group by its leader's report, else by any replica's, else by the catalog.
func (f ClusterFacts) groupStatus() []GroupStatus {
	reported := map[uint32]GroupStatus{}
	quarantined := map[string][]uint32{} // groups by node
	for i, a := range f.Answers {
		quarantined[f.Nodes[i].ID] = a.Report.SetAside
		for _, g := range a.Report.Groups {
			if g.Leader != "" || reported[g.ID].Members == nil {
				reported[g.ID] = g
			}
		}
	}
	all := []GroupStatus{}
	for _, g := range f.Groups {
		status, ok := reported[uint32(g.ID)]
		if !ok {
			status = GroupStatus{ID: uint32(g.ID), Unknown: true}
			for _, m := range g.Members {
				status.Members = append(status.Members, GroupMember{Node: m.Node.String(), Voter: !m.Learner})
			}
		}
		status.Members = slices.Clone(status.Members)
		for i, m := range status.Members {
			status.Members[i].SetAside = slices.Contains(quarantined[m.Node], status.ID)
		}
		all = append(all, status)
	}
	return all
}

// Electing reports a group that has no leader although a majority of its voters has answered. It is then most likely in
// the middle of a leadership transfer or an election.
func (f ClusterFacts) Electing() bool {
	answered := map[string]bool{}
	for i, info := range f.Nodes {
		answered[info.ID] = f.Answers[i].Err == nil
	}
	return slices.ContainsFunc(f.groupStatus(), func(g GroupStatus) bool {
		voters, present := 0, 0
		for _, m := range g.Members {
			if m.Voter {
				voters++
			}
			if m.Voter && answered[m.Node] && !m.SetAside {
				present++
			}
		}
		return g.Leader == "" && present > voters/2
	})
}

// sumHints adds up the hints that all nodes keep, for each node that is a member.
func sumHints(nodes []NodeInfo, answers []NodeAnswer) (all []PendingHints) {
	sums := map[string]*PendingHints{}
	for _, a := range answers {
		for _, h := range a.Report.Hints {
			sum := sums[h.Node]
			if sum == nil {
				sum = &PendingHints{Node: h.Node}
				sums[h.Node] = sum
			}
			sum.Blocks, sum.Bytes = sum.Blocks+h.Blocks, sum.Bytes+h.Bytes
		}
	}
	for _, n := range nodes {
		if sum := sums[n.ID]; sum != nil {
			all = append(all, *sum)
		}
	}
	return all
}

// otherCopies tells how many buckets have another number of copies than the cluster keeps.
func otherCopies(l *catalog.Layout) (all []OtherCopies) {
	buckets := map[int]int{}
	for _, c := range l.Chosen {
		if n := l.CopiesOf(c.Bucket); n != l.UsualCopies() {
			buckets[n]++
		}
	}
	for _, n := range slices.Sorted(maps.Keys(buckets)) {
		all = append(all, OtherCopies{Copies: n, Buckets: buckets[n]})
	}
	return all
}
