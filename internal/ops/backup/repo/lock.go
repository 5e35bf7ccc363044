package repo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/lib/panics"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/target"
)

// Holder is who works with a repository.
type Holder struct {
	// ID is that of the machine, which does one thing at a time: whatever lock it still has there is left from something
	// that ended badly.
	ID      []byte
	Purpose string // for people: "a backup by node 1a2b3c4d"
}

const (
	// lockTouch is how often a lock is renewed.
	lockTouch = 5 * time.Minute
	// lockDead is how long after its last renewal a lock is void, by the clock of the target. It is long, since whoever
	// slept for shorter may go on.
	lockDead = 12 * time.Hour
	// lockPause is the pause before it is tried again.
	lockPause = 10 * time.Second
)

// errLockLost ends the work of a holder whose lock was removed.
var errLockLost = errors.New("backup: the lock at the target was removed, as if this machine had stood still for " +
	"half a day: run the command again")

// Lock is the right to work with the repository. Many may read and add; only one may delete, and then nobody else does
// anything.
//
// A lock is a file. It is written first, and then the others are looked at: of two that exclude each other at least one
// sees the other.
type Lock struct {
	repo   *Repo
	name   string
	file   []byte
	cancel context.CancelCauseFunc
	ended  chan struct{}
}

// Lock waits up to patience until the repository may be used, else it is ErrBusy. The context that it returns ends when
// the lock is lost.
func (r *Repo) Lock(
	ctx context.Context, h Holder, exclusive bool, patience time.Duration,
) (context.Context, *Lock, error) {
	end := time.Now().Add(patience)
	for {
		l, err := r.tryLock(ctx, h, exclusive)
		if err == nil {
			held, cancel := context.WithCancelCause(ctx)
			l.cancel, l.ended = cancel, make(chan struct{})
			go l.renew(held)
			return held, l, nil
		}
		if !errors.Is(err, ErrBusy) || time.Now().Add(lockPause).After(end) {
			return nil, nil, err
		}
		select {
		case <-time.After(lockPause):
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
	}
}

func (r *Repo) tryLock(ctx context.Context, h Holder, exclusive bool) (*Lock, error) {
	raw, err := proto.Marshal(&backuppb.Lock{
		Version: format, Exclusive: exclusive, Holder: h.ID, Purpose: h.Purpose, BeganMs: time.Now().UnixMilli(),
	})
	if err != nil {
		return nil, err
	}
	l := &Lock{repo: r, name: lockFolder + packID(random16()).String()}
	l.file = r.seal(nil, l.name, 0, raw)
	if err := r.target.Put(ctx, l.name, l.file); err != nil {
		return nil, fmt.Errorf("lock the backup at %s: %w", r.target, err)
	}
	if err := l.alone(ctx, h, exclusive); err != nil {
		return nil, errors.Join(err, r.target.Delete(context.WithoutCancel(ctx), l.name))
	}
	return l, nil
}

// alone looks for locks that exclude this one, and removes dead ones.
func (l *Lock) alone(ctx context.Context, h Holder, exclusive bool) error {
	var others []target.File
	var now time.Time // of the target
	err := l.repo.target.List(ctx, lockFolder, func(f target.File) error {
		if f.Name == l.name {
			now = f.Modified
		} else {
			others = append(others, f)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("list the locks at %s: %w", l.repo.target, err)
	}
	if now.IsZero() {
		return fmt.Errorf("lock the backup at %s: the target does not list a file that it has just taken", l.repo.target)
	}
	for _, f := range others {
		m, err := l.repo.readLock(ctx, f.Name)
		switch {
		case errors.Is(err, target.ErrNotFound):
			continue // its holder has ended
		case errors.Is(err, ErrNewer):
			return err
		case err != nil && !errors.Is(err, ErrDamaged):
			return err
		}
		if now.Sub(f.Modified) > lockDead || err == nil && bytes.Equal(m.GetHolder(), h.ID) {
			if err := l.repo.target.Delete(ctx, f.Name); err != nil {
				return err
			}
			continue
		}
		if exclusive || m.GetExclusive() || err != nil {
			return fmt.Errorf("%w: %s since %s: try again when it is over", ErrBusy, purposeOf(m),
				time.UnixMilli(m.GetBeganMs()).Format(time.DateTime))
		}
	}
	return nil
}

func purposeOf(m *backuppb.Lock) string {
	if m.GetPurpose() == "" {
		return "somebody"
	}
	return m.GetPurpose()
}

func (r *Repo) readLock(ctx context.Context, name string) (*backuppb.Lock, error) {
	m := new(backuppb.Lock)
	file, err := r.target.Get(ctx, name, 0, -1)
	if err != nil {
		return m, err
	}
	raw, err := r.open(name, 0, file)
	if err != nil {
		return m, err
	}
	return m, decode(raw, m, format)
}

// renew keeps the lock alive until the work is over.
func (l *Lock) renew(ctx context.Context) {
	defer close(l.ended)
	var panicked error
	defer func() {
		if panicked != nil {
			l.cancel(panicked)
		}
	}()
	defer panics.Recover("backup lock", &panicked)
	tick := time.NewTicker(lockTouch)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := l.check(ctx); err != nil {
			l.cancel(err)
			return
		}
		if err := l.repo.target.Put(ctx, l.name, l.file); err != nil {
			l.cancel(fmt.Errorf("renew the lock at %s: %w", l.repo.target, err))
			return
		}
	}
}

// check tells whether the lock is still there.
func (l *Lock) check(ctx context.Context) error {
	_, err := l.repo.target.Get(ctx, l.name, 0, -1)
	if errors.Is(err, target.ErrNotFound) {
		return errLockLost
	}
	return err
}

// Unlock ends the work.
func (l *Lock) Unlock(ctx context.Context) error {
	l.cancel(context.Canceled)
	<-l.ended
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return l.repo.target.Delete(ctx, l.name)
}
