//go:build linux

package aged

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// isLoopbackForm is set by Confine, before any test runs.
var isLoopbackForm bool

// Confine keeps the nodes from reaching other machines. Call it from TestMain.
//
// The isolated form requires a network namespace that has only loopback. The loopback form runs on any machine: its
// nodes are given no IP address but 127.0.0.1, and cannot learn one, because the kernel refuses them UDP sockets.
func Confine(loopbackForm bool) error {
	isLoopbackForm = loopbackForm
	if loopbackForm {
		return forbidUDP()
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("list network interfaces: %w", err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0 {
			return errors.New("the nodes send mail and DNS queries: run scripts/aged-test.sh, which isolates them")
		}
	}
	return nil
}

// forbidUDP installs a seccomp filter for this process and its children, which ends DNS, port mapping and LAN
// discovery. It needs no privilege.
func forbidUDP() error {
	const (
		numberOffset, typeOffset = 0, 24 // in seccomp_data, little-endian: the system call, and its second argument
		typeMask                 = 0xf   // without SOCK_NONBLOCK and SOCK_CLOEXEC
	)
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: numberOffset},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_SOCKET, Jf: 4},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: typeOffset},
		{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: typeMask},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SOCK_DGRAM, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread() // no_new_privs belongs to the thread
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("install a seccomp filter: %w", errno)
	}
	if conn, err := new(net.ListenConfig).ListenPacket(context.Background(), "udp", loopback(0)); err == nil {
		return errors.Join(errors.New("the seccomp filter lets UDP sockets through"), conn.Close())
	}
	return nil
}

// Blocks of ports lie below the ephemeral range, so that they stay free while a node is down.
const firstPort, endPort, portsPerBlock = 20_000, 32_000, 20

// portClaims keeps a listener on the last port of each block in use, so that other test runs pass over the block.
var portClaims sync.Map

// closedAddress refuses connections. It stands for resolvers, relays and webhooks.
var closedAddress = loopback(newPortBlock())

// newPortBlock claims free ports until the process ends, and returns the first.
func newPortBlock() int {
	for first := firstPort; first < endPort; first += portsPerBlock {
		last := first + portsPerBlock - 1
		claim, err := listenAt(last)
		if err != nil {
			continue
		}
		portClaims.Store(first, claim)
		if arePortsFree(first, last) {
			return first
		}
	}
	panic("aged: no free ports on 127.0.0.1")
}

func arePortsFree(first, end int) bool {
	for port := first; port < end; port++ {
		if l, err := listenAt(port); err != nil || l.Close() != nil {
			return false
		}
	}
	return true
}

func listenAt(port int) (net.Listener, error) {
	return new(net.ListenConfig).Listen(context.Background(), "tcp", loopback(port))
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }
