package checksum

import (
	"slices"
	"sync"
)

// stepBlocks is how many blocks are hashed before somebody else may join: 32 KiB take some 50 µs, for which the runtime
// cannot interrupt them.
const stepBlocks = 512

// lanes computes the MD5 sums of several contents together. Whoever waits for a sum does the work, for all that have
// something to hash by then; what nobody waits for is left to gather.
var lanes struct {
	sync.Mutex
	open    int        // contents that are being hashed
	waiting []*laneMD5 // those with input that nobody works on
	room    int        // how many more could join those who are at work
}

// laneMD5 is the MD5 sum of one large content, as a hash.Hash. Its methods belong to one goroutine at a time, but wait,
// which many may call.
type laneMD5 struct {
	rest  []byte // less than a block, until more comes
	size  int64
	added int // inputs so far

	// Guarded by the mutex of lanes, but for the state while somebody works on it.
	state   md5State
	inputs  [][]byte // whole blocks, in order
	done    int      // inputs that are hashed
	running bool
	changed sync.Cond
}

// newLane is nil where this machine has no such instructions.
func newLane() *laneMD5 {
	if !hasLanes {
		return nil
	}
	m := &laneMD5{state: md5Start, rest: make([]byte, 0, md5Block), changed: sync.Cond{L: &lanes}}
	lanes.Lock()
	defer lanes.Unlock()
	lanes.open++
	return m
}

// close waits for what reads the caller's memory.
func (m *laneMD5) close() {
	m.wait(m.added)
	lanes.Lock()
	defer lanes.Unlock()
	lanes.open--
}

// add takes p, which must stay as it is until wait returns for the number that add returns.
func (m *laneMD5) add(p []byte) int {
	m.size += int64(len(p))
	if len(m.rest) > 0 {
		n := min(md5Block-len(m.rest), len(p))
		m.rest, p = append(m.rest, p[:n]...), p[n:]
		if len(m.rest) == md5Block {
			m.push(slices.Clone(m.rest))
			m.rest = m.rest[:0]
		}
	}
	if whole := len(p) &^ (md5Block - 1); whole > 0 {
		m.push(p[:whole])
		p = p[whole:]
	}
	m.rest = append(m.rest, p...)
	return m.added
}

func (m *laneMD5) push(p []byte) {
	lanes.Lock()
	defer lanes.Unlock()
	m.added++
	m.inputs = append(m.inputs, p)
	if !m.running && len(m.inputs) == 1 {
		lanes.waiting = append(lanes.waiting, m)
	}
	if lanes.room == 0 && worthwhile(len(lanes.waiting)) {
		go func() {
			lanes.Lock()
			defer lanes.Unlock()
			work(nil, func(together int) bool { return !worthwhile(together) })
		}()
	}
}

// worthwhile tells whether so many at a time are worth starting before anybody waits for them.
func worthwhile(together int) bool { return together >= min(lanes.open, lanesMax) }

// wait returns when the first n inputs are hashed.
func (m *laneMD5) wait(n int) {
	lanes.Lock()
	defer lanes.Unlock()
	m.waitLocked(n)
}

func (m *laneMD5) waitLocked(n int) {
	for m.done < n {
		if m.running || lanes.room > 0 {
			m.changed.Wait()
			continue
		}
		work(m, func(int) bool { return m.done >= n })
	}
}

// work hashes what waits, first before all, until enough says so of the number that are hashed together. The mutex is
// held, but not while hashing.
func work(first *laneMD5, enough func(together int) bool) {
	var group []*laneMD5
	join := func(i int) {
		m := lanes.waiting[i]
		lanes.waiting = slices.Delete(lanes.waiting, i, i+1)
		m.running = true
		group = append(group, m)
	}
	if first != nil {
		join(slices.Index(lanes.waiting, first))
	}
	for {
		for len(group) < lanesMax && len(lanes.waiting) > 0 {
			join(0)
		}
		if len(group) == 0 || enough(len(group)) {
			break
		}
		wakeWaiting() // there was no room for them
		hashStep(group)
		group = slices.DeleteFunc(group, func(m *laneMD5) bool {
			m.running = len(m.inputs) > 0
			return !m.running
		})
	}
	for _, m := range group {
		m.running = false
		lanes.waiting = append(lanes.waiting, m)
	}
	wakeWaiting()
}

// wakeWaiting tells those who wait for what nobody works on that they have to do it.
func wakeWaiting() {
	for _, m := range lanes.waiting {
		m.changed.Broadcast()
	}
}

// hashStep hashes as much of each input as the shortest has, within bounds.
func hashStep(group []*laneMD5) {
	states, inputs := make([]*md5State, len(group)), make([][]byte, len(group))
	blocks := stepBlocks
	for i, m := range group {
		states[i], inputs[i] = &m.state, m.inputs[0]
		blocks = min(blocks, len(inputs[i])/md5Block)
	}
	room := lanesMax - len(group)
	lanes.room += room
	lanes.Unlock()
	md5Together(states, inputs, blocks)
	lanes.Lock()
	lanes.room -= room
	for i, m := range group {
		if m.inputs[0] = inputs[i][blocks*md5Block:]; len(m.inputs[0]) == 0 {
			m.inputs[0] = nil
			m.inputs = m.inputs[1:]
			m.done++
			m.changed.Broadcast()
		}
	}
}

// Write implements io.Writer.
func (m *laneMD5) Write(p []byte) (int, error) {
	m.wait(m.add(p))
	return len(p), nil
}

// Sum implements hash.Hash.
func (m *laneMD5) Sum(to []byte) []byte {
	m.wait(m.added)
	return append(to, md5End(m.state, m.rest, m.size)...)
}

// Reset implements hash.Hash.
func (m *laneMD5) Reset() {
	m.wait(m.added)
	m.state, m.rest, m.size = md5Start, m.rest[:0], 0
}

// Size implements hash.Hash.
func (m *laneMD5) Size() int { return 16 }

// BlockSize implements hash.Hash.
func (m *laneMD5) BlockSize() int { return md5Block }
