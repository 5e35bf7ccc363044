package files

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/barrier"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/store"
	"grange/internal/store/db"
)

// This file stores the moves that go file by file, so that they end without their client. move_runner.go runs them.

const (
	// moveJobsBucket has the one partition moveJobsPartition. It needs format 6.
	moveJobsBucket    = catalog.SystemBucket + "moves"
	moveJobsPartition = "jobs"

	// movesPerPage keeps a page of the longest paths below the size of an item.
	movesPerPage = 100
	// maxRunningMoves is how many jobs of one person may be unfinished.
	maxRunningMoves = 20
	// maxJobFailures is how many failed items a job names.
	maxJobFailures = 50
)

// ErrTooManyMoves reports that a person has maxRunningMoves unfinished jobs.
var ErrTooManyMoves = phrase.NewError(phrase.Invalid, "files.too-many-moves", "files: too many moves are running")

// errJobLost reports that a job was stopped, or that somebody else runs it now.
var errJobLost = fmt.Errorf("%w: the move was stopped or taken over", store.ErrUnavailable)

// moveJob is a move of one or more items from one top-level folder into one folder. It is deleted when it has
// succeeded. One that has failed or was stopped stays, so that a client that repeats it goes on where it was.
type moveJob struct {
	Person  string     `json:"person"`
	Source  jobFolder  `json:"source"`
	Target  jobFolder  `json:"target"`
	Request jobRequest `json:"request"`
	// Path is the first item, Folder is where the items go, and Items and Pages count them.
	Path   string `json:"path"`
	Folder string `json:"folder,omitempty"`
	Items  int    `json:"items"`
	Pages  int    `json:"pages"`
	// Node and Before are plannedMove.Node and Transfer.before of the first item.
	Node   object.NodeID `json:"node,omitempty"`
	Before uint64        `json:"before,omitempty"`
	// History is the historyOf under which the job was planned.
	History string    `json:"history,omitempty"`
	Created time.Time `json:"created"`

	// Runner is a random token of whoever runs the job; "": nobody does. Beats rises while that runner lives.
	Runner   string `json:"runner,omitempty"`
	Beats    int64  `json:"beats,omitempty"`
	NextPage int    `json:"next_page,omitempty"`
	// Moved and Total count files. Total is 0 if a folder of a bucket without ids is among the items.
	Moved    int64        `json:"moved,omitempty"`
	Total    int64        `json:"total,omitempty"`
	Failed   int          `json:"failed,omitempty"`
	Failures []jobFailure `json:"failures,omitempty"`
	Ended    bool         `json:"ended,omitempty"`
	// Seen says that the person knows how the job has ended.
	Seen bool `json:"seen,omitempty"`
}

// jobFolder is a top-level folder. The number tells it from a later bucket of the same name.
type jobFolder struct {
	ID     string    `json:"id"`
	Bucket id.Bucket `json:"bucket"`
}

// jobRequest is what policies and locks must know of the request that began a job.
type jobRequest struct {
	Address string              `json:"address,omitempty"`
	Facts   map[string][]string `json:"facts,omitempty"`
	Tokens  []string            `json:"tokens,omitempty"`
	Drive   bool                `json:"drive,omitempty"`
}

// Values implements policy.Context.
func (r jobRequest) Values(key string) []string { return r.Facts[key] }

// requestFacts are the condition keys that the console, WebDAV and SFTP answer.
var requestFacts = []string{
	"aws:sourceip", "aws:securetransport", "aws:referer", "aws:useragent", "aws:requestedregion", "s3:tlsversion",
}

func (t *Tree) jobRequest(into *Tree) jobRequest {
	r := jobRequest{Address: t.address, Tokens: slices.Concat(t.tokens, into.tokens), Drive: t.drive}
	if t.facts != nil {
		r.Facts = map[string][]string{}
		for _, key := range requestFacts {
			if values := t.facts.Values(key); len(values) > 0 {
				r.Facts[key] = values
			}
		}
	}
	return r
}

// plannedMove is a Transfer as a job stores it.
type plannedMove struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Node is the id of what was at From; 0: the bucket has no ids.
	Node        object.NodeID `json:"node,omitempty"`
	Replace     string        `json:"replace,omitempty"`
	ETag        string        `json:"etag,omitempty"`
	IfMatch     []string      `json:"if_match,omitempty"`
	IfNoneMatch []string      `json:"if_none_match,omitempty"`
}

type movePage struct {
	Moves []plannedMove `json:"moves"`
}

// only returns the page with the moves that have failed, or nil.
func (p *movePage) only(failures []Failure) *movePage {
	if len(failures) == 0 {
		return nil
	}
	return &movePage{slices.DeleteFunc(slices.Clone(p.Moves), func(m plannedMove) bool {
		return !slices.ContainsFunc(failures, func(f Failure) bool { return f.Path == m.From })
	})}
}

var (
	moveJobs = db.Table[moveJob]{Prefix: "job/"}
	// movePages has the items that a job has not moved, under pageKey.
	movePages = db.Table[movePage]{Prefix: "page/"}
)

func pageKey(job string, page int) string { return fmt.Sprintf("%s/%06d", job, page) }

// jobKey is the same for each request that asks for this move.
func (t *Tree) jobKey(x *Transfer) string {
	return hashOf(t.Bucket.ID, t.Key(x.From), x.Into.Bucket.ID, x.Into.Key(x.To))
}

// jobFailure is an item that could not be moved. Cause is a name of failureCauses, or "".
type jobFailure struct {
	Path  string `json:"path"`
	Cause string `json:"cause,omitempty"`
}

type failureCause struct {
	name string
	err  error
}

var failureCauses = []failureCause{
	{"quota", store.ErrQuota},
	{"no-space", store.ErrNoSpace},
	{"denied", ErrDenied},
	{"gone", ErrNotFound},
	{"exists", ErrExists},
	{"bad-name", ErrPath},
	{"file-locked", store.ErrFileLocked},
	{"object-locked", store.ErrLocked},
	{"key-needed", store.ErrKeyNeeded},
}

var errMoveFailed = phrase.NewError(phrase.Invalid, "files.move-failed", "files: the item could not be moved")

func (j *moveJob) addFailures(failures ...Failure) {
	j.Failed += len(failures)
	for _, f := range failures[:min(len(failures), maxJobFailures-len(j.Failures))] {
		stored := jobFailure{Path: f.Path}
		if i := slices.IndexFunc(failureCauses, func(c failureCause) bool { return errors.Is(f.Err, c.err) }); i >= 0 {
			stored.Cause = failureCauses[i].name
		}
		j.Failures = append(j.Failures, stored)
	}
}

func (f jobFailure) failure() Failure {
	if i := slices.IndexFunc(failureCauses, func(c failureCause) bool { return c.name == f.Cause }); i >= 0 {
		return Failure{f.Path, failureCauses[i].err}
	}
	return Failure{f.Path, errMoveFailed}
}

// storedJobs returns the partition of all jobs, and false if there has never been one.
func (f *Files) storedJobs(ctx context.Context) (db.Partition, bool, error) {
	b, err := f.o.Store.Bucket(ctx, moveJobsBucket)
	if errors.Is(err, store.ErrNoBucket) {
		return db.Partition{}, false, nil
	}
	return db.Partition{Store: f.o.Store, Bucket: b, Key: moveJobsPartition}, err == nil, err
}

// historyOf changes with the history generation.
func historyOf(jobs db.Partition) string { return hashOf(store.HistoryMark(jobs.Bucket)) }

