package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/panics"
)

const (
	// reportTimeout is how long a report waits for the store, so that a node without a majority still answers.
	reportTimeout = 4 * time.Second
	// maxArchiveDelay is how long a finished WAL segment may wait for the archive.
	maxArchiveDelay = 5 * time.Minute
	// largeBacklog is a number of waiting segments that a single burst of writes rarely leaves.
	largeBacklog = 8
)

// ClusterPhase says how far a cluster is, and so which fields of its report are known.
type ClusterPhase string

// The phases.
const (
	// PhaseIncomplete is that of a cluster whose creation was interrupted.
	PhaseIncomplete ClusterPhase = "incomplete"
	// PhaseNew lasts until the first member has initialized or restored the database.
	PhaseNew ClusterPhase = "new"
	// PhaseActive is the only phase in which the primary and the members' states are known.
	PhaseActive ClusterPhase = "active"
	// PhaseUnknown means that the store could not be read just now.
	PhaseUnknown ClusterPhase = "unknown"
	// PhaseRemoved means that only the backups are left.
	PhaseRemoved ClusterPhase = "removed"
)

// MemberState is the state of a member.
type MemberState string

// The states.
const (
	MemberPrimary     MemberState = "primary"
	MemberSyncStandby MemberState = "sync-standby"
	MemberStandby     MemberState = "standby"
	// MemberNotReady means that Patroni runs, and PostgreSQL does not serve in its role: see MemberReport.Detail.
	MemberNotReady MemberState = "not-ready"
	// MemberGone means that Patroni does not answer.
	MemberGone    MemberState = "gone"
	MemberUnknown MemberState = "unknown"
)

// ClusterReport is the state of a cluster, read for this report: nothing in it is remembered from earlier.
type ClusterReport struct {
	Name string `json:"name"`
	// Port is where each node offers the primary on 127.0.0.1.
	Port          int          `json:"port"`
	Version       int          `json:"version,omitempty"`
	Bucket        string       `json:"bucket"`
	RetentionDays int          `json:"retention_days"`
	Phase         ClusterPhase `json:"phase"`
	// Error is why the phase is unknown.
	Error   string         `json:"error,omitempty"`
	Members []MemberReport `json:"members"`
	// Primary and SyncStandby are zones; empty if there is none.
	Primary     string `json:"primary,omitempty"`
	SyncStandby string `json:"sync_standby,omitempty"`
	// Paused is Patroni's maintenance mode, in which it does not fail over.
	Paused bool `json:"paused,omitempty"`
	// Stalled says that the primary answers, and has failed to write for about 10 seconds or more.
	Stalled bool `json:"stalled,omitempty"`
	// StrictSync is false if strict synchronous replication is off. CommitsAlone says that this is no operator's choice:
	// the cluster has one member, or its second one has not caught up yet.
	StrictSync   bool `json:"strict_sync"`
	CommitsAlone bool `json:"commits_alone,omitempty"`
	// SingleZone says that all nodes are in one zone, so that there can be no second member.
	SingleZone bool        `json:"single_zone,omitempty"`
	LastBackup *BaseBackup `json:"last_backup,omitempty"`
	// RestorableFrom is the earliest time that a restore can reach.
	RestorableFrom *time.Time   `json:"restorable_from,omitempty"`
	LastWAL        *ArchivedWAL `json:"last_wal,omitempty"`
	// PendingWAL counts the finished segments that the archive lacks.
	PendingWAL   int64 `json:"pending_wal"`
	ArchiveStuck bool  `json:"archive_stuck,omitempty"`
	// BackupError is why the fields about backups and WAL are unknown.
	BackupError string `json:"backup_error,omitempty"`
}

// MemberReport is the state of one zone's server.
type MemberReport struct {
	Name   string      `json:"name"`
	Zone   string      `json:"zone"`
	Joined time.Time   `json:"joined"`
	State  MemberState `json:"state"`
	// Detail is Patroni's own word for the state, such as "creating replica".
	Detail   string `json:"detail,omitempty"`
	Timeline int64  `json:"timeline,omitempty"`
	// LagBytes is how much WAL a standby lacks, from positions that members publish every few seconds.
	LagBytes *int64 `json:"lag_bytes,omitempty"`
	// HasDataSetAside says that the machine keeps a data directory from before a restore, which may be newer.
	HasDataSetAside bool `json:"has_data_set_aside,omitempty"`
}

// Reports describes all clusters. It also answers without a majority: the clusters are then those that this node
// remembers, and their phase is unknown.
func (s *Service) Reports(ctx context.Context) ([]ClusterReport, error) {
	v := s.Catalog.View()
	all, err := clusters.List(v)
	if err != nil {
		return nil, fmt.Errorf("list the PostgreSQL clusters: %w", err)
	}
	reports := make([]ClusterReport, len(all))
	var readers errgroup.Group
	for i, c := range all {
		readers.Go(func() error {
			return panics.Do("report of a PostgreSQL cluster", func() error {
				reports[i] = s.report(ctx, v, c)
				return nil
			})
		})
	}
	return reports, readers.Wait()
}

// Report is Reports for one cluster.
func (s *Service) Report(ctx context.Context, name string) (ClusterReport, error) {
	s.Refresh(ctx)
	v := s.Catalog.View()
	c, err := findIn(v, name)
	if err != nil {
		return ClusterReport{}, err
	}
	return s.report(ctx, v, c), nil
}

