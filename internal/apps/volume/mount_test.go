//go:build linux

package volume

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"grange/internal/lib/systemtest"
)

// newMountPoint returns a path that does not exist yet, with characters that the mount table escapes.
func newMountPoint(t *testing.T) string {
	t.Helper()
	_, err := os.Stat(fuseDevice)
	systemtest.Require(t, "root and FUSE", err == nil && os.Geteuid() == 0)
	return filepath.Join(t.TempDir(), `my pad\s`)
}

func mountForTest(t *testing.T, store objectStore, limits volumeLimits, o MountOptions) *MountedVolume {
	t.Helper()
	o.Log = discardLog
	o.Bucket.Name = "app-test"
	m, err := mountStore(t.Context(), store, limits, o)
	must(t, err)
	t.Cleanup(func() { must(t, m.Unmount()) })
	return m
}

// wantShell checks the end of a script's output. The script runs as the user id, with the mount point in $d. The
// process that serves a mount must not use it.
func wantShell(t *testing.T, id uint32, path, script, want string) {
	t.Helper()
	// Other users may be unable to reach the temporary directory by its path.
	parent, err := os.Open(filepath.Dir(path))
	must(t, err)
	defer parent.Close()
	must(t, parent.Chmod(0o755))
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.ExtraFiles = []*os.File{parent}
	cmd.Env = []string{"PATH=/usr/bin:/bin", "LC_ALL=C", "d=/proc/self/fd/3/" + filepath.Base(path)}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id}}
	out, _ := cmd.CombinedOutput()
	got := strings.TrimSpace(string(out))
	if !strings.HasSuffix(got, want) {
		t.Errorf("%s, as user %d: got %q, want %q", script, id, got, want)
	}
}

func TestSystemCallsAnswerAsOnTheLocalDiskAcrossRemounts(t *testing.T) {
	path, local := newMountPoint(t), t.TempDir()
	store := newMemoryStore()
	for seed := range 3 {
		m := mountForTest(t, store, tinyLimits, MountOptions{Path: path})
		for _, calls := range []string{"0", "600"} {
			cmd := exec.CommandContext(t.Context(), "python3", "testdata/twin.py", path, local, fmt.Sprint(seed), calls)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("seed %d, %s calls: %v: %s", seed, calls, err, out)
			}
		}
		must(t, m.Flush(t.Context()))
		must(t, m.Unmount())
	}
}

func TestFilesBelongToTheCommandsUserWhateverItsIDAtTheSite(t *testing.T) {
	path := newMountPoint(t)
	store := newMemoryStore()
	m := mountForTest(t, store, defaultLimits, MountOptions{Path: path, UID: 1001, GID: 1001})
	wantShell(t, 1001, path, `printf '#!/bin/sh\necho hook\n' >"$d/f"; chmod 700 "$d/f"; "$d/f"`, "hook")
	wantShell(t, 1002, path, `cat "$d/f"`, "Permission denied")
	must(t, m.Flush(t.Context()))
	must(t, m.Unmount())
	wantShell(t, 1001, path, `touch "$d/bare"`, "Permission denied")

	mountForTest(t, store, defaultLimits, MountOptions{Path: path, UID: 1002, GID: 1002})
	wantShell(t, 1002, path, `stat -c %u:%g:%a "$d" "$d/f"`, "1002:1002:750\n1002:1002:700")
}

func TestLargeFileAndLongListingSurviveARemount(t *testing.T) {
	path := newMountPoint(t)
	store := newMemoryStore()
	m := mountForTest(t, store, defaultLimits, MountOptions{Path: path})
	wantShell(t, 0, path, `seq 1500000 >"$d/large"; cd "$d"; seq 1000 | xargs touch; echo done`, "done")
	must(t, m.Flush(t.Context()))
	must(t, m.Unmount())
	mountForTest(t, store, defaultLimits, MountOptions{Path: path})
	wantShell(t, 0, path, `seq 1500000 | cmp - "$d/large"; ls "$d" | sort -u | wc -l`, "1001")
}

func TestMountPointWithFilesIsRefusedAndLeftAlone(t *testing.T) {
	path := newMountPoint(t)
	must(t, os.Mkdir(path, 0o700))
	must(t, os.WriteFile(filepath.Join(path, ".hidden"), nil, 0o600))
	if err := Check(path); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("got %v, want ErrNotEmpty", err)
	}
	wantShell(t, 0, path, `stat -c %a "$d"`, "700")
	if err := Check(filepath.Join(path, ".hidden")); !errors.Is(err, unix.ENOTDIR) {
		t.Errorf("a file as the mount point: got %v, want ENOTDIR", err)
	}
}

