package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"grange/internal/admin"
	"grange/internal/lib/kv"
	"grange/internal/lib/phrase"
)

const (
	growthEvery = 6 * time.Hour // between two samples
	growthKept  = 60            // samples: two weeks
	growthOver  = 7 * 24 * time.Hour
	growthLeast = 12 * time.Hour           // that the samples must span, to say anything
	growthMax   = 2 * 365 * 24 * time.Hour // nobody knows what will be then
	growthLook  = 10 * time.Minute
	sampleSize  = 16
)

// growth remembers how much content this node had in the last days. It is kept in the node's database, so that it
// survives restarts.
type growth struct {
	n  *node
	mu struct {
		sync.Mutex
		samples []sample // oldest first
	}
}

type sample struct {
	at   time.Time
	used int64
}

// growthKey holds a version, 1, and for each sample Unix seconds and bytes, 8 bytes each.
var growthKey = kv.NodeSpace().Key([]byte{'u'})

// run takes samples until ctx ends.
func (g *growth) run(ctx context.Context) error {
	raw, err := g.n.meta.Get(growthKey)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		return err
	}
	g.mu.Lock()
	g.mu.samples = decodeSamples(raw)
	g.mu.Unlock()
	tick := time.NewTicker(growthLook)
	defer tick.Stop()
	for {
		if err := g.take(time.Now(), g.n.space(time.Now()).Used); err != nil {
			g.n.log.LogAttrs(ctx, slog.LevelWarn, "disk usage could not be saved", slog.Any("error", err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// take adds a sample when one is due.
func (g *growth) take(now time.Time, used int64) error {
	g.mu.Lock()
	// the clock was wrong
	samples := slices.DeleteFunc(slices.Clone(g.mu.samples), func(s sample) bool { return s.at.After(now) })
	if n := len(samples); n > 0 && now.Sub(samples[n-1].at) < growthEvery {
		g.mu.Unlock()
		return nil
	}
	samples = append(samples, sample{now, used})
	g.mu.samples = samples[max(0, len(samples)-growthKept):]
	raw := encodeSamples(g.mu.samples)
	g.mu.Unlock()
	b := g.n.meta.NewWriteBatch()
	return errors.Join(b.Set(growthKey, raw), b.Commit(false), b.Close()) // losing one does no harm
}

func encodeSamples(samples []sample) []byte {
	raw := []byte{1}
	for _, s := range samples {
		raw = binary.BigEndian.AppendUint64(raw, uint64(s.at.Unix()))
		raw = binary.BigEndian.AppendUint64(raw, uint64(s.used))
	}
	return raw
}

// decodeSamples reads what encodeSamples wrote. What it does not know is no loss.
func decodeSamples(raw []byte) (samples []sample) {
	if len(raw) == 0 || raw[0] != 1 {
		return nil
	}
	for raw = raw[1:]; len(raw) >= sampleSize; raw = raw[sampleSize:] {
		samples = append(samples, sample{
			time.Unix(int64(binary.BigEndian.Uint64(raw)), 0),
			int64(binary.BigEndian.Uint64(raw[8:])),
		})
	}
	return samples
}

// full is when so much room will be used up, if it goes on as in the last days; nil: that is not in sight.
func (g *growth) full(now time.Time, used, room int64) *time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.IndexFunc(g.mu.samples, func(s sample) bool { return now.Sub(s.at) <= growthOver })
	if i < 0 {
		return nil
	}
	from := g.mu.samples[i]
	passed, grown := now.Sub(from.at), used-from.used
	if passed < growthLeast || grown <= 0 {
		return nil
	}
	left := float64(passed) * float64(room) / float64(grown)
	if left > float64(growthMax) {
		return nil
	}
	return new(now.Add(time.Duration(left)))
}

// space is how full this node is with content.
func (n *node) space(now time.Time) admin.NodeSpace {
	s := admin.NodeSpace{Node: n.dir.node.String(), Disks: n.diskCapacity()}
	for _, d := range n.blocks.Stats() {
		s.Used += d.Live
		s.Room += max(0, d.Space.Free-d.Reserve+d.Garbage)
	}
	if given := n.members.State().Nodes[n.dir.node].Capacity; given > 0 && given-s.Used < s.Room {
		s.Room, s.Capped = max(0, given-s.Used), true
	}
	s.Full = n.growth.full(now, s.Used, s.Room)
	return s
}

// placeFindings tell that this node promises more than its disks hold, or hardly anything of it.
func (n *node) placeFindings(time.Time) []admin.Finding {
	given, disks := n.members.State().Nodes[n.dir.node].Capacity, n.diskCapacity()
	if !isMuch(given, disks) && (given >= capacityLeast || capacityDoubt(given, disks) == "") {
		return nil
	}
	return []admin.Finding{admin.Found(admin.Degraded, "capacity-odd", phrase.Bytes(given), phrase.Bytes(disks)).
		Advise("do.correct-capacity", n.dir.node.Short())}
}

// capacityLeast is a capacity below which somebody mistyped it, where the disks hold much more.
const capacityLeast = 1 << 30

// isMuch tells that a capacity is more than the disks hold; a little more is how sizes are rounded.
func isMuch(given, disks int64) bool { return disks > 0 && given > disks+disks/10 }

// capacityDoubt tells that a capacity is hardly what was meant; empty: it may be.
func capacityDoubt(given, disks int64) string {
	switch {
	case given == 0 || disks == 0:
		return ""
	case isMuch(given, disks):
		return fmt.Sprintf("its capacity is to be %s, and its disks hold only %s", bytesOf(given), bytesOf(disks))
	case given < disks/20:
		return fmt.Sprintf("its capacity is to be %s of the %s that its disks hold: is that what you mean?", bytesOf(given),
			bytesOf(disks))
	}
	return ""
}

// layoutFindings tell what of the nodes' capacity a layout cannot use, and why.
func layoutFindings(l admin.Layout) (all []admin.Finding) {
	zones, offered := map[string]int64{}, int64(0)
	for _, n := range l.Nodes {
		if n.Capacity > 0 {
			zones[n.Zone] += n.Capacity
			offered += n.Capacity
		}
	}
	if l.Copies == 0 || l.Partitions == 0 || len(zones) == 0 {
		return nil
	}
	smallest := ""
	for z, c := range zones {
		if smallest == "" || c < zones[smallest] || c == zones[smallest] && z < smallest {
			smallest = z
		}
	}
	inUse := l.Usable * int64(l.Copies)
	why := phrase.New("smallest-zone", smallest, phrase.Bytes(zones[smallest]), l.Copies)
	if l.Copies > 1 && inUse < offered/2 {
		f := admin.Found(admin.Healthy, "capacity-unused", phrase.Bytes(inUse), phrase.Bytes(offered), why)
		if inUse < offered/20 { // nobody means that
			f = f.Advise("do.look-at-capacity")
			f.State = admin.Degraded
		}
		all = append(all, f)
	}
	for _, n := range l.Nodes {
		switch who := phrase.New("node.zone", n.ID.Short(), n.Zone); {
		case n.Capacity == 0 || n.Partitions > 0:
		case n.Capacity < l.PartitionBytes:
			all = append(all, admin.Found(admin.Healthy, "node-unused.small", who, phrase.Bytes(n.Capacity),
				phrase.Bytes(l.PartitionBytes)).About(n.ID.String()))
		default:
			all = append(all, admin.Found(admin.Healthy, "node-unused.zones", who, why).About(n.ID.String()))
		}
	}
	return all
}

func bytesOf(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
