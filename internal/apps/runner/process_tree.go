package runner

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"syscall"
)

// process is an entry of /proc.
type process struct {
	pid, parent int
	zombie      bool
	suspended   bool // by SIGSTOP or the like
}

// descendants lists the processes below this one, parents first, without the spared ones and what is below them.
func descendants(spared []process) []process {
	entries, _ := os.ReadDir("/proc") // Run has checked that it can be read
	children := map[int][]process{}
	for _, entry := range entries {
		p, ok := readProcess(entry.Name())
		if ok && !slices.ContainsFunc(spared, func(other process) bool { return other.pid == p.pid }) {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	found := children[os.Getpid()]
	for i := 0; i < len(found); i++ {
		pid := found[i].pid
		found = append(found, children[pid]...)
		delete(children, pid)
	}
	return found
}

// readProcess parses /proc/PID/stat: "PID (NAME) STATE PARENT …", where NAME may contain anything.
func readProcess(name string) (p process, ok bool) {
	pid, err := strconv.Atoi(name)
	if err != nil {
		return p, false
	}
	stat, err := os.ReadFile("/proc/" + name + "/stat")
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if err != nil || len(fields) < 2 {
		return p, false
	}
	parent, err := strconv.Atoi(string(fields[1]))
	state := string(fields[0])
	return process{pid: pid, parent: parent, zombie: state == "Z", suspended: state == "T"}, err == nil
}

func signalAll(processes []process, signal syscall.Signal) {
	for _, p := range processes {
		_ = syscall.Kill(p.pid, signal) // it may have ended meanwhile
	}
}
