//go:build cluster

package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// appWriteTimeout is how long a client waits for one write, before it tries the next number.
const appWriteTimeout = 15 * time.Second

// acknowledgedWrite is a numbered write that an application has confirmed.
type acknowledgedWrite struct {
	number       int
	site         string // of the client
	began, ended time.Time
}

// appClients are one client at each site, which makes numbered writes through that site's node. So the client at a
// site that is cut off or paused still reaches the program's former holder.
type appClients struct {
	h    *hosting
	stop func()

	mu struct {
		sync.Mutex

		writes  []acknowledgedWrite
		lastErr map[string]error
	}
}

// startClients has each client write to an application, until stop is called.
func (h *hosting) startClients(app *installedApp) *appClients {
	ctx, cancel := context.WithCancel(h.t.Context())
	var running sync.WaitGroup
	c := &appClients{h: h, stop: func() {
		cancel()
		running.Wait()
	}}
	c.mu.lastErr = map[string]error{}
	h.t.Cleanup(c.stop)
	for _, s := range siteNames {
		running.Go(func() {
			for ctx.Err() == nil {
				w := acknowledgedWrite{number: int(app.counter.Add(1)), site: s, began: time.Now()}
				writeCtx, cancelWrite := context.WithTimeout(ctx, appWriteTimeout)
				c.record(w, app.write(writeCtx, s, w.number))
				cancelWrite()
				time.Sleep(app.interval)
			}
		})
	}
	return c
}

func (c *appClients) record(w acknowledgedWrite, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.lastErr[w.site] = err
	if err == nil {
		w.ended = time.Now()
		c.mu.writes = append(c.mu.writes, w)
	}
}

// acknowledged returns the numbers of all acknowledged writes.
func (c *appClients) acknowledged() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	var numbers []int
	for _, w := range c.mu.writes {
		numbers = append(numbers, w.number)
	}
	return numbers
}

// awaitWrites waits until each of the sites' clients has a write acknowledged that began after since. It returns when
// the first of them was acknowledged.
func (c *appClients) awaitWrites(sites []string, since time.Time) time.Time {
	c.h.t.Helper()
	var times []time.Time
	for _, s := range sites {
		c.h.w.Await("a write at "+s+" is acknowledged", func() error {
			c.mu.Lock()
			defer c.mu.Unlock()
			at := slices.IndexFunc(c.mu.writes, func(w acknowledgedWrite) bool { return w.site == s && w.began.After(since) })
			if at < 0 {
				return errors.Join(errors.New("none yet"), c.mu.lastErr[s])
			}
			times = append(times, c.mu.writes[at].ended)
			return nil
		})
	}
	return slices.MinFunc(times, time.Time.Compare)
}
