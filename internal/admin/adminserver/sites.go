package adminserver

import (
	"context"
	"log/slog"
	"net/http"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/web/site"
)

func (s *Server) toSite(ctx context.Context, v catalog.View, one *site.Site) (out admin.Site, err error) {
	b := one.Bucket
	out = admin.Site{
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

func (s *Server) toRelease(name string, r *site.Release) admin.Release {
	return admin.Release{
		Number: r.Number, Time: r.Time, Message: r.Message, Files: r.Files, Changed: r.Changed, Deleted: r.Deleted,
		URL: s.o.SiteURL(r.Label() + "--" + s.o.Sites.Host(name)),
	}
}

func (s *Server) listSites(r *http.Request) (admin.SiteList, error) {
	v, account, err := optionalAccount(r.Context(), s.o.Catalog, r.URL.Query().Get("account"))
	if err != nil {
		return admin.SiteList{}, err
	}
	all, err := s.o.Sites.All(r.Context(), account)
	if err != nil {
		return admin.SiteList{}, err
	}
	l := admin.SiteList{Sites: []admin.Site{}}
	for _, one := range all {
		shown, err := s.toSite(r.Context(), v, one)
		if err != nil {
			return admin.SiteList{}, err
		}
		l.Sites = append(l.Sites, shown)
	}
	return l, nil
}

func (s *Server) createSite(r *http.Request, n admin.NewSite) (admin.Site, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.Site{}, err
	}
	a, err := findAccount(v, n.Account)
	if err != nil {
		return admin.Site{}, err
	}
	if _, err := s.o.Sites.CreateWithDomains(r.Context(), siteRequester(r), n.Name, a.ID, n.Domains...); err != nil {
		return admin.Site{}, err
	}
	if subject, _ := s.bucketSubject(r.Context(), n.Name); isOfMember(subject) { // it may have been a private folder
		s.writeAudit(r, administered(admin.OpCreateSite.Endpoint, subject))
	}
	return s.siteNow(r.Context(), n.Name)
}

// siteRequester is privileged: the routes about sites take an operator or an administrator.
func siteRequester(r *http.Request) site.Requester {
	return site.Requester{Actor: operator(r), Privileged: true}
}

// siteNow shows a site as it is now.
func (s *Server) siteNow(ctx context.Context, name string) (admin.Site, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return admin.Site{}, err
	}
	one, err := s.o.Sites.Site(ctx, name)
	if err != nil {
		return admin.Site{}, err
	}
	return s.toSite(ctx, v, one)
}

func (s *Server) getSite(r *http.Request) (admin.Site, error) {
	return s.siteNow(r.Context(), r.PathValue("site"))
}

func (s *Server) changeSite(r *http.Request, ch admin.SiteChange) (admin.Site, error) {
	ctx, name := r.Context(), r.PathValue("site")
	for _, domain := range ch.AddDomains {
		if _, err := s.o.Sites.AddDomain(ctx, siteRequester(r), name, domain); err != nil {
			return admin.Site{}, err
		}
	}
	for _, domain := range ch.RemoveDomains {
		if _, err := s.o.Sites.RemoveDomain(ctx, operator(r), name, domain); err != nil {
			return admin.Site{}, err
		}
	}
	var err error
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
		return admin.Site{}, err
	}
	return s.siteNow(ctx, name)
}

func (s *Server) deleteSite(r *http.Request) error {
	name := r.PathValue("site")
	if r.URL.Query().Get("confirm") != name {
		return invalid("say confirm=%s: all files of the site are deleted, with its earlier releases", name)
	}
	return s.o.Sites.Delete(r.Context(), name)
}

func (s *Server) listSiteFiles(r *http.Request) (admin.SiteFiles, error) {
	one, err := s.o.Sites.Site(r.Context(), r.PathValue("site"))
	if err != nil {
		return admin.SiteFiles{}, err
	}
	o := store.ListOptions{After: r.URL.Query().Get("after"), Max: 10_000}
	page, err := s.o.Objects.List(r.Context(), one.Bucket, o)
	if err != nil {
		return admin.SiteFiles{}, err
	}
	l := admin.SiteFiles{Files: []admin.SiteFile{}, Next: page.Next}
	for i := range page.Entries {
		e := &page.Entries[i]
		l.Files = append(l.Files, admin.SiteFile{Path: e.Key, Size: e.Size, ETag: e.ETag})
	}
	return l, nil
}

func (s *Server) listReleases(r *http.Request) (admin.ReleaseList, error) {
	name := r.PathValue("site")
	one, err := s.o.Sites.Site(r.Context(), name)
	if err != nil {
		return admin.ReleaseList{}, err
	}
	all, err := s.o.Sites.Releases(r.Context(), one)
	l := admin.ReleaseList{Releases: []admin.Release{}}
	for i := range all {
		l.Releases = append(l.Releases, s.toRelease(name, &all[i]))
	}
	return l, err
}

func (s *Server) rollbackSite(r *http.Request, to admin.Rollback) (admin.Release, error) {
	name := r.PathValue("site")
	made, err := s.o.Sites.Rollback(r.Context(), name, to.Release)
	if err != nil {
		return admin.Release{}, err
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

func (s *Server) takeDeploy(r *http.Request) (made admin.Release, err error) {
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
