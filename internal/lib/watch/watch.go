// Package watch wakes who waits for a change in the state of a consensus group.
//
// A state machine names what each command changes by a topic, a hash of whatever it likes. The topics are told when the
// change can be read on this node, and not before: a [Watch] that is woken finds it. Who waits opens the watch first,
// then reads, and then waits; so nothing is missed in between. Being woken is a hint to read again, and no more: two
// things may share a topic, and when it is not known what changed everybody is woken.
//
// The topics of the last changes are kept for nodes that have no replica, which ask for them by [Hub.Since].
package watch

import (
	"context"
	"math/rand/v2"
	"sync"

	"grange/internal/lib/id"
)

// keepMax is how many topics of a group are kept for other nodes. Who asks too late is told that anything may have
// changed.
const keepMax = 4096

// Hub knows the watches of one node. Make it with New.
type Hub struct {
	boot uint64 // of this process: places of another one mean nothing
	mu   struct {
		sync.Mutex
		groups map[id.Group]*group
	}
}

// group is what happens in one consensus group. It is there once somebody was interested, or something changed.
type group struct {
	applied  []change // that cannot be read yet, in the order of the log
	replaced uint64   // the index of a snapshot that the state is going to come from: what it changes is not known
	watches  map[uint64]map[*Watch]struct{}
	kept     []uint64      // topics of the last changes
	next     uint64        // place behind the last of them
	grown    chan struct{} // closed with the next one; nil: nobody waits for it
}

type change struct{ index, topic uint64 }

// New returns a hub without watches.
func New() *Hub {
	h := &Hub{boot: rand.Uint64() | 1}
	h.mu.groups = map[id.Group]*group{}
	return h
}

func (h *Hub) groupLocked(g id.Group) *group {
	one := h.mu.groups[g]
	if one == nil {
		one = &group{watches: map[uint64]map[*Watch]struct{}{}, next: 1}
		h.mu.groups[g] = one
	}
	return one
}

// Changed notes a topic of the command at that place of the group's log. It is told with [Hub.Applied].
func (h *Hub) Changed(g id.Group, index, topic uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	one := h.groupLocked(g)
	one.applied = append(one.applied, change{index, topic})
}

// Replaced notes that the state of a group is about to be replaced as a whole by that of a log index. What came before
// may still be applied meanwhile.
func (h *Hub) Replaced(g id.Group, index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	one := h.groupLocked(g)
	one.replaced = max(one.replaced, index)
}

// Applied tells what changed: the state of the group, as it can be read here, is that of the log index now.
func (h *Hub) Applied(g id.Group, index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	one := h.mu.groups[g]
	if one == nil {
		return
	}
	if one.replaced > 0 && index >= one.replaced {
		one.replaced = 0
		one.wakeAll()
		one.next += keepMax + 1 // whoever asks for what came before is too late
		one.kept = nil
		one.tell()
	}
	n := 0
	for n < len(one.applied) && one.applied[n].index <= index {
		one.keep(one.applied[n].topic)
		n++
	}
	if n > 0 {
		one.applied = append(one.applied[:0], one.applied[n:]...)
		one.tell()
	}
}

// keep wakes the watches of a topic, and notes it for other nodes.
func (g *group) keep(topic uint64) {
	for w := range g.watches[topic] {
		w.wakeLocked()
	}
	if len(g.kept) == keepMax {
		g.kept = append(g.kept[:0], g.kept[keepMax/2:]...)
	}
	g.kept = append(g.kept, topic)
	g.next++
}

func (g *group) wakeAll() {
	for _, watches := range g.watches {
		for w := range watches {
			w.wakeLocked()
		}
	}
}

// tell lets go on who waits in Since.
func (g *group) tell() {
	if g.grown != nil {
		close(g.grown)
		g.grown = nil
	}
}

// Watch waits for changes of one topic. It belongs to one goroutine at a time, and must be closed.
type Watch struct {
	hub   *Hub
	group id.Group
	topic uint64

	// The lock of the hub guards what follows.
	changed bool
	tell    func()
}

// Open begins to watch a topic of a group.
func (h *Hub) Open(g id.Group, topic uint64) *Watch {
	w := &Watch{hub: h, group: g, topic: topic}
	h.mu.Lock()
	defer h.mu.Unlock()
	one := h.groupLocked(g)
	if one.watches[topic] == nil {
		one.watches[topic] = map[*Watch]struct{}{}
	}
	one.watches[topic][w] = struct{}{}
	return w
}

// Changed tells whether there was a change since it was asked last.
func (w *Watch) Changed() bool {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	changed := w.changed
	w.changed = false
	return changed
}

// Tell has f called once, as soon as Changed would say so. Everybody waits for f: it returns at once, and calls nothing
// of the hub. There is no channel, since thousands may wait.
func (w *Watch) Tell(f func()) {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	if w.tell = f; w.changed {
		w.wakeLocked()
	}
}

// Close ends the watch.
func (w *Watch) Close() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	one := w.hub.mu.groups[w.group]
	delete(one.watches[w.topic], w)
	if len(one.watches[w.topic]) == 0 {
		delete(one.watches, w.topic)
	}
}

func (w *Watch) wakeLocked() {
	w.changed = true
	if f := w.tell; f != nil {
		w.tell = nil
		f()
	}
}

// Told tells whether it was this process whose News had the place: what they told can be read here.
func (h *Hub) Told(boot uint64) bool { return boot == h.boot }

// Watched tells whether anybody watches the group.
func (h *Hub) Watched(g id.Group) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	one := h.mu.groups[g]
	return one != nil && len(one.watches) > 0
}

// Wake wakes the watches of the topics, and with all those of the whole group: for changes that were heard of from
// another node.
func (h *Hub) Wake(g id.Group, topics []uint64, all bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	one := h.mu.groups[g]
	switch {
	case one == nil:
	case all:
		one.wakeAll()
	default:
		for _, topic := range topics {
			for w := range one.watches[topic] {
				w.wakeLocked()
			}
		}
	}
}

// Place is a place among the changes of a group on one node. The zero Place is before all.
type Place struct{ Boot, Next uint64 }

// News is what changed behind a place.
type News struct {
	Topics []uint64
	All    bool // it is not known any more what changed
	Place  Place
}

// Since waits until something changed behind the place, or ctx ends. From the zero Place, or one of another process, it
// returns at once, with the place to go on from.
func (h *Hub) Since(ctx context.Context, g id.Group, after Place) News {
	for {
		news, grown := h.since(g, after)
		if news.All || len(news.Topics) > 0 {
			return news
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return news
		}
	}
}

func (h *Hub) since(g id.Group, after Place) (News, <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	one := h.groupLocked(g)
	news := News{Place: Place{h.boot, one.next}}
	switch behind := one.next - after.Next; {
	case after.Boot != h.boot || after.Next > one.next || behind > uint64(len(one.kept)):
		news.All = true
	case behind > 0:
		news.Topics = append(news.Topics, one.kept[uint64(len(one.kept))-behind:]...)
	case one.grown == nil:
		one.grown = make(chan struct{})
	}
	return news, one.grown
}
