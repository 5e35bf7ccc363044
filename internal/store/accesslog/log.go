package accesslog

import (
	"bytes"
	"crypto/rand"
	"sync"
	"time"

	"grange/internal/lib/id"
)

const (
	// waitingMax is how many bytes of lines may wait on a node.
	waitingMax = 8 << 20
	// batchMax is how large an object should become: one that has reached it wants to be written.
	batchMax = 1 << 20
)

// Log keeps the lines of a node's requests until somebody writes them. It may be used concurrently.
type Log struct {
	region string
	full   func()
	mu     struct {
		sync.Mutex
		batches map[batchKey]*Batch
		size    int
		dropped uint64
	}
}

// batchKey keeps lines apart that do not go into one object. The configuration is there as it is stored.
type batchKey struct {
	bucket id.Bucket
	config string
	day    int64
}

// Batch is what becomes one object.
type Batch struct {
	Source Source
	Bucket id.Bucket
	Config []byte // as it is stored
	Day    time.Time
	Lines  []byte
}

// New makes a Log. full is called when there is enough for an object; it must not block.
func New(region string, full func()) *Log {
	l := &Log{region: region, full: full}
	l.mu.batches = make(map[batchKey]*Batch)
	return l
}

// lines are buffers in which a line is put together.
var lines = sync.Pool{New: func() any { return new([]byte) }}

// Add takes a line for the log of a bucket that is configured so. One that does not fit any more is dropped.
func (l *Log) Add(b id.Bucket, owner id.Account, name string, config []byte, r *Record) {
	buffer := lines.Get().(*[]byte)
	defer lines.Put(buffer)
	source := Source{owner.String(), l.region, name}
	*buffer = r.line(*buffer, source)
	if l.add(batchKey{b, string(config), r.Time.Unix() / 86400}, source, r.Time, *buffer) {
		l.full()
	}
}

func (l *Log) add(k batchKey, s Source, at time.Time, line []byte) (full bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.size+len(line) > waitingMax {
		l.mu.dropped += uint64(bytes.Count(line, []byte{'\n'}))
		return false
	}
	batch := l.mu.batches[k]
	if batch == nil {
		batch = &Batch{Source: s, Bucket: k.bucket, Config: []byte(k.config), Day: at}
		l.mu.batches[k] = batch
	}
	before := len(batch.Lines)
	batch.Lines = append(batch.Lines, line...)
	l.mu.size += len(line)
	return before < batchMax && len(batch.Lines) >= batchMax
}

// Take gives all that waits.
func (l *Log) Take() (all []*Batch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.mu.batches {
		all = append(all, b)
	}
	clear(l.mu.batches)
	l.mu.size = 0
	return all
}

// Return takes back what could not be written now, as far as there is room.
func (l *Log) Return(b *Batch) {
	l.add(batchKey{b.Bucket, string(b.Config), b.Day.Unix() / 86400}, b.Source, b.Day, b.Lines)
}

// Dropped is how many lines found no room.
func (l *Log) Dropped() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.dropped
}

// Key names the object that the batch becomes.
func (b *Batch) Key(c *Config, now time.Time) string {
	return c.Key(b.Source, b.Day, now, rand.Text()[:16])
}
