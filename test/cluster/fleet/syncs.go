//go:build linux

package fleet

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncs decides how long the syncs of a process take, and what becomes of them.
type syncs struct {
	delay atomic.Int64 // nanoseconds that each takes longer
	fails atomic.Int32 // the errno that each gives, 0: none
	seen  atomic.Int64
	skip  bool // see Config.SkipSyncs
}

// The kernel's seccomp_notif and seccomp_notif_resp (linux/seccomp.h).
type (
	notification struct {
		id         uint64
		pid, flags uint32
		nr         int32
		arch       uint32
		ip         uint64
		args       [6]uint64
	}
	response struct {
		id    uint64
		val   int64
		error int32
		flags uint32
	}
)

// Offsets in the kernel's seccomp_data.
const (
	dataNumber = 0
	dataArch   = 4
)

var auditArch = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}

// filterSyncs puts a filter on the calling thread and on all that it starts: their syncs are told to the descriptor
// that it gives, and wait for an answer. The thread keeps the filter for ever.
func filterSyncs() (listener int, err error) {
	arch, ok := auditArch[runtime.GOARCH]
	if !ok {
		return -1, fmt.Errorf("fleet: no filter of system calls for %s", runtime.GOARCH)
	}
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	// equal goes on with the next instruction, or jumps over some if it is not so.
	equal := func(k uint32, yes, no uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: k, Jt: yes, Jf: no}
	}
	answer := func(k uint32) unix.SockFilter { return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: k} }
	program := []unix.SockFilter{
		load(dataArch), equal(arch, 0, 4),
		load(dataNumber), equal(unix.SYS_FSYNC, 1, 0), equal(unix.SYS_FDATASYNC, 0, 1),
		answer(unix.SECCOMP_RET_USER_NOTIF),
		answer(unix.SECCOMP_RET_ALLOW),
	}
	fprog := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&fprog)))
	runtime.KeepAlive(program)
	if errno != 0 {
		return -1, fmt.Errorf("fleet: filter system calls: %w", errno)
	}
	unix.CloseOnExec(int(fd))
	return int(fd), nil
}

// serve answers the syncs of one process until done, and closes the listener.
func (s *syncs) serve(listener int, done <-chan struct{}) error {
	var held sync.WaitGroup
	defer func() { _ = unix.Close(listener) }()
	defer held.Wait()
	for {
		select {
		case <-done:
			return nil
		default:
		}
		polled := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		if _, err := unix.Poll(polled, 100); err != nil && !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("fleet: wait for a sync: %w", err)
		}
		if polled[0].Revents&unix.POLLIN == 0 {
			continue
		}
		var n notification
		if err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n)); err != nil {
			if errors.Is(err, unix.EINTR) || errors.Is(err, unix.ENOENT) {
				continue // the process died meanwhile
			}
			return fmt.Errorf("fleet: hear of a sync: %w", err)
		}
		s.seen.Add(1)
		if delay := time.Duration(s.delay.Load()); delay > 0 {
			held.Go(func() { s.release(listener, n.id, delay, done) })
			continue
		}
		s.answer(listener, n.id)
	}
}

// release answers a sync after a delay, which ends early when it is changed to a shorter one.
func (s *syncs) release(listener int, id uint64, delay time.Duration, done <-chan struct{}) {
	const step = 20 * time.Millisecond
	began := time.Now()
	for {
		left := min(delay, time.Duration(s.delay.Load())) - time.Since(began)
		if left <= 0 {
			break
		}
		select {
		case <-done:
			return
		case <-time.After(min(left, step)):
		}
	}
	s.answer(listener, id)
}

// answer lets a sync go on, or gives its error. A process that is gone needs no answer.
func (s *syncs) answer(listener int, id uint64) {
	r := response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	if errno := s.fails.Load(); errno != 0 || s.skip {
		r = response{id: id, error: -errno}
	}
	_ = ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r))
}

func ioctl(fd int, request uint32, p unsafe.Pointer) error {
	if fd < 0 || fd > math.MaxInt32 {
		return syscall.EBADF
	}
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), uintptr(request), uintptr(p)); errno != 0 {
		return errno
	}
	return nil
}
