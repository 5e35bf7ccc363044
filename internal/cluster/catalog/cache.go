package catalog

import (
	"errors"
	"strings"
	"sync"

	"grange/internal/lib/lru"
)

const (
	cacheBytesMax = 8 << 20
	entryBytes    = 512 // of a decoded record without what grows
	grantBytes    = 64  // of one decoded grant
)

// cache keeps decoded keys, buckets and settings, which each request looks up. What it holds was read at one revision
// of the catalog or later; it answers only a reader who sees just that revision, so that a change is seen at once.
type cache struct {
	mu struct {
		sync.RWMutex
		revision uint64
		entries  lru.Cache[cacheKey, cacheEntry]
	}
}

type cacheKey struct {
	kind byte
	name string
	of   any // a nil pointer of the value's type
}

type cacheEntry struct {
	value any
	bytes int
}

func newCache() *cache {
	c := new(cache)
	c.mu.entries.MaxCost = cacheBytesMax
	c.mu.entries.Cost = func(_ cacheKey, e cacheEntry) int64 { return int64(e.bytes) }
	return c
}

// cached answers from the view's cache, or loads and keeps. load also tells the bytes beyond entryBytes. The revision
// is read before the record: the record is at least as new, and should it be newer, the next reader sees a newer
// revision and does not take it.
func cached[T any](v View, kind byte, name string, load func() (*T, int, error)) (*T, error) {
	if v.cache == nil {
		value, _, err := load()
		return orNil(value, err)
	}
	revision, err := v.Revision()
	if err != nil {
		return nil, err
	}
	key := cacheKey{kind, name, (*T)(nil)}
	if value, ok := v.cache.get(revision, key); ok {
		return value.(*T), nil
	}
	value, bytes, err := load()
	if err != nil {
		return nil, err
	}
	v.cache.put(revision, key, cacheEntry{value, entryBytes + 2*len(name) + bytes})
	return value, nil
}

// CachesSetting reports whether DecodedSetting keeps what it decodes. Secrets are kept in the clear, as
// those of access keys are, but never KMS keys: a destroyed one must not linger.
func (v View) CachesSetting(name string) bool {
	return v.cache != nil && !strings.HasPrefix(name, KeySettings)
}

// DecodedSetting returns what decode makes of a setting, and keeps that until the catalog changes. The result is
// shared, and must not be changed. decode gets nil if there is no such setting; for one T it is always the same
// function.
func DecodedSetting[T any](v View, name string, decode func(*Setting) *T) (*T, error) {
	if !v.CachesSetting(name) {
		v.cache = nil
	}
	return cached(v, 's', name, func() (*T, int, error) {
		s, err := v.Setting(name)
		if errors.Is(err, ErrNotFound) {
			return decode(nil), 0, nil
		}
		if err != nil {
			return nil, 0, err
		}
		return decode(&s), 3 * len(s.Value), nil // the stored bytes, and about twice as many decoded
	})
}

func orNil[T any](value *T, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	return value, nil
}

func (c *cache) get(revision uint64, key cacheKey) (any, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.mu.revision != revision {
		return nil, false
	}
	e, ok := c.mu.entries.Get(key)
	return e.value, ok
}

// put keeps e. A newer revision empties the cache; what was read at an older one is not kept.
func (c *cache) put(revision uint64, key cacheKey, e cacheEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if revision < c.mu.revision || e.bytes > cacheBytesMax/4 {
		return
	}
	if revision > c.mu.revision {
		c.mu.entries.Clear()
		c.mu.revision = revision
	}
	c.mu.entries.Put(key, e)
}
