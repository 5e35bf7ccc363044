package garageapi

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/web/site"
	"grange/internal/web/website"
)

// In Garage, a website answers at each of its bucket's global aliases. In Grange a site has a list of domains, so that
// members cannot take a domain by naming a bucket. Calls of this API, which are an operator's, keep the two in step.

type websitePages struct {
	IndexDocument string  `json:"indexDocument"`
	ErrorDocument *string `json:"errorDocument"`
}

type websiteChange struct {
	Enabled       bool    `json:"enabled"`
	IndexDocument *string `json:"indexDocument"`
	ErrorDocument *string `json:"errorDocument"`
}

// readSite returns nil for a bucket that is no website. The bucket must have its documents.
func readSite(b *catalog.Bucket) (*site.Site, error) {
	s, err := site.Read(b)
	if errors.Is(err, site.ErrNoSite) {
		return nil, nil
	}
	return s, err
}

func websitePagesOf(b *catalog.Bucket) (*websitePages, error) {
	s, err := readSite(b)
	if s == nil {
		return nil, err
	}
	pages := new(websitePages)
	if s.Website.Index != nil {
		pages.IndexDocument = s.Website.Index.Suffix
	}
	if s.Website.Error != nil {
		pages.ErrorDocument = &s.Website.Error.Key
	}
	return pages, nil
}

func (a *API) changeWebsite(r *http.Request, b *catalog.Bucket, change *websiteChange) error {
	switch {
	case change.Enabled && change.IndexDocument == nil:
		return badRequest("Please specify indexDocument when enabling website access.")
	case change.Enabled:
		return a.enableWebsite(r, b, change)
	case change.IndexDocument != nil || change.ErrorDocument != nil:
		return badRequest("Cannot specify indexDocument or errorDocument when disabling website access.")
	}
	if s, err := readSite(b); s == nil {
		return err
	}
	if _, err := a.removeDomains(r, b, b.GlobalNames()...); err != nil {
		return err
	}
	return a.storeWebsite(r, b, "")
}

// enableWebsite keeps the routing rules that S3 clients have set.
func (a *API) enableWebsite(r *http.Request, b *catalog.Bucket, change *websiteChange) error {
	config := website.Config{Index: &website.Index{Suffix: *change.IndexDocument}}
	if change.ErrorDocument != nil && *change.ErrorDocument != "" {
		config.Error = &website.ErrorPage{Key: *change.ErrorDocument}
	}
	old, err := readSite(b)
	if err != nil {
		return err
	}
	if old != nil {
		config.Rules = old.Website.Rules
	}
	document, err := xml.Marshal(config)
	if err != nil {
		return fmt.Errorf("encode the website configuration: %w", err)
	}
	if err := a.storeWebsite(r, b, string(document)); err != nil {
		return err
	}
	return a.addDomains(r, b, b.GlobalNames()...)
}

func (a *API) storeWebsite(r *http.Request, b *catalog.Bucket, document string) error {
	if err := a.SetSetting(r.Context(), b, string(admin.WebsiteSetting), document); err != nil {
		return err
	}
	a.gate.Audit(r, audit.Entry{Action: audit.BucketConfigured, Name: b.Name, Detail: string(admin.WebsiteSetting)})
	return nil
}

// addDomains makes a bucket's website, if it has one, answer at those of the aliases that can be domains.
func (a *API) addDomains(r *http.Request, stale *catalog.Bucket, aliases ...string) error {
	b, err := a.readBucket(r.Context(), stale.HexID()) // its name and its documents may just have changed
	if err != nil {
		return err
	}
	s, err := readSite(b)
	if s == nil {
		return err
	}
	for _, alias := range aliases {
		if _, err := a.Sites.DomainName(b.Name, alias); err != nil || slices.Contains(s.Domains, alias) {
			continue
		}
		_, err := a.Sites.AddDomain(r.Context(), site.Requester{Actor: a.gate.Actor(r), Privileged: true}, b.Name, alias)
		if err != nil {
			return fmt.Errorf("serve the website at %s: %w", alias, err)
		}
	}
	return nil
}

// removeDomains takes those of the aliases from a bucket's website that are its domains, and returns them.
func (a *API) removeDomains(r *http.Request, b *catalog.Bucket, aliases ...string) (removed []string, _ error) {
	s, err := readSite(b)
	if s == nil {
		return nil, err
	}
	for _, alias := range aliases {
		if !slices.Contains(s.Domains, alias) {
			continue
		}
		if _, err := a.Sites.RemoveDomain(r.Context(), a.gate.Actor(r), b.Name, alias); err != nil {
			return removed, fmt.Errorf("free the domain %s: %w", alias, err)
		}
		removed = append(removed, alias)
	}
	return removed, nil
}