// earlierJob returns the unfinished job of the same move, or nil.
func (t *Tree) earlierJob(ctx context.Context, x *Transfer) (*moveJob, error) {
	ctx = barrier.Unshared(ctx)
	rows, exists, err := t.files.storedJobs(ctx)
	if !exists {
		return nil, err
	}
	job, err := moveJobs.Get(ctx, rows, t.jobKey(x))
	if errors.Is(err, db.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the job of a move: %w", err)
	}
	node, err := nodeAt(ctx, t.files.o.Store, t.Bucket, t.Key(x.From))
	if err != nil || job.Node != 0 && job.Node != node {
		return nil, err
	}
	return job, nil
}

// planMoves describes transfers for a job, and counts their files.
func (t *Tree) planMoves(ctx context.Context, transfers []*Transfer) (moves []plannedMove, total int64, _ error) {
	moves = make([]plannedMove, len(transfers))
	counts := make([]int64, len(transfers))
	err := together(ctx, len(transfers), func(ctx context.Context, i int) (err error) {
		x := transfers[i]
		moves[i] = plannedMove{
			From: x.From, To: x.To, ETag: x.ETag, IfMatch: x.Condition.IfMatch, IfNoneMatch: x.Condition.IfNoneMatch,
		}
		if x.Replace != nil {
			moves[i].Replace = x.Replace.Path
		}
		if !IsFolder(x.From) {
			counts[i] = 1
			moves[i].Node, err = nodeAt(ctx, t.store.Store, t.Bucket, t.Key(x.From))
			return err
		}
		folder, err := t.store.Folder(ctx, t.Bucket, t.Key(x.From))
		if errors.Is(err, store.ErrNoObject) || errors.Is(err, store.ErrBucketState) {
			return nil
		}
		moves[i].Node = folder.ID
		counts[i] = folder.Objects
		return err
	})
	if err != nil || slices.Contains(counts, 0) {
		return moves, 0, err
	}
	for _, count := range counts {
		total += count
	}
	return moves, total, nil
}

