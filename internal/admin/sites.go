package admin

import "time"

// Site is what visitors find under a name.
type Site struct {
	Name    string    `json:"name"`
	Account string    `json:"account"`
	Created time.Time `json:"created"`
	// URL is where visitors find it; empty: the node that was asked shows no sites.
	URL      string   `json:"url,omitempty"`
	Domains  []string `json:"domains"`  // of its own
	Password bool     `json:"password"` // visitors are asked for one
	Frozen   string   `json:"frozen,omitempty"`
	Files    int64    `json:"files"`
	Bytes    int64    `json:"bytes"` // with what is kept of earlier releases
}

// SiteList is all sites, by name.
type SiteList struct {
	Sites []Site `json:"sites"`
}

// NewSite makes a site.
type NewSite struct {
	Name    string   `json:"name"`
	Account string   `json:"account"`
	Domains []string `json:"domains,omitempty"`
}

// SiteChange changes a site; what is left out stays.
type SiteChange struct {
	AddDomains    []string `json:"add_domains,omitempty"`
	RemoveDomains []string `json:"remove_domains,omitempty"`
	// Password is what visitors are asked for; empty: they are not.
	Password *string `json:"password,omitempty"`
	// Frozen is why the site is not shown any more; empty: it is shown again.
	Frozen *string `json:"frozen,omitempty"`
}

// SiteFile is a file of a site.
type SiteFile struct {
	Path string `json:"path"`
	Size int64  `json:"size"`
	ETag string `json:"etag"` // the MD5 of its content, in most cases
}

// SiteFiles is a page of the files of a site, by path.
type SiteFiles struct {
	Files []SiteFile `json:"files"`
	Next  string     `json:"next,omitempty"`
}

// Release is a state of a site that one can go back to.
type Release struct {
	Number  uint64    `json:"number"`
	Time    time.Time `json:"time"`
	Message string    `json:"message,omitempty"`
	Files   int64     `json:"files"`
	Changed int       `json:"changed"`
	Deleted int       `json:"deleted"`
	URL     string    `json:"url,omitempty"` // at which it can always be seen, by those who know it
}

// ReleaseList is the releases of a site, the newest first.
type ReleaseList struct {
	Releases []Release `json:"releases"`
}

// Rollback makes a site what it was.
type Rollback struct {
	Release uint64 `json:"release"` // its number; 0: the one before the present one
}
