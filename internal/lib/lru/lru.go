// Package lru is a cache that is bounded by the total cost of its entries and evicts the least recently used first.
//
// Whoever can add entries can evict all others. State that must survive a flood, such as the counters of a login
// throttle, does not belong in it.
package lru

import "sync"

// Cache maps keys to values. It is safe for concurrent use and must not be copied after its first use. Set the fields
// before that; a literal such as Cache[string, int]{MaxCost: 100} is ready, and allocates nothing until it is filled.
type Cache[K comparable, V any] struct {
	// MaxCost bounds the total cost of the entries. The entry that was added last is kept even if it alone costs more:
	// a caller that does not want this does not add it.
	MaxCost int64
	// Cost weighs an entry when it is added, usually in bytes. If it is nil each entry costs 1, and MaxCost is a count.
	Cost func(K, V) int64

	mu struct {
		sync.Mutex
		entries        map[K]*cacheEntry[K, V]
		newest, oldest *cacheEntry[K, V]
		cost           int64
	}
}

type cacheEntry[K comparable, V any] struct {
	key          K
	value        V
	cost         int64
	newer, older *cacheEntry[K, V]
}

// Get returns the value of key, and marks it as used.
func (c *Cache[K, V]) Get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.getLocked(key)
}

// Put adds or replaces the value of key, and evicts other entries until the cache is within its bound.
func (c *Cache[K, V]) Put(key K, value V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.putLocked(key, value)
}

// GetOrCreate returns the value of key, adding the result of create if there is none. Concurrent callers get the same
// value. create runs under the cache's lock, so it must be quick and must not call the cache.
func (c *Cache[K, V]) GetOrCreate(key K, create func() V) V {
	c.mu.Lock()
	defer c.mu.Unlock()
	value, ok := c.getLocked(key)
	if !ok {
		value = create()
		c.putLocked(key, value)
	}
	return value
}

// Delete removes the entry of key, if there is one.
func (c *Cache[K, V]) Delete(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.mu.entries[key]; e != nil {
		c.removeLocked(e)
	}
}

// DeleteFunc removes the entries whose keys match. match runs under the cache's lock, once for each entry.
func (c *Cache[K, V]) DeleteFunc(match func(K) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.mu.entries {
		if match(key) {
			c.removeLocked(e)
		}
	}
}

// Clear removes all entries.
func (c *Cache[K, V]) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.mu.entries)
	c.mu.newest, c.mu.oldest = nil, nil
	c.mu.cost = 0
}

// Len returns the number of entries.
func (c *Cache[K, V]) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.mu.entries)
}

// TotalCost returns the sum of the costs of the entries.
func (c *Cache[K, V]) TotalCost() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.cost
}

func (c *Cache[K, V]) getLocked(key K) (value V, ok bool) {
	e := c.mu.entries[key]
	if e == nil {
		return value, false
	}
	if e != c.mu.newest {
		c.unlinkLocked(e)
		c.linkNewestLocked(e)
	}
	return e.value, true
}

func (c *Cache[K, V]) putLocked(key K, value V) {
	e := &cacheEntry[K, V]{key: key, value: value, cost: 1}
	if c.Cost != nil {
		e.cost = c.Cost(key, value)
	}
	if old := c.mu.entries[key]; old != nil {
		c.removeLocked(old)
	}
	for c.mu.oldest != nil && c.mu.cost+e.cost > c.MaxCost {
		c.removeLocked(c.mu.oldest)
	}
	if c.mu.entries == nil {
		c.mu.entries = make(map[K]*cacheEntry[K, V])
	}
	c.mu.entries[key] = e
	c.mu.cost += e.cost
	c.linkNewestLocked(e)
}

func (c *Cache[K, V]) removeLocked(e *cacheEntry[K, V]) {
	c.unlinkLocked(e)
	delete(c.mu.entries, e.key)
	c.mu.cost -= e.cost
}

func (c *Cache[K, V]) linkNewestLocked(e *cacheEntry[K, V]) {
	e.newer, e.older = nil, c.mu.newest
	if e.older != nil {
		e.older.newer = e
	} else {
		c.mu.oldest = e
	}
	c.mu.newest = e
}

func (c *Cache[K, V]) unlinkLocked(e *cacheEntry[K, V]) {
	if e.newer != nil {
		e.newer.older = e.older
	} else {
		c.mu.newest = e.older
	}
	if e.older != nil {
		e.older.newer = e.newer
	} else {
		c.mu.oldest = e.newer
	}
}
