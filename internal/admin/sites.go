package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/web/site"
)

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

func (s *Server) toSite(ctx context.Context, v catalog.View, one *site.Site) (out Site, err error) {
	b := one.Bucket
	out = Site{
		Name: b.Name, Created: b.Created, URL: s.o.SiteURL(s.o.Sites.Host(b.Name)), Domains: one.Domains,
		Password: one.Password != "", Frozen: one.Frozen,
	}
	if out.Domains == nil {
		out.Domains = []string{}
	}
	if out.Account, err = accountName(v, b.Account); err != nil {
		return out, err
	}
	stats, err := s.o.Store.Stats(ctx, b)
	out.Files, out.Bytes = stats.Objects, stats.Bytes
	return out, err
}

func (s *Server) toRelease(name string, r *site.Release) Release {
	return Release{
		Number: r.Number, Time: r.Time, Message: r.Message, Files: r.Files, Changed: r.Changed, Deleted: r.Deleted,
		URL: s.o.SiteURL(r.Label() + "--" + s.o.Sites.Host(name)),
	}
}

func (s *Server) listSites(r *http.Request) (any, error) {
	v, account, err := optionalAccount(r.Context(), s.o.Catalog, r.URL.Query().Get("account"))
	if err != nil {
		return nil, err
	}
	all, err := s.o.Sites.All(r.Context(), account)
	if err != nil {
		return nil, err
	}
	l := SiteList{Sites: []Site{}}
	for _, one := range all {
		shown, err := s.toSite(r.Context(), v, one)
		if err != nil {
			return nil, err
		}
		l.Sites = append(l.Sites, shown)
	}
	return l, nil
}

func (s *Server) createSite(r *http.Request) (any, error) {
	n, err := body[NewSite](r)
	if err != nil {
		return nil, err
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	a, err := findAccount(v, n.Account)
	if err != nil {
		return nil, err
	}
	if _, err := s.o.Sites.CreateWithDomains(r.Context(), siteRequester(r), n.Name, a.ID, n.Domains...); err != nil {
		return nil, err
	}
	return s.siteNow(r.Context(), n.Name)
}

// siteRequester is privileged: the routes about sites take an operator or an administrator.
func siteRequester(r *http.Request) site.Requester {
	return site.Requester{Actor: operator(r), Privileged: true}
}

// siteNow shows a site as it is now.
func (s *Server) siteNow(ctx context.Context, name string) (any, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	one, err := s.o.Sites.Site(ctx, name)
	if err != nil {
		return nil, err
	}
	return s.toSite(ctx, v, one)
}

func (s *Server) getSite(r *http.Request) (any, error) {
	return s.siteNow(r.Context(), r.PathValue("site"))
}

func (s *Server) changeSite(r *http.Request) (any, error) {
	ch, err := body[SiteChange](r)
	if err != nil {
		return nil, err
	}
	ctx, name := r.Context(), r.PathValue("site")
	for _, domain := range ch.AddDomains {
		if _, err := s.o.Sites.AddDomain(ctx, siteRequester(r), name, domain); err != nil {
			return nil, err
		}
	}
	for _, domain := range ch.RemoveDomains {
		if _, err := s.o.Sites.RemoveDomain(ctx, operator(r), name, domain); err != nil {
			return nil, err
		}
	}
	if ch.Password != nil {
		_, err = s.o.Sites.SetPassword(ctx, name, *ch.Password)
	}
	switch {
	case err != nil || ch.Frozen == nil:
	case *ch.Frozen == "":
		_, err = s.o.Sites.Thaw(ctx, name)
	default:
		_, err = s.o.Sites.Freeze(ctx, name, *ch.Frozen)
	}
	if err != nil {
		return nil, err
	}
	return s.siteNow(ctx, name)
}

func (s *Server) deleteSite(r *http.Request) (any, error) {
	name := r.PathValue("site")
	if r.URL.Query().Get("confirm") != name {
		return nil, invalid("say confirm=%s: all files of the site are deleted, with its earlier releases", name)
	}
	return nil, s.o.Sites.Delete(r.Context(), name)
}

func (s *Server) listSiteFiles(r *http.Request) (any, error) {
	one, err := s.o.Sites.Site(r.Context(), r.PathValue("site"))
	if err != nil {
		return nil, err
	}
	o := store.ListOptions{After: r.URL.Query().Get("after"), Max: 10_000}
	page, err := s.o.Objects.List(r.Context(), one.Bucket, o)
	if err != nil {
		return nil, err
	}
	l := SiteFiles{Files: []SiteFile{}, Next: page.Next}
	for i := range page.Entries {
		e := &page.Entries[i]
		l.Files = append(l.Files, SiteFile{e.Key, e.Size, e.ETag})
	}
	return l, nil
}

func (s *Server) listReleases(r *http.Request) (any, error) {
	name := r.PathValue("site")
	one, err := s.o.Sites.Site(r.Context(), name)
	if err != nil {
		return nil, err
	}
	all, err := s.o.Sites.Releases(r.Context(), one)
	l := ReleaseList{Releases: []Release{}}
	for i := range all {
		l.Releases = append(l.Releases, s.toRelease(name, &all[i]))
	}
	return l, err
}

func (s *Server) rollbackSite(r *http.Request) (any, error) {
	to, err := body[Rollback](r)
	if err != nil {
		return nil, err
	}
	name := r.PathValue("site")
	made, err := s.o.Sites.Rollback(r.Context(), name, to.Release)
	if err != nil {
		return nil, err
	}
	return s.toRelease(name, made), nil
}

// deploySite takes in a deploy: a form whose first part is the plan, and whose others are the contents in its order.
func (s *Server) deploySite() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		made, err := s.takeDeploy(r)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		s.log.LogAttrs(r.Context(), slog.LevelInfo, "site deployed", slog.String("request_id", requestID(r.Context())),
			slog.String("site", r.PathValue("site")), slog.Uint64("release", made.Number))
		writeJSON(w, http.StatusOK, made)
	})
}

