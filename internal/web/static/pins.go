package static

import (
	"hash/maphash"
	"net/http"
	"net/url"
	"time"

	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/netx/exchange"
)

const (
	// pinned is how long a browser may take to fetch what belongs to a page.
	pinned = 30 * time.Second
	// maxPins is how many page views are remembered.
	maxPins = 16_384
)

// pins remember at which write of its bucket a page was shown, and to whom. Its style, scripts and pictures, which the
// browser fetches after it, are then shown as they were at that write, also when a deploy came between. So no page
// mixes two releases, and one whose files are gone by now is whole all the same.
type pins struct {
	cache lru.Cache[uint64, pin] // by the hash of the visitor and the page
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
	p.cache.Put(visitor(c.r, c.site.Bucket.ID, c.host, c.r.URL.Path), pin{seq, time.Now()})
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
	found, ok := p.cache.Get(visitor(c.r, c.site.Bucket.ID, c.host, u.Path))
	if !ok || found.seq >= c.revision.seq || time.Since(found.at) > pinned {
		return 0
	}
	return found.seq
}
