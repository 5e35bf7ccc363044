package calendar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/item"
	"grange/internal/lib/panics"
	"grange/internal/store"
	"grange/internal/store/db"
)

// The wake-up queue has one row for each account with reminders, in the order of their next firings. A row only says
// when to look: the plans in the account decide what is sent, so a row too many does no harm.
const (
	wakeBucket    = catalog.SystemBucket + "reminders"
	wakePartition = "due"

	wakeWriteTimeout = 5 * time.Second
	// wakeRepairAhead is how long before a firing Resend puts back a missing row. It exceeds the interval of Resend.
	wakeRepairAhead = 10 * time.Minute
	// maxAccountsAtOnce and maxPlansPerPass bound one call of Remind.
	maxAccountsAtOnce = 8
	maxPlansPerPass   = 50
	accountTimeout    = time.Minute
	reminderRetry     = 20 * time.Second
)

var wakeTable = db.Table[struct{}]{}

func wakeKey(due int64, ownerID string) string { return numbered(due) + "/" + ownerID }

// splitDueKey reads the key of a wake-up or of a plan's due time.
func splitDueKey(key string) (due int64, rest string, err error) {
	number, rest, _ := strings.Cut(key, "/")
	if due, err = strconv.ParseInt(number, 16, 64); err != nil {
		return 0, "", fmt.Errorf("read the due time of %q: %w", key, err)
	}
	return due, rest, nil
}

func (s *Service) wakeQueue(ctx context.Context) (db.Partition, error) {
	return db.SystemPartition(ctx, s.o.Store, wakeBucket, wakePartition)
}

// moveWake replaces an account's row after a step has changed root.Wake. A time of 0 stands for no row. If the node
// dies before this, repairWake makes up for it.
func (s *Service) moveWake(ctx context.Context, ownerID string, from, to int64) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wakeWriteTimeout)
	defer cancel()
	queue, err := s.wakeQueue(ctx)
	if err != nil {
		return err
	}
	var writes []store.ItemWrite
	if to != 0 {
		writes = append(writes, wakeTable.Write(wakeKey(to, ownerID), &struct{}{}, item.Condition{}))
	}
	if from != 0 {
		writes = append(writes, wakeTable.Write(wakeKey(from, ownerID), nil, item.Condition{}))
	}
	return queue.Commit(ctx, writes...)
}

// repairWake writes the row of an account whose next firing is near, if a crash or a restore has left it without one.
func (a *account) repairWake(ctx context.Context) error {
	if a.Wake == 0 || a.Wake > a.s.o.Now().Add(wakeRepairAhead).Unix() {
		return nil
	}
	queue, err := a.s.wakeQueue(ctx)
	if err != nil {
		return err
	}
	if _, err := wakeTable.Get(ctx, queue, wakeKey(a.Wake, a.owner.ID)); !errors.Is(err, db.ErrNotFound) {
		return err
	}
	return a.s.moveWake(ctx, a.owner.ID, 0, a.Wake)
}

// Remind delivers the reminders that are due, and returns when to call again; zero: none is planned. One node calls
// it, but a second does no harm. It reads only accounts with a due reminder, and nothing before the first is planned.
func (s *Service) Remind(ctx context.Context) (next time.Time, err error) {
	if !s.o.Store.HasServiceBucket(wakeBucket) {
		return time.Time{}, nil
	}
	queue, err := s.wakeQueue(ctx)
	if err != nil {
		return time.Time{}, err
	}
	now := s.o.Now()
	var accounts errgroup.Group
	accounts.SetLimit(maxAccountsAtOnce)
	started := map[string]bool{}
	err = wakeTable.ScanRows(ctx, queue, db.Query{}, func(row db.Row[struct{}]) error {
		due, ownerID, err := splitDueKey(row.Key)
		if err != nil {
			return err
		}
		if due > now.Unix() {
			return db.StopScan
		}
		if !started[ownerID] {
			started[ownerID] = true
			accounts.Go(func() error {
				return panics.Do("calendar reminders", func() error { return s.serveWake(ctx, queue, row, ownerID, now) })
			})
		}
		return nil
	})
	failed := accounts.Wait()
	if err != nil {
		return time.Time{}, fmt.Errorf("read the reminder queue: %w", err)
	}
	if failed != nil { // as an error it would make the caller back off, and delay all other accounts
		s.warn(ctx, "deliver reminders", failed)
		return now.Add(reminderRetry), nil
	}
	first, _, err := wakeTable.Page(ctx, queue, db.Query{Limit: 1})
	if len(first) == 0 {
		return time.Time{}, err
	}
	due, _, err := splitDueKey(first[0].Key)
	return time.Unix(due, 0), err
}