func TestWorkingDirectoryIsRefusedAsTheMountPoint(t *testing.T) {
	path := newMountPoint(t)
	must(t, Check(path))
	t.Chdir(path)
	if err := Check("."); err == nil || !strings.Contains(err.Error(), "is the working directory") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestLiveMountIsNotReplacedAndDeadMountIs(t *testing.T) {
	path := newMountPoint(t)
	link := path + ".link"
	must(t, os.Symlink(path, link))
	m := mountForTest(t, newMemoryStore(), defaultLimits, MountOptions{Path: path})
	must(t, Check(link))
	if _, err := prepareMountPoint(link); !errors.Is(err, errInUse) {
		t.Errorf("got %v, want errInUse", err)
	}
	wantShell(t, 0, path, `echo alive >"$d/f"; cat "$d/f"`, "alive")
	must(t, m.Unmount())

	// A killed runner leaves a mount whose device is closed.
	device, err := openFUSE()
	must(t, err)
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", device)
	must(t, unix.Mount("dead", path, fileSystemType, 0, options))
	must(t, unix.Close(device))
	mountForTest(t, newMemoryStore(), defaultLimits, MountOptions{Path: link})
	wantShell(t, 0, path, `echo alive >"$d/f"; cat "$d/f"`, "alive")
}

func TestUnmountBySomebodyElseIsAFailureAndLosesNothing(t *testing.T) {
	scripts := []string{`echo kept >"$d/f"; umount "$d"`, `exec 4>"$d/f"; echo kept >&4; umount -l "$d"; cat`}
	for _, script := range scripts {
		path := newMountPoint(t)
		store := newMemoryStore()
		m := mountForTest(t, store, defaultLimits, MountOptions{Path: path})
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Env = append(os.Environ(), "d="+path)
		input, err := cmd.StdinPipe()
		must(t, err)
		must(t, cmd.Start())
		select {
		case err := <-m.Failed():
			if !strings.Contains(err.Error(), "the mount was removed") {
				t.Errorf("%s: the failure is %v", script, err)
			}
		case <-time.After(time.Minute):
			t.Errorf("%s: no failure", script)
		}
		input.Close()
		must(t, cmd.Wait())
		wantRecovered(t, store, map[string]string{"f": "kept\n"})
	}
}

func TestInterruptFreesAProcessThatWaitsForTheStore(t *testing.T) {
	path := newMountPoint(t)
	store := newMemoryStore()
	putStarted := make(chan struct{})
	store.before = func(ctx context.Context, _, _ string) error {
		close(putStarted)
		<-ctx.Done()
		return ctx.Err()
	}
	limits := defaultLimits
	limits.commitDelay = time.Hour
	m := mountForTest(t, store, limits, MountOptions{Path: path})
	go func() {
		<-putStarted
		m.Interrupt()
	}()
	wantShell(t, 0, path, `sync "$d"`, "Input/output error")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := m.Flush(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Flush returned %v, want the context's error", err)
	}
}

func TestMountRevertsToASnapshotAndALostLeaseReportsLostChanges(t *testing.T) {
	path := newMountPoint(t)
	store := newProtectedStore()
	limits := defaultLimits
	limits.commitDelay = time.Hour
	m := mountForTest(t, store, limits, MountOptions{Path: path})
	wantShell(t, 0, path, `echo old >"$d/f"`, "")
	must(t, m.Snapshot(t.Context(), "s"))
	wantShell(t, 0, path, `echo new >"$d/f"; sync "$d"; echo lost >"$d/f"`, "")
	if err := m.detach(t.Context(), false); err == nil {
		t.Error("changes were dropped without an error")
	}
	wantRecovered(t, store, map[string]string{"f": "new\n"})
	m = mountForTest(t, store, limits, MountOptions{Path: path, RevertTo: "s"})
	wantShell(t, 0, path, `cat "$d/f"`, "old")
	if got := m.Snapshots(); len(got) != 1 || got[0].Name != "s" {
		t.Errorf("got the snapshots %v", got)
	}
	must(t, m.DeleteSnapshot(t.Context(), "s"))
	if store.has("snapshot/") {
		t.Error("the snapshot is still stored")
	}
}

// As in a container: the owner has no passwd entry, and is root in a user namespace with a bind mount of its own.
func TestOwnerInAUserNamespaceWritesThroughABindMount(t *testing.T) {
	const owner = 2_000_000
	path := newMountPoint(t)
	store := newProtectedStore()
	limits := defaultLimits
	limits.commitDelay = time.Hour
	mountForTest(t, store, limits, MountOptions{Path: path, UID: owner, GID: owner, SyncOnClose: true})
	must(t, os.Chmod(filepath.Dir(path), 0o755))
	must(t, os.Chmod(filepath.Dir(filepath.Dir(path)), 0o755))
	cmd := exec.CommandContext(t.Context(), "sh", "-ec",
		`mount --bind "$0" /mnt; echo kept >/mnt/f; chown 991:991 /mnt/f; stat -c %u /mnt /mnt/f`, path)
	ids := []syscall.SysProcIDMap{{HostID: owner, Size: 1000}}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS, UidMappings: ids, GidMappings: ids,
		Credential: &syscall.Credential{NoSetGroups: true},
	}
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != "0\n991\n" {
		t.Errorf("got %q, %v", out, err)
	}
	wantRecovered(t, store, map[string]string{"f": "kept\n"})
}
