package wopi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"grange/internal/files"
	"grange/internal/lib/barrier"
	"grange/internal/store"
)

// MS-WOPI sets both limits.
const (
	lockLifetime   = 30 * time.Minute
	maxLockIDBytes = 1024
)

// lockConflictError reports that a file has another lock than the request names. The lock is nil if it has none.
type lockConflictError struct{ lock *files.Lock }

// Error implements error.
func (*lockConflictError) Error() string { return "wopi: lock mismatch" }

func (e *lockConflictError) describe(h http.Header) {
	switch {
	case e.lock == nil:
		h.Set("X-WOPI-Lock", "")
		h.Set("X-WOPI-LockFailureReason", "The file is not locked")
	case files.EditorLockID(e.lock) == "":
		h.Set("X-WOPI-LockedByOtherInterface", "true")
		h.Set("X-WOPI-LockFailureReason", "The file is open in a WebDAV client")
	default:
		h.Set("X-WOPI-Lock", files.EditorLockID(e.lock))
		h.Set("X-WOPI-LockFailureReason", "The file is open in another editor")
	}
}

func holds(l *files.Lock, lockID string) bool {
	return l != nil && lockID != "" && files.EditorLockID(l) == lockID
}

// conflictAt describes the lock by which the store has just refused a change. It may be newer than the request.
func (c *fileRequest) conflictAt(ctx context.Context, path string) error {
	ctx = barrier.Unshared(ctx)
	tree, err := c.o.Files.Open(ctx, c.session.Person, c.grant.Folder, files.Request{})
	if err != nil {
		return fmt.Errorf("open the folder again: %w", err)
	}
	defer tree.Close()
	lock, err := tree.LockOn(ctx, path)
	if err != nil {
		return fmt.Errorf("read the lock: %w", err)
	}
	return &lockConflictError{lock}
}

// changeLock is Lock, RefreshLock, Unlock, and with X-WOPI-OldLock UnlockAndRelock. The last takes two steps: if
// another client locks the file between them, it fails with that lock.
func (c *fileRequest) changeLock(ctx context.Context, operation string) error {
	lockID, oldID := c.r.Header.Get("X-WOPI-Lock"), c.r.Header.Get("X-WOPI-OldLock")
	if lockID == "" || len(lockID) > maxLockIDBytes {
		return errBadRequest
	}
	file, err := c.stat(ctx)
	if err != nil {
		return err
	}
	lock, err := c.tree.LockOn(ctx, file.Path)
	if err != nil {
		return fmt.Errorf("read the lock: %w", err)
	}
	if operation != "LOCK" {
		oldID = lockID
	}
	if oldID != "" && !holds(lock, oldID) {
		if c.isLoggedOut {
			return errBadToken // a conflict would tell the lock, with which the token could save
		}
		return &lockConflictError{lock}
	}
	if operation == "UNLOCK" || oldID != "" && oldID != lockID {
		if err := c.tree.UnlockForEditor(ctx, file.Path, oldID); err != nil {
			return fmt.Errorf("unlock: %w", err)
		}
	}
	if operation != "UNLOCK" {
		err := c.tree.LockForEditor(ctx, file.Path, lockID, lockLifetime)
		if errors.Is(err, store.ErrFileLocked) {
			return c.conflictAt(ctx, file.Path)
		}
		if err != nil {
			return fmt.Errorf("lock: %w", err)
		}
	}
	c.w.Header().Set("X-WOPI-ItemVersion", file.ETag)
	c.w.WriteHeader(http.StatusOK)
	return nil
}

func (c *fileRequest) getLock(ctx context.Context) error {
	o, err := c.tree.File(ctx, c.grant.Path, nil)
	if err != nil {
		return err
	}
	o.Close()
	lock, err := c.tree.LockOn(ctx, c.grant.Path)
	switch {
	case err != nil:
		return fmt.Errorf("read the lock: %w", err)
	case lock == nil:
		c.w.Header().Set("X-WOPI-Lock", "")
	case files.EditorLockID(lock) == "":
		return &lockConflictError{lock}
	default:
		c.w.Header().Set("X-WOPI-Lock", files.EditorLockID(lock))
	}
	c.w.WriteHeader(http.StatusOK)
	return nil
}