// serveWake delivers an account's reminders, and replaces its row with one for the next firing.
func (s *Service) serveWake(
	ctx context.Context, queue db.Partition, row db.Row[struct{}], ownerID string, now time.Time,
) error {
	ctx, cancel := context.WithTimeout(ctx, accountTimeout)
	defer cancel()
	wake, err := s.remindAccount(ctx, ownerID, now)
	if unlessMissing(err) != nil {
		return fmt.Errorf("deliver the reminders of %s: %w", ownerID, err)
	}
	if wakeKey(wake, ownerID) == row.Key {
		return nil
	}
	writes := []store.ItemWrite{wakeTable.Write(row.Key, nil, db.IfRevision(row.Revision))}
	if wake != 0 {
		writes = append(writes, wakeTable.Write(wakeKey(wake, ownerID), &struct{}{}, item.Condition{}))
	}
	if err := queue.Commit(ctx, writes...); err != nil && !db.IsConflict(err) { // else another node was faster
		return fmt.Errorf("queue the next reminder of %s: %w", ownerID, err)
	}
	return nil
}

// duePlan names an event whose plan is due.
type duePlan struct {
	collection, name string
	due              int64
}

// remindAccount sends first and advances the plans afterwards, so a crash in between repeats a reminder under the same
// idempotency key and loses none. It returns the account's next firing in Unix seconds, or 0.
func (s *Service) remindAccount(ctx context.Context, ownerID string, now time.Time) (wake int64, err error) {
	if _, err := s.o.Catalog.Read(ctx); err != nil { // for the recipients' rights
		return 0, err
	}
	owner, err := s.owner(ownerID)
	if err != nil || !s.o.Store.HasServiceBucket(bucketName(owner.account)) {
		return 0, err
	}
	today := now.Unix() / (24 * 60 * 60)
	done, sent, err := s.sendDue(ctx, owner, now, today)
	if err != nil {
		return 0, err
	}
	err = s.change(ctx, owner, nil, func(t *step) (err error) {
		for _, one := range done {
			if err := t.advancePlan(ctx, one, now); err != nil {
				return err
			}
		}
		t.Reminded = t.remindedOn(today) + sent
		t.RemindedDay = today
		t.Wake, err = t.firstDue(ctx)
		t.queuedWake = t.Wake // serveWake writes the row
		wake = t.Wake
		t.saveRoot()
		return err
	})
	return wake, err
}

func (r *root) remindedOn(day int64) int {
	if r.RemindedDay != day {
		return 0
	}
	return r.Reminded
}

// sendDue delivers up to maxPlansPerPass plans, and returns them with the number of reminders that went out.
func (s *Service) sendDue(
	ctx context.Context, owner Owner, now time.Time, today int64,
) (done []duePlan, sent int, err error) {
	request := s.o.Store.Begin(ctx, store.RequestOptions{})
	defer request.End()
	memory := &parseShare{service: s}
	defer memory.release()
	a, err := s.load(ctx, request, owner, nil, memory)
	if err != nil {
		return nil, 0, err
	}
	for _, h := range a.calendarsWithPlans() {
		err := each(ctx, a, h.key(dueTimes, ""), "", func(key string, _ *struct{}, _ []byte) error {
			due, name, err := splitDueKey(key)
			if err != nil || due > now.Unix() || len(done) == maxPlansPerPass {
				return cmp.Or(err, db.StopScan)
			}
			done = append(done, duePlan{h.ID, name, due})
			if a.remindedOn(today)+sent >= maxDailyReminders {
				return nil
			}
			n, err := a.sendPlan(ctx, h, name, now)
			sent += n
			return err
		})
		if err != nil {
			return nil, 0, err
		}
	}
	return done, sent, nil
}

// advancePlan moves a plan behind the firings up to now, unless the event was changed to another due time meanwhile.
func (t *step) advancePlan(ctx context.Context, one duePlan, now time.Time) error {
	h := t.byID(one.collection)
	if h == nil || t.isFull() {
		return nil
	}
	t.set(h.dueKey(one.due, one.name), nil)
	plan, err := t.readPlan(ctx, h, one.name)
	if plan == nil || plan.Due != one.due {
		return unlessFinal(err)
	}
	t.deletePlan(h, one.name, plan)
	t.notePlanning()
	plan.After = now.Unix()
	t.savePlan(h, one.name, plan)
	return nil
}

// firstDue is the earliest due time of all plans, or 0.
func (a *account) firstDue(ctx context.Context) (first int64, err error) {
	for _, h := range a.calendarsWithPlans() {
		err := each(ctx, a, h.key(dueTimes, ""), "", func(key string, _ *struct{}, _ []byte) error {
			due, _, err := splitDueKey(key)
			if first == 0 || due < first {
				first = due
			}
			return cmp.Or(err, db.StopScan)
		})
		if err != nil {
			return 0, err
		}
	}
	return first, nil
}
