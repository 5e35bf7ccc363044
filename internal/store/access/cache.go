package access

import "sync"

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
	mu struct {
		sync.RWMutex
		bytes   int
		entries map[string]map[string]any // by name, then by text
	}
}

// cached parses a document, or gives what it became before. Those that cannot be parsed are not kept.
func cached[T any](c *Cache, name string, text []byte, parse func([]byte) (T, error)) (T, error) {
	if c == nil {
		return parse(text)
	}
	c.mu.RLock()
	value, ok := c.mu.entries[name][string(text)]
	c.mu.RUnlock()
	if ok {
		return value.(T), nil
	}
	parsed, err := parse(text)
	if err == nil {
		c.put(name, string(text), parsed)
	}
	return parsed, err
}

// put keeps a document. When there is no room, all others go: documents that are asked for are soon there again.
func (c *Cache) put(name, text string, value any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.mu.entries[name][text]; ok {
		return
	}
	size := len(text) + cacheEntryBytes
	if c.mu.entries == nil || c.mu.bytes+size > cacheBytesMax {
		c.mu.entries, c.mu.bytes = make(map[string]map[string]any), 0
	}
	if c.mu.entries[name] == nil {
		c.mu.entries[name] = make(map[string]any)
	}
	c.mu.entries[name][text] = value
	c.mu.bytes += size
}
