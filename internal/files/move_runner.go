package files

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/index/object"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/barrier"
	"grange/internal/lib/panics"
	"grange/internal/lib/quorum"
	"grange/internal/store"
	"grange/internal/store/db"
)

// A request runs its own job for as long as its client waits, and then releases it to RunMoves of its node. The job of
// a node that has died is taken over by the coordinator. Every step can be repeated, and deletes a file only if that
// very version has arrived, so two runners at once waste work and lose nothing.

const (
	// jobBeatInterval is how often a runner stores its progress, and checks its claim and the person's rights.
	jobBeatInterval = 2 * time.Second
	// jobPollInterval is how long a job may go without a beat before the coordinator takes it over.
	jobPollInterval = 20 * time.Second
	// jobReleaseTimeout bounds the release of a job. If it fails, the coordinator takes the job over.
	jobReleaseTimeout = 5 * time.Second
	// maxBackgroundMoves is how many jobs a node runs at a time without their clients.
	maxBackgroundMoves = 4
	// Jobs that have not succeeded are forgotten after jobRetention, and ended ones beyond maxEndedJobs.
	jobRetention = 30 * 24 * time.Hour
	maxEndedJobs = 1000
)

// moveRun is a job as its runner has it.
type moveRun struct {
	files *Files
	rows  db.Partition
	key   string
	job   moveJob // as it was claimed
	// isResumed says that an earlier runner may have finished some of the items.
	isResumed bool
	// isAwaited says that a client learns of the failures.
	isAwaited bool
	moved     atomic.Int64
}

// countFile counts a file as moved, unless its transfer has failed.
func (r *moveRun) countFile(err *error) {
	if *err == nil {
		r.moved.Add(1)
	}
}

// isTemporaryFailure reports whether a later attempt may succeed without anybody's help.
func isTemporaryFailure(err error) bool {
	temporary := []error{
		store.ErrUnavailable, quorum.ErrNoMajority, admission.ErrBusy, context.Canceled, context.DeadlineExceeded,
	}
	return slices.ContainsFunc(temporary, func(kind error) bool { return errors.Is(err, kind) })
}

// moveByJob stores transfers as a job, and runs it until it is done or wait ends; 0: until ctx ends. It returns the
// items that have failed, and whether Files.Moves lists the job: it goes on, or has failed half-way.
func (t *Tree) moveByJob(
	ctx context.Context, key string, transfers []*Transfer, wait time.Duration,
) (failures []Failure, isListed bool, _ error) {
	ctx = barrier.Unshared(ctx)
	run, err := t.createJob(ctx, key, transfers)
	if err != nil {
		return nil, false, fmt.Errorf("store the job of a move: %w", err)
	}
	run.isAwaited = true
	waiting := ctx
	if wait > 0 {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, wait)
		defer cancel()
	}
	failures, err = run.runWith(waiting, t, transfers[0].Into)
	if err != nil {
		run.release(ctx)
		t.files.wakeMoves()
	}
	if err != nil && waiting.Err() != nil && ctx.Err() == nil {
		return nil, true, nil
	}
	return failures, len(failures) > 0 && run.moved.Load() > 0, err
}

// update changes the stored job if it is still this runner's, and is errJobLost otherwise.
func (r *moveRun) update(ctx context.Context, change func(*db.Txn, *moveJob)) error {
	return db.Transact(ctx, r.rows, func(tx *db.Txn) error {
		j, err := moveJobs.Get(ctx, tx, r.key)
		if errors.Is(err, db.ErrNotFound) || err == nil && j.Runner != r.job.Runner {
			return errJobLost
		}
		if err != nil {
			return err
		}
		j.Beats++
		j.Moved = r.job.Moved + r.moved.Load()
		change(tx, j)
		if j.Ended && j.Failed == 0 {
			j = nil
		}
		moveJobs.Put(tx, r.key, j)
		return nil
	})
}

func (r *moveRun) release(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jobReleaseTimeout)
	defer cancel()
	if err := r.update(ctx, func(_ *db.Txn, j *moveJob) { j.Runner = "" }); !errors.Is(err, errJobLost) {
		r.files.logFailure(ctx, "release a move", err)
	}
}

// giveUp ends the job for a cause that holds for all its items.
func (r *moveRun) giveUp(ctx context.Context, cause error) ([]Failure, error) {
	failure := Failure{r.job.Path, cause}
	return []Failure{failure}, r.update(ctx, func(_ *db.Txn, j *moveJob) {
		j.addFailures(failure)
		r.end(j)
	})
}