func (s *Server) takeDeploy(r *http.Request) (made Release, err error) {
	form, err := r.MultipartReader()
	if err != nil {
		return made, invalid("send a form: its first part is the plan, the others are the files")
	}
	plan, next, err := site.ReadForm(form)
	if err != nil {
		return made, err
	}
	name := r.PathValue("site")
	one, err := s.o.Sites.Deploy(r.Context(), name, plan, next)
	if err != nil {
		return made, err
	}
	return s.toRelease(name, one), nil
}

func sitePath(name string) string { return "/v1/sites/" + url.PathEscape(name) }

// CreateSite makes a site.
func (c *Client) CreateSite(ctx context.Context, n NewSite) (one Site, err error) {
	return one, c.call(ctx, http.MethodPost, "/v1/sites", nil, n, &one)
}

// Site looks up a site.
func (c *Client) Site(ctx context.Context, name string) (one Site, err error) {
	return one, c.call(ctx, http.MethodGet, sitePath(name), nil, nil, &one)
}

// Sites lists the sites of an account, or all when it is empty.
func (c *Client) Sites(ctx context.Context, account string) ([]Site, error) {
	var l SiteList
	return l.Sites, c.call(ctx, http.MethodGet, "/v1/sites", url.Values{"account": {account}}, nil, &l)
}

// ChangeSite changes a site.
func (c *Client) ChangeSite(ctx context.Context, name string, ch SiteChange) (one Site, err error) {
	return one, c.call(ctx, http.MethodPatch, sitePath(name), nil, ch, &one)
}

// DeleteSite deletes a site with all that it ever had.
func (c *Client) DeleteSite(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, sitePath(name), url.Values{"confirm": {name}}, nil, nil)
}

// SiteFiles lists the files of a site.
func (c *Client) SiteFiles(ctx context.Context, name string) ([]SiteFile, error) {
	return pages(func(after string) ([]SiteFile, string, error) {
		var l SiteFiles
		err := c.call(ctx, http.MethodGet, sitePath(name)+"/files", url.Values{"after": {after}}, nil, &l)
		return l.Files, l.Next, err
	})
}

// Releases lists the releases of a site, the newest first.
func (c *Client) Releases(ctx context.Context, name string) ([]Release, error) {
	var l ReleaseList
	err := c.call(ctx, http.MethodGet, sitePath(name)+"/releases", nil, nil, &l)
	return l.Releases, err
}

// RollbackSite makes a site what it was in a release; 0: in the one before.
func (c *Client) RollbackSite(ctx context.Context, name string, release uint64) (r Release, err error) {
	return r, c.call(ctx, http.MethodPost, sitePath(name)+"/rollback", nil, Rollback{release}, &r)
}

// DeploySite sends a deploy. open gives the content of the n-th file of the plan.
func (c *Client) DeploySite(
	ctx context.Context, name string, plan *site.Plan, open func(n int) (io.ReadCloser, error),
) (made Release, err error) {
	form, kind := site.Form(plan, open)
	defer func() { _ = form.Close() }()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base+sitePath(name)+"/deploys", form)
	if err != nil {
		return made, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", kind)
	resp, err := (&http.Client{}).Do(req) // which waits for as long as it takes
	if err != nil {
		if cause, local := errors.AsType[*site.FileError](err); local {
			return made, cause
		}
		return made, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer func() { _ = resp.Body.Close() }()
	raw, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	switch {
	case err != nil:
		return made, fmt.Errorf("read the answer of %s: %w", c.base, err)
	case resp.StatusCode >= 300:
		return made, answered(resp, raw)
	default:
		return made, json.Unmarshal(raw, &made)
	}
}
