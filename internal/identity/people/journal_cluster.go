package people

import "context"

// What administrators do to the cluster.
const (
	MachineInvited     Action = "machine invited"
	MachineAccepted    Action = "machine accepted"
	MachineBlocked     Action = "machine blocked"
	MachineRenamed     Action = "machine renamed"
	MachineForgotten   Action = "machine forgotten"
	MachineGivenKeys   Action = "machine given keys"
	MachineRestarted   Action = "machine restarted"
	SettingsChanged    Action = "cluster settings changed"
	LayoutStaged       Action = "layout staged"
	LayoutApplied      Action = "layout applied"
	LayoutReverted     Action = "layout reverted"
	BucketCreated      Action = "bucket created"
	BucketDeleted      Action = "bucket deleted"
	BucketLimited      Action = "bucket limited"
	BucketCopiesChosen Action = "bucket copies chosen"
	BucketConfigured   Action = "bucket configured"
	RouteSet           Action = "route set"
	RouteRemoved       Action = "route removed"
	AlertTargetAdded   Action = "alert target added"
	AlertTargetRemoved Action = "alert target removed"
	WorkerPaused       Action = "worker paused"
	WorkerResumed      Action = "worker resumed"
	WorkerStarted      Action = "worker started"
)

// Note adds an entry to the journal for something that was done outside this package.
func (s *People) Note(ctx context.Context, by Actor, entry Entry) error {
	return s.change(ctx, by, func(e *edit) error {
		e.note(entry)
		return nil
	})
}
