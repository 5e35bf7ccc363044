package static

import (
	"container/list"
	"errors"
	"io"
	"sync"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/web/site"
)

// revision is the state of a bucket's objects: while it is the same, so are they.
type revision struct {
	seq      uint64 // 0: nothing is known
	versions int64
}

// file is a file of a site at one moment, or that there is none. It is read-only.
type file struct {
	found   bool
	version object.Version
	content []byte // nil: it is too large to be kept
	rules   any    // what a file with rules says
}

// fileKey names a file; encoding is how its content is compressed, or "".
type fileKey struct {
	bucket   id.Bucket
	key      string
	encoding string
}

type entry struct {
	fileKey
	*file

	revision revision // at which the file was this one
}

const (
	// entryBytes is about what an entry takes besides its key and its content.
	entryBytes = 512
	// partOfMemory is the part of the memory that one content may take.
	partOfMemory = 8
)

// files are those that were shown lately, within a bound of memory.
type files struct {
	max int64
	mu  struct {
		sync.Mutex
		entries map[fileKey]*list.Element // of *entry
		order   list.List                 // the one that was shown last first
		bytes   int64
	}
}

func newFiles(memory int64) *files {
	f := &files{max: memory}
	f.mu.entries = map[fileKey]*list.Element{}
	return f
}

// largest is up to which size a content is kept.
func (f *files) largest() int64 { return f.max / partOfMemory }

func weight(e *entry) int64 { return entryBytes + int64(len(e.key)) + int64(len(e.content)) }

// get is what is remembered of a file, and whether that holds at the revision.
func (f *files) get(k fileKey, at revision) (*file, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	e, ok := f.mu.entries[k]
	if !ok {
		return nil, false
	}
	f.mu.order.MoveToFront(e)
	have := e.Value.(*entry)
	return have.file, at.seq > 0 && have.revision == at
}

// put remembers a file as it is at a revision.
func (f *files) put(k fileKey, one *file, at revision) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if old, ok := f.mu.entries[k]; ok {
		f.dropLocked(old)
	}
	e := &entry{k, one, at}
	f.mu.entries[k] = f.mu.order.PushFront(e)
	f.mu.bytes += weight(e)
	for f.mu.bytes > f.max {
		f.dropLocked(f.mu.order.Back())
	}
}

func (f *files) forget(k fileKey) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if old, ok := f.mu.entries[k]; ok {
		f.dropLocked(old)
	}
}

func (f *files) dropLocked(e *list.Element) {
	gone := f.mu.order.Remove(e).(*entry)
	delete(f.mu.entries, gone.fileKey)
	f.mu.bytes -= weight(gone)
}

// readSites remembers what the documents of buckets say, as long as the catalog gives the same record.
type readSites struct {
	mu sync.Mutex
	of map[id.Bucket]*site.Site
}

// sitesKnown is how many sites are remembered.
const sitesKnown = 10_000

func (s *readSites) read(b *catalog.Bucket) (*site.Site, error) {
	s.mu.Lock()
	have := s.of[b.ID]
	s.mu.Unlock()
	if have != nil && have.Bucket == b {
		return have, nil
	}
	one, err := site.Read(b)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.of) >= sitesKnown {
		clear(s.of)
	}
	s.of[b.ID] = one
	return one, nil
}

// file looks a file up, as it was at the moment that the call shows.
func (c *call) file(key string) (*file, error) {
	if key == "" || len(key) > object.KeyMax {
		return new(file), nil
	}
	k := fileKey{bucket: c.site.Bucket.ID, key: key}
	f, holds := c.server.files.get(k, c.revision)
	if f == nil {
		f, holds = c.server.absent.get(k, c.revision)
	}
	if !holds {
		var err error
		if f, err = c.load(key, f); err != nil {
			return nil, err
		}
		c.server.remember(k, f, c.revision)
	}
	if c.at == 0 || f.found && f.version.Seq <= c.at {
		return f, nil
	}
	return c.earlier(key)
}

func (s *Server) remember(k fileKey, f *file, at revision) {
	to, other := s.absent, s.files
	if f.found {
		to, other = other, to
	}
	other.forget(k)
	to.put(k, f, at)
}

// load looks up the latest version of a file. What is known of it need not be read again.
func (c *call) load(key string, known *file) (*file, error) {
	o, err := c.store.Head(c.ctx, c.site.Bucket, key, nil)
	if errors.Is(err, store.ErrNoObject) {
		return new(file), nil
	}
	if err != nil {
		return nil, err
	}
	defer o.Close()
	if known != nil && known.found && known.version.Seq == o.Seq {
		return known, nil
	}
	return c.read(o)
}

// read reads the content if it is small enough to be kept.
func (c *call) read(o *store.Object) (*file, error) {
	f := &file{found: true, version: o.Version}
	if o.Size > c.server.files.largest() {
		return f, nil
	}
	if err := o.Unlock(store.Opener{Account: c.site.Bucket.Account}); err != nil {
		return nil, err
	}
	body, err := o.Open(c.ctx, 0, o.Size)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	f.content = make([]byte, o.Size)
	_, err = io.ReadFull(body, f.content)
	return f, err
}

// earlier looks a file up as it was after the write that the call shows as the last one.
func (c *call) earlier(key string) (*file, error) {
	for q := (object.VersionsQuery{Prefix: key, Max: 100}); ; {
		page, err := c.store.ListVersions(c.ctx, c.site.Bucket, q)
		if err != nil {
			return nil, err
		}
		for i := range page.Entries {
			e := &page.Entries[i]
			switch {
			case e.Key != key || e.ID.Seq() <= c.at && e.DeleteMarker:
				return new(file), nil
			case e.ID.Seq() > c.at:
				continue
			}
			o, err := c.store.Head(c.ctx, c.site.Bucket, key, &e.ID)
			if err != nil {
				return nil, err
			}
			defer o.Close()
			return c.read(o)
		}
		if !page.Truncated {
			return new(file), nil
		}
		q.KeyMarker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}