// end marks a job as ended. One that has failed half-way stays on its person's list, so that she can finish it.
func (r *moveRun) end(j *moveJob) {
	j.Runner = ""
	j.Ended = true
	j.Seen = r.isAwaited && j.Moved == 0
}

// runWith moves the items that are left. After an error the job is unfinished.
func (r *moveRun) runWith(ctx context.Context, from, into *Tree) (failures []Failure, err error) {
	for _, tree := range []*Tree{from, into} { // read once, before the transfers share them
		if _, err := tree.Locks(ctx); err != nil {
			return nil, fmt.Errorf("read the locks: %w", err)
		}
	}
	working, stop := context.WithCancelCause(ctx)
	var beating sync.WaitGroup
	beating.Go(func() { stop(panics.Do("file move", func() error { return r.beat(working, from, into) })) })
	for page := r.job.NextPage; err == nil && page < r.job.Pages; page++ {
		var failed []Failure
		failed, err = r.runPage(working, from, into, page)
		failures = append(failures, failed...)
	}
	cause := context.Cause(working)
	stop(nil)
	beating.Wait()
	if err != nil && cause != nil && !isTemporaryFailure(cause) {
		return r.giveUp(ctx, cause)
	}
	if err != nil {
		return nil, cmp.Or(cause, err)
	}
	return failures, nil
}

// beat returns when ctx ends, the job is lost, or the person may not go on.
func (r *moveRun) beat(ctx context.Context, from, into *Tree) error {
	ticker := time.NewTicker(jobBeatInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if err := cmp.Or(from.Recheck(ctx), into.Recheck(ctx), r.update(ctx, func(*db.Txn, *moveJob) {})); err != nil {
			return err
		}
	}
}

func (r *moveRun) runPage(ctx context.Context, from, into *Tree, number int) ([]Failure, error) {
	page, err := movePages.Get(ctx, r.rows, pageKey(r.key, number))
	if errors.Is(err, db.ErrNotFound) {
		page, err = &movePage{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the items of a move: %w", err)
	}
	paths := make([]string, len(page.Moves))
	for i := range page.Moves {
		paths[i] = page.Moves[i].From
	}
	failures := forEachPath(ctx, paths, func(ctx context.Context, i int) error {
		return r.moveItem(ctx, from, into, &page.Moves[i])
	})
	for _, f := range failures {
		if isTemporaryFailure(f.Err) || ctx.Err() != nil {
			return nil, f.Err
		}
	}
	return failures, r.update(ctx, func(tx *db.Txn, j *moveJob) {
		movePages.Put(tx, pageKey(r.key, number), page.only(failures))
		j.addFailures(failures...)
		j.NextPage = number + 1
		if j.NextPage == j.Pages {
			r.end(j)
		}
	})
}

func (r *moveRun) moveItem(ctx context.Context, from, into *Tree, m *plannedMove) error {
	x := &Transfer{
		From: m.From, Into: into, To: m.To, Move: true, ETag: m.ETag, before: r.job.Before, run: r,
		Condition: object.Condition{IfMatch: m.IfMatch, IfNoneMatch: m.IfNoneMatch},
	}
	if m.Replace != "" {
		x.Replace = &Info{Path: m.Replace}
	}
	if err := cmp.Or(from.mayTransfer(ctx, x), into.endOrphanedShares(ctx, m.To)); err != nil {
		return err
	}
	node, err := nodeAt(ctx, from.store.Store, from.Bucket, from.Key(m.From))
	switch {
	case err != nil:
		return err
	case m.Node != 0 && node != m.Node: // it has left, and what has its name now is not to be moved
		err = ErrNotFound
	default:
		err = from.transferAll(ctx, x)
	}
	if r.isResumed && errors.Is(err, ErrNotFound) {
		if arrived, statErr := into.Stat(ctx, m.To); arrived != nil || statErr != nil {
			return statErr
		}
	}
	return err
}

// resume runs a job without its client.
func (r *moveRun) resume(ctx context.Context) error {
	from, err := r.open(ctx, r.job.Source)
	if err == nil {
		defer from.Close()
		var into *Tree
		if into, err = r.open(ctx, r.job.Target); err == nil {
			defer into.Close()
			_, err = r.runWith(ctx, from, into)
		}
	}
	if errors.Is(err, ErrNotFound) {
		_, err = r.giveUp(ctx, err)
	}
	if err != nil {
		r.release(ctx)
	}
	return err
}

// open opens a folder of the job with the rights that its person has now.
func (r *moveRun) open(ctx context.Context, folder jobFolder) (*Tree, error) {
	p, err := r.files.o.People.Person(ctx, r.job.Person)
	if errors.Is(err, people.ErrNotFound) {
		return nil, ErrNotFound
	}
	if err != nil {
		return nil, err
	}
	how := r.job.Request
	t, err := r.files.Open(ctx, p, folder.ID, Request{
		ID: r.key, Address: how.Address, Facts: how, Tokens: how.Tokens, Drive: how.Drive,
	})
	if err == nil && t.Bucket.ID != folder.Bucket {
		t.Close()
		return nil, ErrNotFound
	}
	return t, err
}

func (f *Files) wakeMoves() {
	select {
	case f.movesReleased <- struct{}{}:
	default:
	}
}

// RunMoves finishes the moves whose clients have gone, until ctx ends. One node of a cluster should be the coordinator.
func (f *Files) RunMoves(ctx context.Context, isCoordinator func() bool) error {
	s := &moveScheduler{files: f}
	s.runs.SetLimit(maxBackgroundMoves)
	ticker := time.NewTicker(jobPollInterval)
	defer ticker.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return s.runs.Wait()
		case <-f.movesReleased:
			err = s.startJobs(ctx, false)
		case <-ticker.C:
			if isCoordinator() && f.o.Store.RememberedBucket(moveJobsBucket) != nil {
				err = s.startJobs(ctx, true)
			}
		}
		if !isTemporaryFailure(err) {
			f.logFailure(ctx, "look for unfinished moves", err)
		}
	}
}

