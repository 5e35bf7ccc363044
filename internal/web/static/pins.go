package static

import (
	"hash/maphash"
	"net/http"
	"net/url"
	"sync"
	"time"

	"grange/internal/lib/id"
	"grange/internal/netx/exchange"
)

const (
	// pinned is how long a browser may take to fetch what belongs to a page.
	pinned = 30 * time.Second
	// pinsMax is how many pages are remembered for it, twice.
	pinsMax = 8192
)

// pins remember at which write of its bucket a page was shown, and to whom. Its style, scripts and pictures, which the
// browser fetches after it, are then shown as they were at that write, also when a deploy came between. So no page
// mixes two releases, and one whose files are gone by now is whole all the same.
type pins struct {
	mu          sync.Mutex
	newer, past map[uint64]pin // by the hash of the visitor and the page
}

type pin struct {
	seq uint64
	at  time.Time
}

var seed = maphash.MakeSeed()

// visitor tells one visitor's page from others. Two that share an address and a browser are one: then the later page
// counts.
func visitor(r *http.Request, b id.Bucket, host, path string) uint64 {
	return maphash.Comparable(seed, [6]string{
		exchange.Address(r), r.UserAgent(), r.Header.Get("Accept-Language"), b.String(), host, path,
	})
}

// set remembers a page, or something that may have parts of its own, such as a style.
func (p *pins) set(c *call) {
	seq := c.at
	if seq == 0 {
		seq = c.revision.seq
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.newer) >= pinsMax || p.newer == nil {
		p.newer, p.past = make(map[uint64]pin, pinsMax), p.newer
	}
	p.newer[visitor(c.r, c.site.Bucket.ID, c.host, c.r.URL.Path)] = pin{seq, time.Now()}
}

// of is the write behind which nothing may be shown for the request, since it is for a part of a page; 0: there is
// none.
func (p *pins) of(c *call) uint64 {
	from := c.r.Referer()
	if from == "" || c.r.Header.Get("Sec-Fetch-Mode") == "navigate" || c.r.Header.Get("Sec-Fetch-Dest") == "document" {
		return 0
	}
	u, err := url.Parse(from)
	if err != nil || u.Host != c.r.Host {
		return 0
	}
	k := visitor(c.r, c.site.Bucket.ID, c.host, u.Path)
	p.mu.Lock()
	defer p.mu.Unlock()
	found, ok := p.newer[k]
	if !ok {
		found, ok = p.past[k]
	}
	if !ok || found.seq >= c.revision.seq || time.Since(found.at) > pinned {
		return 0
	}
	return found.seq
}
