package static

import (
	"errors"
	"io"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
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

const (
	// entryBytes is about what an entry takes besides its key and its content.
	entryBytes = 512
	// partOfMemory is the part of the memory that one content may take.
	partOfMemory = 8
)

// maxCachedSites is how many parsed sites are kept.
const maxCachedSites = 10_000

// fileCache holds the files that were served lately, within a bound of memory.
type fileCache struct {
	entries lru.Cache[fileKey, cachedFile]
}

type cachedFile struct {
	*file

	revision revision // of the bucket when the file was read
}

func newFileCache(maxBytes int64) *fileCache {
	f := new(fileCache)
	f.entries.MaxCost = maxBytes
	f.entries.Cost = func(k fileKey, e cachedFile) int64 { return entryBytes + int64(len(k.key)+len(e.content)) }
	return f
}

// largest is the size up to which a content is cached.
func (f *fileCache) largest() int64 { return f.entries.MaxCost / partOfMemory }

// get returns the cached file, or nil, and whether it is current at the revision.
func (f *fileCache) get(k fileKey, at revision) (_ *file, isCurrent bool) {
	e, ok := f.entries.Get(k)
	return e.file, ok && at.seq > 0 && e.revision == at
}

func (f *fileCache) put(k fileKey, one *file, at revision) { f.entries.Put(k, cachedFile{one, at}) }

// readSite parses the documents of a bucket. The result is cached for as long as the catalog returns the same record.
func (s *Server) readSite(b *catalog.Bucket) (*site.Site, error) {
	if cached, ok := s.sites.Get(b.ID); ok && cached.Bucket == b {
		return cached, nil
	}
	parsed, err := site.Read(b)
	if err != nil {
		return nil, err
	}
	s.sites.Put(b.ID, parsed)
	return parsed, nil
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
	other.entries.Delete(k)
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
