package engine

import (
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Versioning is how a bucket treats a write to a key that has a version already.
type Versioning uint8

const (
	// Unversioned replaces the only version.
	Unversioned Versioning = iota
	// Enabled keeps every version.
	Enabled
	// Suspended writes and replaces the null version and keeps the others.
	Suspended
)

// LockMode is how strict a retention is (S3: "Locking objects with Object Lock", retention modes).
type LockMode uint8

const (
	// NoRetention does not keep a version.
	NoRetention LockMode = iota
	// Governance keeps a version until its time, unless a client with the permission for it bypasses it.
	Governance
	// Compliance keeps a version until its time. Nobody can take it back or shorten it.
	Compliance
)

// LockRule is a bucket's Object Lock: whether its versions can be locked, and the retention that new versions get of
// themselves.
type LockRule struct {
	Enabled bool
	// Mode, with either Days or Years (by the calendar, from Version.Modified), is the default retention; NoRetention,
	// without both: none.
	Mode  LockMode
	Days  int
	Years int
}

// BucketRules are what the group itself knows of a bucket and decides by.
type BucketRules struct {
	Versioning Versioning
	Lock       LockRule
}

// BucketStats are exact: they change in the same step as what they count.
type BucketStats struct {
	Objects     int64 // keys whose latest version is not a delete marker
	Versions    int64 // all versions, delete markers included
	Bytes       int64 // content of all versions
	Uploads     int64 // multipart uploads in progress
	UploadBytes int64 // content of their parts
	Items       int64
	ItemBytes   int64
	Sealed      bool // the bucket was deleted
	// HistoryBytes is the part of Bytes that earlier versions and the trash of a tree take. It is 0 in other buckets.
	HistoryBytes int64
}

// TreeStage is how the keys of a bucket are stored.
type TreeStage uint8

const (
	// Flat stores each version under its key.
	Flat TreeStage = iota
	// Converting has the keys below TreeState.Cursor in a tree, and the others flat.
	Converting
	// Tree stores each version under its folder and its name.
	Tree
)

// TreeState is what the row of a bucket says of its tree.
type TreeState struct {
	Stage      TreeStage
	Cursor     string
	LastNumber uint64 // the last folder number or change number that was given
	// The journal has the entries above JournalDropped, up to JournalLast. They are all changes after JournalStart, in
	// milliseconds since 1970; 0: not known yet.
	JournalDropped, JournalLast uint64
	JournalStart                int64
}

// Holds reports whether the versions of a key are in the tree.
func (t TreeState) Holds(key string) bool {
	return t.Stage == Tree || t.Stage == Converting && key < t.Cursor
}

func (t TreeState) toPB() *indexpb.TreeState {
	if t.Stage == Flat {
		return nil
	}
	return &indexpb.TreeState{
		Stage: uint32(t.Stage), Cursor: []byte(t.Cursor), LastNumber: t.LastNumber,
		JournalDropped: t.JournalDropped, JournalLast: t.JournalLast, JournalStart: t.JournalStart,
	}
}

func treeStateFromPB(m *indexpb.TreeState) TreeState {
	return TreeState{
		Stage: TreeStage(m.GetStage()), Cursor: string(m.GetCursor()), LastNumber: m.GetLastNumber(),
		JournalDropped: m.GetJournalDropped(), JournalLast: m.GetJournalLast(), JournalStart: m.GetJournalStart(),
	}
}

// BucketState is the row of a bucket.
type BucketState struct {
	Seq uint64 // the last that was given
	BucketRules
	Notifies  bool  // there is a Notification
	FileLocks int64 // how many are stored
	Tree      TreeState
	BucketStats
}

// BucketFromPB reads the stored form of a bucket's state; that of an unknown one is zero.
func BucketFromPB(m *indexpb.Bucket) BucketState {
	return BucketState{
		Seq: m.GetNextSeq(), BucketRules: BucketRules{Versioning(m.GetVersioning()), LockRuleFromPB(m.GetLock())},
		Notifies: m.GetNotifies(), FileLocks: m.GetFileLocks(), Tree: treeStateFromPB(m.GetTree()),
		BucketStats: BucketStats{
			Objects: m.GetObjects(), Versions: m.GetVersions(), Bytes: m.GetBytes(),
			Uploads: m.GetUploads(), UploadBytes: m.GetUploadBytes(),
			Items: m.GetItems(), ItemBytes: m.GetItemBytes(), Sealed: m.GetSealed(), HistoryBytes: m.GetHistoryBytes(),
		},
	}
}

// ToPB is the stored form of the state.
func (s *BucketState) ToPB() *indexpb.Bucket {
	return &indexpb.Bucket{
		NextSeq: s.Seq, Objects: s.Objects, Versions: s.Versions, Bytes: s.Bytes, Uploads: s.Uploads,
		UploadBytes: s.UploadBytes, Items: s.Items, ItemBytes: s.ItemBytes, FileLocks: s.FileLocks,
		Sealed: s.Sealed, Versioning: uint32(s.Versioning), Lock: LockRuleToPB(s.Lock), Notifies: s.Notifies,
		Tree: s.Tree.toPB(), HistoryBytes: s.HistoryBytes,
	}
}

// LimitsToPB is the form of limits in a command; nil: there are none.
func LimitsToPB(l Limits) *indexpb.Limits {
	if l == (Limits{}) {
		return nil
	}
	return &indexpb.Limits{Bytes: l.Bytes, Objects: l.Objects, FreeHistory: l.FreeHistory}
}

// LimitsFromPB reads what LimitsToPB wrote.
func LimitsFromPB(p *indexpb.Limits) Limits {
	return Limits{Bytes: p.GetBytes(), Objects: p.GetObjects(), FreeHistory: p.GetFreeHistory()}
}

// LockRuleToPB is the stored form of a rule; nil when the bucket has no Object Lock.
func LockRuleToPB(r LockRule) *indexpb.LockRule {
	if !r.Enabled {
		return nil
	}
	return &indexpb.LockRule{Mode: uint32(r.Mode), Days: uint32(r.Days), Years: uint32(r.Years)}
}

// LockRuleFromPB reads what LockRuleToPB wrote.
func LockRuleFromPB(p *indexpb.LockRule) LockRule {
	return LockRule{Enabled: p != nil, Mode: LockMode(p.GetMode()), Days: int(p.GetDays()), Years: int(p.GetYears())}
}

func (r Rows) readBucket(b id.Bucket) (BucketState, error) {
	var m indexpb.Bucket
	_, err := r.Read(r.InBucket(tableBucket, b), &m)
	return BucketFromPB(&m), err
}
