// Package handover keeps a node's listening sockets open from one process to the next. Clients that connect in between
// wait in the queue of the socket until the new process takes them; none is refused.
//
// There are two ways from process to process. Under systemd the sockets are put into the service's store of file
// descriptors (FileDescriptorStoreMax=), which survives however the process ends. And a process can become the program
// that is in its place by now ([Sockets.Become]), as the same process for whoever started it. The next process finds
// the sockets in the same way (sd_listen_fds(3)), as it does those of a .socket unit.
package handover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// firstFile is the number of the first socket that a process gets.
const firstFile = 3

// Sockets are those of this process. All methods work on nil, where nothing was inherited and nothing is kept.
type Sockets struct {
	mu struct {
		sync.Mutex
		inherited []inherited // that nobody listens at yet
		stale     []string    // names of those in the store of systemd that nobody needs any more
		kept      []kept
	}
}

type inherited struct {
	name string
	net.Listener
}

// kept is a copy for the next process.
type kept struct {
	name string
	file int
}

// Inherit takes the sockets that the process before left, or systemd opened.
func Inherit() *Sockets {
	s := new(Sockets)
	count, _ := strconv.Atoi(os.Getenv("LISTEN_FDS"))
	names := strings.Split(os.Getenv("LISTEN_FDNAMES"), ":")
	if os.Getenv("LISTEN_PID") != strconv.Itoa(os.Getpid()) {
		count = 0 // they were meant for another process
	}
	for i := range count {
		name := "unknown"
		if i < len(names) {
			name = names[i]
		}
		f := os.NewFile(uintptr(firstFile+i), name)
		l, err := net.FileListener(f) // has a copy of its own
		_ = f.Close()
		if err == nil { // else it is none that one can listen at
			s.mu.inherited = append(s.mu.inherited, inherited{name, l})
		}
	}
	for _, v := range []string{"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"} {
		_ = os.Unsetenv(v) // fails for impossible names only
	}
	return s
}

// Listen opens a socket, or takes the inherited one that has the address, and keeps it for the next process.
func (s *Sockets) Listen(ctx context.Context, name, address string) (net.Listener, error) {
	if s == nil {
		return new(net.ListenConfig).Listen(ctx, "tcp", address)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l, err := s.takeLocked(name, address)
	if l == nil && err == nil {
		l, err = new(net.ListenConfig).Listen(ctx, "tcp", address)
	}
	if err != nil {
		return nil, err
	}
	if err := s.keepLocked(name, l); err != nil {
		_ = l.Close()
		return nil, fmt.Errorf("keep the socket for the next start: %w", err)
	}
	return l, nil
}

// takeLocked finds an inherited socket. One of the same name that has another address is from before a change of the
// settings.
func (s *Sockets) takeLocked(name, address string) (net.Listener, error) {
	wanted, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, err
	}
	for i, l := range s.mu.inherited {
		if has, ok := l.Addr().(*net.TCPAddr); ok && has.Port == wanted.Port &&
			(has.IP.Equal(wanted.IP) || wanted.IP == nil && has.IP.IsUnspecified()) {
			s.mu.inherited = slices.Delete(s.mu.inherited, i, i+1)
			return l.Listener, nil
		}
	}
	for i, l := range s.mu.inherited {
		if l.name == name {
			s.mu.inherited = slices.Delete(s.mu.inherited, i, i+1)
			s.mu.stale = append(s.mu.stale, name)
			return nil, l.Close()
		}
	}
	return nil, nil
}

// keepLocked puts a copy of the socket aside.
func (s *Sockets) keepLocked(name string, l net.Listener) error {
	raw, err := l.(*net.TCPListener).SyscallConn()
	if err != nil {
		return err
	}
	file := -1
	if cerr := raw.Control(func(fd uintptr) {
		file, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC,
			firstFile)
	}); cerr != nil {
		return cerr
	}
	if err != nil {
		return err
	}
	s.mu.kept = append(s.mu.kept, kept{name, file})
	return nil
}

// Store puts the sockets into the store of systemd, which knows those that it has already. It closes the inherited
// sockets that nobody has asked for: clients of a service that was turned off would wait in them for ever.
func (s *Sockets) Store() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, l := range s.mu.inherited {
		s.mu.stale = append(s.mu.stale, l.name)
		errs = append(errs, l.Close())
	}
	s.mu.inherited = nil
	for _, name := range s.mu.stale {
		errs = append(errs, Notify("FDSTOREREMOVE=1\nFDNAME="+name))
	}
	for _, k := range s.mu.kept {
		errs = append(errs, Notify("FDSTORE=1\nFDPOLL=0\nFDNAME="+k.name, k.file))
	}
	s.mu.stale = nil
	return errors.Join(errs...)
}

// Withdraw takes all sockets out of the store of systemd. After a failure the next start may fail too, again and
// again: clients are better refused, and go to another node.
func (s *Sockets) Withdraw() {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := slices.Clone(s.mu.stale)
	for _, l := range s.mu.inherited {
		names = append(names, l.name)
	}
	for _, k := range s.mu.kept {
		names = append(names, k.name)
	}
	for _, name := range names {
		_ = Notify("FDSTOREREMOVE=1\nFDNAME=" + name) // the caller reports the failure that matters
	}
}

// Release says that no process follows this one by [Sockets.Become]. What systemd has is its own.
func (s *Sockets) Release() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.mu.kept {
		_ = unix.Close(k.file) // nothing was written to it
	}
	s.mu.kept = nil
}

// Become replaces this process by a program, which inherits the sockets. It returns only if that failed, and then the
// process must end: the sockets have taken the places of other files.
func (s *Sockets) Become(program string, args []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for i, k := range s.mu.kept { // first out of the way of each other
		high, err := unix.FcntlInt(uintptr(k.file), unix.F_DUPFD_CLOEXEC, firstFile+len(s.mu.kept))
		if err != nil {
			return fmt.Errorf("hand over the sockets: %w", err)
		}
		s.mu.kept[i].file = high
		names = append(names, k.name)
	}
	for i, k := range s.mu.kept {
		if err := unix.Dup3(k.file, firstFile+i, 0); err != nil {
			return fmt.Errorf("hand over the sockets: %w", err)
		}
	}
	environ := append(os.Environ(), "LISTEN_PID="+strconv.Itoa(os.Getpid()), "LISTEN_FDS="+strconv.Itoa(len(names)),
		"LISTEN_FDNAMES="+strings.Join(names, ":"))
	return fmt.Errorf("start %s: %w", program, unix.Exec(program, args, environ))
}
