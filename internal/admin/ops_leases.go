package admin

import (
	"grange/internal/apps/lease"
	"grange/internal/store/access"
)

var appsSection = &apiSection{title: "Applications"}

// Leases of "grange run". The handlers write the audit entries.
var (
	OpLeases = declare[NoBody, LeaseList](appsSection, Endpoint{
		Name: "Leases", Method: "GET", Path: "/v1/leases",
		Summary:    "List the leases of programs with their holders and standbys, by name.",
		Permission: access.AdminReadSettings,
	})
	OpLease = declare[NoBody, Lease](appsSection, Endpoint{
		Name: "Lease", Method: "GET", Path: "/v1/leases/{name}",
		Summary:    "Get a lease.",
		Permission: access.AdminReadSettings,
	})
	OpAcquireLease = declare[lease.AcquireRequest, lease.AcquireResult](appsSection, Endpoint{
		Name: "AcquireLease", Method: "POST", Path: "/v1/leases/{name}/acquire",
		Summary: "Acquire a lease for this node, or register as a standby. A grant has a fencing token and an access key, " +
			"and must be renewed before use.",
		Permission: access.AdminManageKeys,
	})
	OpRenewLease = declare[lease.RenewalRequest, lease.RenewalResult](appsSection, Endpoint{
		Name: "RenewLease", Method: "POST", Path: "/v1/leases/{name}/renew",
		Summary:    "Extend a lease by its TTL, counted from before the request was sent.",
		Permission: access.AdminManageKeys,
	})
	OpReleaseLease = declare[lease.ReleaseRequest, NoBody](appsSection, Endpoint{
		Name: "ReleaseLease", Method: "POST", Path: "/v1/leases/{name}/release",
		Summary:    "Release a lease after its program has stopped, and delete its access key.",
		Permission: access.AdminManageKeys,
	})
	OpHandOverLease = declare[LeaseHandover, Lease](appsSection, Endpoint{
		Name: "HandOverLease", Method: "POST", Path: "/v1/leases/{name}/handover",
		Summary:    "Move a program to a standby, and wait until it has been started there.",
		Permission: access.AdminManageSettings, NoTimeout: true,
	})
	OpStopLease = declare[NoBody, Lease](appsSection, Endpoint{
		Name: "StopLease", Method: "POST", Path: "/v1/leases/{name}/stop",
		Summary:    "Stop a program on all sites, and wait until it has stopped.",
		Permission: access.AdminManageSettings, NoTimeout: true,
	})
	OpStartLease = declare[NoBody, Lease](appsSection, Endpoint{
		Name: "StartLease", Method: "POST", Path: "/v1/leases/{name}/start",
		Summary:    "Let a stopped program run again, and reset its count of failures.",
		Permission: access.AdminManageSettings,
	})
	OpRemoveLease = declare[NoBody, NoBody](appsSection, Endpoint{
		Name: "RemoveLease", Method: "DELETE", Path: "/v1/leases/{name}",
		Summary:    "Remove a lease that has no holder and no standby. Its bucket stays.",
		Permission: access.AdminManageSettings,
	})
	OpDeleteLeaseData = declare[NoBody, NoBody](appsSection, Endpoint{
		Name: "DeleteLeaseData", Method: "DELETE", Path: "/v1/leases/{name}/data",
		Summary:    "Erase the bucket of a removed lease, with its directory and snapshots.",
		Permission: access.AdminManageBuckets, NoTimeout: true,
	})
	OpLeaseSnapshots = declare[NoBody, LeaseSnapshotList](appsSection, Endpoint{
		Name: "LeaseSnapshots", Method: "GET", Path: "/v1/leases/{name}/snapshots",
		Summary:    "List the snapshots of a lease's directory, oldest first.",
		Permission: access.AdminReadSettings,
	})
	OpTakeLeaseSnapshot = declare[NoBody, Lease](appsSection, Endpoint{
		Name: "TakeLeaseSnapshot", Method: "PUT", Path: "/v1/leases/{name}/snapshots/{snapshot}",
		Summary:    "Take a snapshot of a lease's directory. Without a holder, the request waits for the next start.",
		Permission: access.AdminManageSettings, NoTimeout: true,
	})
	OpDeleteLeaseSnapshot = declare[NoBody, Lease](appsSection, Endpoint{
		Name: "DeleteLeaseSnapshot", Method: "DELETE", Path: "/v1/leases/{name}/snapshots/{snapshot}",
		Summary:    "Delete a snapshot. Without a holder, the request waits for the next start.",
		Permission: access.AdminManageSettings, NoTimeout: true,
	})
	OpRevertToLeaseSnapshot = declare[NoBody, Lease](appsSection, Endpoint{
		Name: "RevertToLeaseSnapshot", Method: "POST", Path: "/v1/leases/{name}/snapshots/{snapshot}/revert",
		Summary: "Restart a program with its directory as in a snapshot, after a snapshot of the present. Without a " +
			"holder, the request waits for the next start.",
		Permission: access.AdminManageSettings, NoTimeout: true,
	})
)
