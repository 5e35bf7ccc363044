//go:build linux

package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"grange/internal/lib/panics"
)

const (
	maxRequestBytes = 128 << 10
	// watchInterval is how often the mount table is read: a lazy unmount does not end the FUSE connection.
	watchInterval = time.Second
)

// MountedVolume is a volume that this process serves. The process must not open files in it.
type MountedVolume struct {
	volume    *logVolume
	path      string // canonical
	givenPath string
	device    string // as the mount table shows it

	life      context.Context //nolint:containedctx // it ends when the volume stops
	failed    chan error
	stopReads context.CancelFunc
	stop      context.CancelFunc
	workers   sync.WaitGroup
}

// Mount recovers the volume from its bucket, or creates it there, and mounts it. Every former holder must have been
// fenced. ctx is only for the duration of the call.
func Mount(ctx context.Context, o MountOptions) (*MountedVolume, error) {
	store, err := newS3Bucket(o.Bucket, o.Log)
	if err != nil {
		return nil, err
	}
	return mountStore(ctx, store, defaultLimits, o)
}

func mountStore(ctx context.Context, store objectStore, limits volumeLimits, o MountOptions) (*MountedVolume, error) {
	path, err := prepareMountPoint(o.Path)
	if err != nil {
		return nil, err
	}
	if o.RevertTo != "" {
		if err := revert(ctx, store, o.Log, o.RevertTo); err != nil {
			return nil, fmt.Errorf("revert the directory in bucket %s: %w", o.Bucket.Name, err)
		}
	}
	v, err := openVolume(ctx, store, limits, o.Log)
	if err != nil {
		return nil, fmt.Errorf("open the directory in bucket %s: %w", o.Bucket.Name, err)
	}
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	reads, stopReads := context.WithCancel(life)
	m := &MountedVolume{
		volume: v, path: path, givenPath: o.Path, life: life, failed: make(chan error, 1), stop: stop, stopReads: stopReads,
	}
	if err := m.serve(newFileServer(reads, v, o), o.Bucket.Name); err != nil {
		stop()
		return nil, err
	}
	m.workers.Go(func() {
		err := v.run(life)
		stop()
		m.failed <- fmt.Errorf("directory %s: %w", o.Path, err)
	})
	m.workers.Go(func() { m.watch(life) })
	return m, nil
}

// serve mounts the file system, and answers the kernel until the connection ends.
func (m *MountedVolume) serve(files *fileServer, source string) error {
	device, err := openFUSE()
	if err != nil {
		return err
	}
	// With default_permissions the kernel checks modes and owners, so that allow_other opens nothing to other users.
	options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=0,group_id=0,max_read=%d,allow_other,default_permissions",
		device, unix.S_IFDIR, maxRequestBytes)
	const flags = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOATIME
	if err := unix.Mount(source, m.path, fileSystemType, flags, options); err != nil {
		_ = unix.Close(device) // nothing was written
		return fmt.Errorf("mount %s: %w: grange run needs FUSE and the capability CAP_SYS_ADMIN", m.path, err)
	}
	server, err := fuse.NewServer(files, "/dev/fd/"+strconv.Itoa(device), &fuse.MountOptions{
		MaxWrite: maxRequestBytes, MaxBackground: parallelRequests,
		DisableXAttrs: true, DisableReadDirPlus: true, DisableSplice: true, ExplicitDataCacheControl: true,
		Logger: slog.NewLogLogger(m.volume.log.Handler(), slog.LevelDebug),
		PanicHandler: func(value any) fuse.Status {
			_ = m.volume.fail(panics.Report("directory", value)) // Failed reports it
			return fuse.EIO
		},
	})
	if err != nil {
		return errors.Join(fmt.Errorf("mount %s: %w", m.path, err), forceUnmount(m.path))
	}
	// Nobody waits for this goroutine: a copy of the mount in another namespace can keep the connection open.
	go panics.Run("directory", func() {
		server.Serve()
		m.lose()
	})
	m.device, err = mountedVolume(m.path)
	if err != nil {
		return errors.Join(err, forceUnmount(m.path))
	}
	return nil
}

// lose fails a volume that somebody else has unmounted, after storing what it had accepted.
func (m *MountedVolume) lose() {
	if m.volume.flush() == nil {
		_ = m.volume.fail(errors.New("the mount was removed")) // Failed reports it
	}
}

func (m *MountedVolume) watch(ctx context.Context) {
	defer panics.Recover("directory", nil)
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		device, err := mountedVolume(m.path)
		if err == nil && device != m.device {
			m.lose()
			return
		}
	}
}

// Failed delivers one error when the volume has stopped working, or after Unmount. Changes wait from then on, so the
// caller must kill the command and call Interrupt.
func (m *MountedVolume) Failed() <-chan error { return m.failed }

// Interrupt makes waiting and later requests fail with EIO. A process that waits for the volume cannot be killed
// before that. Changes that were accepted are still stored.
func (m *MountedVolume) Interrupt() {
	m.volume.refuseRequests()
	m.stopReads()
}

// await runs an operation to its end or that of the volume, and waits for it until ctx ends.
func (m *MountedVolume) await(ctx context.Context, operation func(life context.Context) error) error {
	result := make(chan error, 1)
	go func() { result <- panics.Do("directory", func() error { return operation(m.life) }) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("wait for the directory %s: %w", m.givenPath, ctx.Err())
	}
}

// Sync waits until all changes so far are stored. The volume goes on in any case.
func (m *MountedVolume) Sync(ctx context.Context) error {
	return m.await(ctx, func(context.Context) error { return m.volume.flush() })
}

// Flush refuses further requests, and waits until all changes are stored. If ctx ends first, the volume fails.
func (m *MountedVolume) Flush(ctx context.Context) error {
	m.Interrupt()
	defer context.AfterFunc(ctx, m.stop)()
	err := m.volume.flush()
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("the last unsynced changes in %s are not stored: %w", m.path, err)
	}
	_ = m.volume.copySegments(ctx) // or else the next holder does it
	return nil
}

// Unmount removes the mount, even if it is in use, and discards the changes that are not stored yet.
func (m *MountedVolume) Unmount() error {
	m.Interrupt()
	m.stop()
	m.workers.Wait()
	device, err := mountedVolume(m.path)
	if device != m.device {
		return err
	}
	return forceUnmount(m.path)
}
