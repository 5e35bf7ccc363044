package repo

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/lib/timestamp"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/target"
)

// Name is that of a backup, such as 20261217T193000.123Z-1a2b3c4d: when it began, and something that no other one has.
type Name string

const nameTime = "20060102T150405.000Z"

// NewName is a name that was never given.
func NewName(began time.Time) Name {
	return Name(began.UTC().Format(nameTime) + "-" + hex.EncodeToString(random16()[:4]))
}

// Time is when the backup began.
func (n Name) Time() time.Time {
	stamp, _, _ := strings.Cut(string(n), "-")
	t, _ := time.Parse(nameTime, stamp)
	return t
}

func (n Name) file() string { return backupFolder + string(n) }

// Commit makes a backup complete: all chunks that it names are at the target. Until then there is no trace of it that
// could be taken for one.
func (r *Repo) Commit(ctx context.Context, l *Lock, n Name, m *backuppb.Backup) error {
	m.Version = max(m.GetVersion(), format)
	if m.GetCounts().GetItems() > 0 {
		m.Version = max(m.GetVersion(), formatItems)
	}
	raw, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	if err := l.check(ctx); err != nil {
		return err
	}
	if err := r.target.Put(ctx, n.file(), r.seal(nil, n.file(), 0, raw)); err != nil {
		return fmt.Errorf("write the backup %s to %s: %w", n, r.target, err)
	}
	// Without the lock packs may have been removed in between that nothing named.
	if err := l.check(ctx); err != nil {
		return errors.Join(err, r.target.Delete(context.WithoutCancel(ctx), n.file()))
	}
	return nil
}

// Names lists the complete backups, the oldest first. Those that are dated in the future count as the oldest.
func (r *Repo) Names(ctx context.Context) (names []Name, err error) {
	err = r.target.List(ctx, backupFolder, func(f target.File) error {
		if n := Name(strings.TrimPrefix(f.Name, backupFolder)); !n.Time().IsZero() {
			names = append(names, n)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list the backups at %s: %w", r.target, err)
	}
	if i := slices.IndexFunc(names, func(n Name) bool { return timestamp.InFuture(n.Time(), time.Now()) }); i > 0 {
		names = slices.Concat(names[i:], names[:i])
	}
	return names, nil
}

// Backup reads the root of a backup.
func (r *Repo) Backup(ctx context.Context, n Name) (*backuppb.Backup, error) {
	file, err := r.target.Get(ctx, n.file(), 0, -1)
	if err != nil {
		return nil, fmt.Errorf("read the backup %s: %w", n, err)
	}
	raw, err := r.open(n.file(), 0, file)
	if err != nil {
		return nil, err
	}
	m := new(backuppb.Backup)
	return m, decode(raw, m, FormatSix)
}

// Forget removes a backup. What only it used goes with the next Clear.
func (r *Repo) Forget(ctx context.Context, n Name) error { return r.target.Delete(ctx, n.file()) }