// Refresh waits briefly until this node knows of the clusters that were created elsewhere just now.
func (s *Service) Refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	_, _ = s.Catalog.Read(ctx) // without a majority, the reports say so
}

func (s *Service) report(ctx context.Context, v catalog.View, c *clusterRecord) ClusterReport {
	reading, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	r := ClusterReport{
		Name: c.Name, Port: c.Port, Version: c.Version, Bucket: c.bucketName(), RetentionDays: c.RetentionDays,
		Phase: PhaseIncomplete, Members: []MemberReport{},
	}
	for _, m := range c.Members {
		r.Members = append(r.Members, MemberReport{Name: m.Name, Zone: m.Zone, Joined: m.Joined, State: MemberUnknown})
	}
	if c.Bucket == 0 {
		return r
	}
	var state patroniState
	bucket, err := c.findBucket(v)
	if err == nil {
		r.Bucket = bucket.Name
		state, err = s.readPatroni(reading, bucket, c.Name)
	}
	switch {
	case err != nil && c.Removed:
		r.Phase = PhaseRemoved
		r.BackupError = err.Error()
		return r
	case err != nil:
		r.Phase = PhaseUnknown
		r.Error = err.Error()
		return r
	}
	repo, err := s.readRepository(reading, bucket, c.Name)
	if err != nil {
		r.BackupError = err.Error()
	}
	r.LastWAL = repo.lastWAL
	if len(repo.backups) > 0 {
		r.LastBackup = &repo.backups[len(repo.backups)-1]
		r.RestorableFrom = new(repo.restorableFrom())
	}
	if c.Removed {
		r.Phase = PhaseRemoved
		return r
	}
	if zones, err := s.NodeZones(v); err == nil {
		r.SingleZone = len(slices.Compact(slices.Sorted(maps.Values(zones)))) == 1
	}
	r.addMembers(c, state, s.FailingUpstreams(ctx, c.routes()))
	if r.Primary != "" && r.BackupError == "" {
		r.PendingWAL = pendingSegments(state.members[state.leader].position, r.LastWAL)
		r.ArchiveStuck = s.isArchiveStuck(&r, time.Now())
	}
	return r
}

// addMembers fills in the phase and the members' states. A key in the store outlives its member by up to a TTL, so a
// member counts only while the health check of its route passes too.
func (r *ClusterReport) addMembers(c *clusterRecord, state patroniState, failing []RouteUpstream) {
	r.Phase = PhaseNew
	if state.configured || r.LastBackup != nil {
		r.Phase = PhaseActive
	}
	r.Paused = state.paused
	r.StrictSync = state.strictSync
	r.CommitsAlone = state.relaxed && !state.strictSync
	r.Stalled = state.stalled
	for i, m := range c.Members {
		live, isThere := state.members[m.Name]
		member := &r.Members[i]
		member.Detail = live.state
		member.Timeline = live.timeline
		isLeader := m.Name == state.leader
		switch {
		case !isThere || slices.Contains(failing, RouteUpstream{c.apiRouteName(m.Number), m.Zone}):
			*member = MemberReport{Name: m.Name, Zone: m.Zone, Joined: m.Joined, State: MemberGone}
		case live.state != "running" || live.primary != isLeader,
			isLeader && slices.Contains(failing, RouteUpstream{c.primaryRouteName(), m.Zone}):
			member.State = MemberNotReady
		case isLeader:
			member.State = MemberPrimary
			r.Primary = m.Zone
		case slices.Contains(state.syncStandbys, m.Name):
			member.State = MemberSyncStandby
			r.SyncStandby = m.Zone
		default:
			member.State = MemberStandby
		}
		member.HasDataSetAside = slices.Contains(state.setAside, m.Name)
	}
	for i, m := range r.Members {
		if r.Primary != "" && (m.State == MemberStandby || m.State == MemberSyncStandby) {
			r.Members[i].LagBytes = new(max(0, state.members[state.leader].position-state.members[m.Name].position))
		}
	}
}

// pendingSegments counts the segments between the last archived one and the one that the primary is writing.
func pendingSegments(position int64, last *ArchivedWAL) int64 {
	var archived int64 // the first segment has the number 1
	if last != nil {
		archived = last.segmentNumber()
	}
	return max(0, position/walSegmentBytes-1-archived)
}

// archiveBacklog is since when this node has seen segments wait behind the same archived one.
type archiveBacklog struct {
	lastWAL string
	since   time.Time
}

// isArchiveStuck reports whether segments have waited for maxArchiveDelay. The age of the last archived segment alone
// does not tell, since an idle database archives nothing.
func (s *Service) isArchiveStuck(r *ClusterReport, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.PendingWAL == 0 {
		delete(s.mu.backlogs, r.Name)
		return false
	}
	var last ArchivedWAL
	if r.LastWAL != nil {
		last = *r.LastWAL
	}
	backlog, seen := s.mu.backlogs[r.Name]
	if !seen || backlog.lastWAL != last.Name {
		backlog = archiveBacklog{lastWAL: last.Name, since: now}
		if len(s.mu.backlogs) >= maxClusters || s.mu.backlogs == nil { // drops those of removed clusters
			s.mu.backlogs = map[string]archiveBacklog{}
		}
		s.mu.backlogs[r.Name] = backlog
	}
	return now.Sub(backlog.since) > maxArchiveDelay ||
		r.LastWAL != nil && r.PendingWAL >= largeBacklog && now.Sub(last.Archived) > maxArchiveDelay
}
