package access

import (
	"sync"

	"grange/internal/lib/lru"
)

const (
	// cacheBytesMax bounds the documents that a Cache keeps, by their length in bytes. What they become in memory is some
	// ten times that.
	cacheBytesMax = 1 << 20
	// cacheEntryBytes is what a document costs besides its length.
	cacheEntryBytes = 128
)

// Cache keeps documents that were parsed, by their name and their whole text, so that what it gives is never that of
// another text. It may be used concurrently. The zero value is ready; a nil Cache keeps nothing.
type Cache struct {
	setUp     sync.Once
	documents lru.Cache[documentKey, any]
}

type documentKey struct{ name, text string }

// cached parses a document, or gives what it became before. Those that cannot be parsed are not kept.
func cached[T any](c *Cache, name string, text []byte, parse func([]byte) (T, error)) (T, error) {
	if c == nil {
		return parse(text)
	}
	c.setUp.Do(func() {
		c.documents.MaxCost = cacheBytesMax
		c.documents.Cost = func(k documentKey, _ any) int64 { return int64(len(k.text)) + cacheEntryBytes }
	})
	key := documentKey{name, string(text)}
	if value, ok := c.documents.Get(key); ok {
		return value.(T), nil
	}
	parsed, err := parse(text)
	if err == nil {
		c.documents.Put(key, parsed)
	}
	return parsed, err
}
