package adminserver

import (
	"context"
	"net/http"

	"grange/internal/admin"
	"grange/internal/apps/application"
	"grange/internal/apps/lease"
	"grange/internal/identity/audit"
)

// isLeasePoll reports whether a request is one that runners repeat every few seconds, which is not worth a log line.
func isLeasePoll(r *http.Request) bool {
	return r.Pattern == admin.OpAcquireLease.Pattern() || r.Pattern == admin.OpRenewLease.Pattern()
}

func (s *Server) toLease(status lease.Status) admin.Lease {
	out := admin.Lease{
		Name: status.Name, Bucket: lease.BucketName(status.Name), State: admin.LeaseUnheld,
		Standbys: []admin.LeaseStandby{}, Failures: status.Failures, LastFailure: status.LastFailure,
		SnapshotFailure: status.SnapshotFailure,
	}
	for _, request := range status.SnapshotRequests {
		out.SnapshotRequests = append(out.SnapshotRequests,
			admin.LeaseSnapshotRequest{Action: string(request.Action), Snapshot: request.Name})
	}
	if h := status.Holder; h != nil {
		out.State = admin.LeaseRunning
		out.Holder = &admin.LeaseHolder{
			Token: h.Token, Node: h.Node, NodeName: s.nodeName(h.Node), Zone: h.Zone, Since: h.Since,
		}
	}
	if status.Stopped {
		out.State = admin.LeaseStopped
	} else if status.Failing() {
		out.State = admin.LeaseFailing
	}
	for _, standby := range status.Standbys {
		out.Standbys = append(out.Standbys,
			admin.LeaseStandby{Node: standby.Node, NodeName: s.nodeName(standby.Node), Zone: standby.Zone})
	}
	return out
}

func (s *Server) listLeases(r *http.Request) (admin.LeaseList, error) {
	all, err := s.o.Leases.List(r.Context())
	list := admin.LeaseList{Leases: []admin.Lease{}}
	for _, status := range all {
		list.Leases = append(list.Leases, s.toLease(status))
	}
	return list, err
}

func (s *Server) getLease(r *http.Request) (admin.Lease, error) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout) // also within operations that have none
	defer cancel()
	status, err := s.o.Leases.Get(ctx, r.PathValue("name"))
	return s.toLease(status), err
}

func (s *Server) acquireLease(r *http.Request, request lease.AcquireRequest) (lease.AcquireResult, error) {
	return s.o.Leases.Acquire(r.Context(), r.PathValue("name"), request)
}

func (s *Server) renewLease(r *http.Request, request lease.RenewalRequest) (lease.RenewalResult, error) {
	return s.o.Leases.Renew(r.Context(), r.PathValue("name"), request)
}

func (s *Server) releaseLease(r *http.Request, request lease.ReleaseRequest) error {
	return s.o.Leases.Release(r.Context(), r.PathValue("name"), request)
}

func (s *Server) auditLease(r *http.Request, action audit.Action) {
	s.writeAudit(r, audit.Entry{Action: action, Name: r.PathValue("name")})
}

func (s *Server) handOverLease(r *http.Request, to admin.LeaseHandover) (admin.Lease, error) {
	requested := func() { s.auditLease(r, audit.HandoverRequested) }
	if err := s.o.Leases.HandOver(r.Context(), r.PathValue("name"), to.Zone, requested); err != nil {
		return admin.Lease{}, err
	}
	return s.getLease(r)
}

func (s *Server) stopLease(r *http.Request) (admin.Lease, error) {
	requested := func() { s.auditLease(r, audit.ProgramStopped) }
	if err := s.o.Leases.Stop(r.Context(), r.PathValue("name"), requested); err != nil {
		return admin.Lease{}, err
	}
	return s.getLease(r)
}

func (s *Server) startLease(r *http.Request) (admin.Lease, error) {
	if err := s.o.Leases.Start(r.Context(), r.PathValue("name")); err != nil {
		return admin.Lease{}, err
	}
	s.auditLease(r, audit.ProgramStarted)
	return s.getLease(r)
}

func (s *Server) removeLease(r *http.Request) error {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return err
	}
	if application.Exists(v, r.PathValue("name")) { // its directory would lose its protection
		return &admin.Error{Code: admin.InUse, Message: `the lease is an application's: see "grange app remove"`}
	}
	if err := s.o.Leases.Remove(r.Context(), r.PathValue("name")); err != nil {
		return err
	}
	s.auditLease(r, audit.LeaseRemoved)
	return nil
}

func (s *Server) deleteLeaseData(r *http.Request) error {
	name := r.PathValue("name")
	if err := s.o.Leases.DeleteData(r.Context(), name); err != nil {
		return err
	}
	s.writeAudit(r, audit.Entry{Action: audit.BucketDeleted, Name: lease.BucketName(name)})
	return nil
}

func (s *Server) listLeaseSnapshots(r *http.Request) (admin.LeaseSnapshotList, error) {
	all, err := s.o.Leases.Snapshots(r.Context(), r.PathValue("name"))
	list := admin.LeaseSnapshotList{Snapshots: []admin.LeaseSnapshot{}}
	for _, snapshot := range all {
		list.Snapshots = append(list.Snapshots, admin.LeaseSnapshot{Name: snapshot.Name, Time: snapshot.Time})
	}
	return list, err
}

func (s *Server) takeLeaseSnapshot(r *http.Request) (admin.Lease, error) {
	return s.requestSnapshot(r, lease.TakeSnapshot, audit.SnapshotRequested)
}

func (s *Server) deleteLeaseSnapshot(r *http.Request) (admin.Lease, error) {
	return s.requestSnapshot(r, lease.DeleteSnapshot, audit.SnapshotDeletionRequested)
}

func (s *Server) revertToLeaseSnapshot(r *http.Request) (admin.Lease, error) {
	return s.requestSnapshot(r, lease.RevertToSnapshot, audit.RevertRequested)
}

func (s *Server) requestSnapshot(
	r *http.Request, action lease.SnapshotAction, audited audit.Action,
) (admin.Lease, error) {
	name, snapshot := r.PathValue("name"), r.PathValue("snapshot")
	requested := func() { s.writeAudit(r, audit.Entry{Action: audited, Name: name, Detail: snapshot}) }
	if err := s.o.Leases.RequestSnapshot(r.Context(), name, action, snapshot, requested); err != nil {
		return admin.Lease{}, err
	}
	return s.getLease(r)
}