// moveScheduler starts the jobs that nobody runs.
type moveScheduler struct {
	files *Files
	runs  errgroup.Group
	// polled has the revision of each job at the last poll. A job that still has it at the next one has no runner.
	polled map[string]uint64
}

// startJobs starts the released jobs. A poll also takes over the silent ones, and deletes those that are obsolete.
func (s *moveScheduler) startJobs(ctx context.Context, isPoll bool) error {
	rows, exists, err := s.files.storedJobs(ctx)
	if !exists || store.CheckNoRestore(s.files.o.Catalog.View()) != nil {
		return err
	}
	all, _, err := moveJobs.Page(ctx, rows, db.Query{})
	if err != nil {
		return fmt.Errorf("list the jobs of moves: %w", err)
	}
	slices.SortFunc(all, func(a, b db.Row[moveJob]) int { return cmp.Compare(b.Revision, a.Revision) })
	revisions, obsolete, ended := map[string]uint64{}, map[string]string{}, 0
	for _, row := range all {
		j := row.Value
		revisions[row.Key] = row.Revision
		if j.Ended {
			ended++
		}
		isOld := s.files.o.Now().Sub(j.Created) > jobRetention && s.files.o.Store.TimeConfirmed()
		switch {
		// After a restore or a forced recovery, the job and its folders may be of different moments.
		case isOld, j.Ended && ended > maxEndedJobs, j.History != historyOf(rows):
			obsolete[row.Key] = j.Created.String()
		case j.Ended:
		case j.Runner == "", isPoll && s.polled[row.Key] == row.Revision:
			s.start(ctx, rows, row)
		}
	}
	if !isPoll {
		return nil
	}
	s.polled = revisions
	if len(obsolete) == 0 {
		return nil
	}
	return s.files.deleteJobs(ctx, rows, func(key string, j *moveJob) bool { return obsolete[key] == j.Created.String() })
}

// start claims and runs a job, unless this node runs enough of them, or the job has changed since it was read.
func (s *moveScheduler) start(ctx context.Context, rows db.Partition, row db.Row[moveJob]) {
	s.runs.TryGo(func() error {
		err := panics.Do("file move", func() error {
			run := &moveRun{files: s.files, rows: rows, key: row.Key, job: *row.Value, isResumed: true}
			run.job.Runner = rand.Text()
			err := rows.Commit(ctx, moveJobs.Write(row.Key, &run.job, db.IfRevision(row.Revision)))
			if db.IsConflict(err) {
				return nil
			}
			if err != nil {
				return err
			}
			return run.resume(ctx)
		})
		if !isTemporaryFailure(err) {
			s.files.logFailure(ctx, "finish a move", err)
		}
		return nil
	})
}