// createJob stores a job for transfers into one tree, and claims it. It replaces an earlier job with that key.
func (t *Tree) createJob(ctx context.Context, key string, transfers []*Transfer) (*moveRun, error) {
	first := transfers[0]
	moves, total, err := t.planMoves(ctx, transfers)
	if err != nil {
		return nil, err
	}
	rows, err := db.SystemPartition(ctx, t.files.o.Store, moveJobsBucket, moveJobsPartition)
	if err != nil {
		return nil, err
	}
	running := 0
	err = moveJobs.Scan(ctx, rows, "", func(other string, j *moveJob) error {
		if j.Person == t.person.ID && !j.Ended && other != key {
			running++
		}
		return nil
	})
	if err != nil || running >= maxRunningMoves {
		return nil, cmp.Or(err, ErrTooManyMoves)
	}
	pages := slices.Collect(slices.Chunk(moves, movesPerPage))
	folder, _ := Split(first.To)
	run := &moveRun{files: t.files, rows: rows, key: key, job: moveJob{
		Person: t.person.ID, Request: t.jobRequest(first.Into),
		Source: jobFolder{t.ID(), t.Bucket.ID}, Target: jobFolder{first.Into.ID(), first.Into.Bucket.ID},
		Path: first.From, Folder: folder, Items: len(moves), Pages: len(pages),
		Node: moves[0].Node, Before: first.before, History: historyOf(rows), Created: t.files.o.Now(),
		Runner: rand.Text(), Total: total,
	}}
	// The job goes first. After a crash, the items of the pages that are missing have simply not been moved.
	err = db.Transact(ctx, rows, func(tx *db.Txn) error {
		moveJobs.Put(tx, key, &run.job)
		movePages.Put(tx, pageKey(key, 0), &movePage{pages[0]})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return run, together(ctx, len(pages)-1, func(ctx context.Context, i int) error {
		return movePages.Set(ctx, rows, pageKey(key, i+1), &movePage{pages[i+1]})
	})
}

// MoveStatus is how far a move is that goes on without its client, or why it has failed.
type MoveStatus struct {
	ID string
	// Path is the first of Items. Folder is where they go, in the top-level folder with the ID Target.
	Path, Target, Folder string
	Items                int
	// Moved and Total count files. Total is 0 if it is not known.
	Moved, Total int64
	Ended        bool
	Failed       int
	Failures     []Failure

	created time.Time
}

// Moves lists a person's moves that are running, and those that have failed unseen, the oldest first.
func (f *Files) Moves(ctx context.Context, p *people.Person) (all []MoveStatus, _ error) {
	rows, exists, err := f.storedJobs(ctx)
	if !exists {
		return nil, err
	}
	err = moveJobs.Scan(ctx, rows, "", func(key string, j *moveJob) error {
		if j.Person != p.ID || j.Seen {
			return nil
		}
		status := MoveStatus{
			ID: key, Path: j.Path, Target: j.Target.ID, Folder: j.Folder, Items: j.Items, Moved: j.Moved, Total: j.Total,
			Ended: j.Ended, Failed: j.Failed, created: j.Created,
		}
		for _, failure := range j.Failures {
			status.Failures = append(status.Failures, failure.failure())
		}
		all = append(all, status)
		return nil
	})
	slices.SortStableFunc(all, func(a, b MoveStatus) int { return a.created.Compare(b.created) })
	return all, err
}

// EndMove stops one of a person's moves within a few seconds, and takes it off her list. What has arrived stays.
func (f *Files) EndMove(ctx context.Context, p *people.Person, moveID string) error {
	rows, exists, err := f.storedJobs(ctx)
	if !exists {
		return err
	}
	_, err = moveJobs.Upsert(ctx, rows, moveID, func(j *moveJob, _ bool) error {
		if j.Person != p.ID {
			return db.SkipWrite
		}
		j.Runner = ""
		j.Ended = true
		j.Seen = true
		return nil
	})
	return err
}

// RetryMove lets one of a person's moves that has failed go on with what is left.
func (f *Files) RetryMove(ctx context.Context, p *people.Person, moveID string) error {
	rows, exists, err := f.storedJobs(ctx)
	if !exists {
		return err
	}
	defer f.wakeMoves()
	_, err = moveJobs.Upsert(ctx, rows, moveID, func(j *moveJob, _ bool) error {
		if j.Person != p.ID || !j.Ended || j.Seen {
			return db.SkipWrite
		}
		j.Ended = false
		j.NextPage = 0
		j.Failed = 0
		j.Failures = nil
		return nil
	})
	return err
}

// deleteJobs deletes the jobs that match, with their pages.
func (f *Files) deleteJobs(ctx context.Context, rows db.Partition, match func(key string, j *moveJob) bool) error {
	return moveJobs.ScanRows(ctx, rows, db.Query{}, func(row db.Row[moveJob]) error {
		if !match(row.Key, row.Value) {
			return nil
		}
		// The pages go first, so that none is left without a job. A job that has changed meanwhile keeps what is left.
		for page := range row.Value.Pages {
			if err := movePages.Set(ctx, rows, pageKey(row.Key, page), nil); err != nil {
				return err
			}
		}
		err := rows.Commit(ctx, moveJobs.Write(row.Key, nil, db.IfRevision(row.Revision)))
		if db.IsConflict(err) {
			return nil
		}
		return err
	})
}

func (f *Files) eraseMoves(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	rows, exists, err := f.storedJobs(ctx)
	if !exists {
		return err
	}
	buckets, err := clientBuckets(o)
	if err != nil {
		return err
	}
	return f.deleteJobs(ctx, rows, func(_ string, j *moveJob) bool {
		return j.Person == o.ID || slices.ContainsFunc(buckets, func(b *catalog.Bucket) bool {
			return b.ID == j.Source.Bucket || b.ID == j.Target.Bucket
		})
	})
}
