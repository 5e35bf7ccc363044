package site

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
)

// listedDomains are the domains in a bucket's own site settings; none if these cannot be read.
func listedDomains(b *catalog.Bucket) []string {
	var s Settings
	if json.Unmarshal(b.Config[document], &s) != nil {
		return nil
	}
	return s.Domains
}

func listsDomain(b *catalog.Bucket, domain string) bool {
	return slices.Contains(listedDomains(b), domain)
}

// confirmedOwnerOf is ownerOf if that bucket lists the domain too, and else ErrNoSite. A restore before format 6 may
// have given the stored id to another bucket.
func confirmedOwnerOf(v catalog.View, domain string) (*catalog.Bucket, error) {
	b, err := ownerOf(v, domain)
	if err == nil && !listsDomain(b, domain) {
		return nil, ErrNoSite
	}
	return b, err
}

// DetachedDomain is a domain that a site lists, and that leads to no site since a restore. AddDomain repairs it.
type DetachedDomain struct{ Site, Domain string }

// DetachedDomains lists the detached domains by the names of their sites.
func DetachedDomains(v catalog.View) (all []DetachedDomain, _ error) {
	dangling := map[string]bool{}
	err := v.EachSetting(domainSetting, func(s catalog.Setting) error {
		domain := strings.TrimPrefix(s.Name, domainSetting)
		if _, err := confirmedOwnerOf(v, domain); !errors.Is(err, ErrNoSite) {
			return err
		}
		dangling[domain] = true
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("check the domains of sites: %w", err)
	}
	for page, more := (catalog.Page{}), len(dangling) > 0; more; more = page.After != "" {
		buckets, next, err := v.Buckets(page)
		if err != nil {
			return nil, fmt.Errorf("list the buckets: %w", err)
		}
		for i := range buckets {
			b, err := v.Bucket(buckets[i].ID)
			if err != nil {
				return nil, fmt.Errorf("read bucket %s: %w", buckets[i].Name, err)
			}
			for _, domain := range listedDomains(b) {
				if dangling[domain] {
					all = append(all, DetachedDomain{Site: b.Name, Domain: domain})
				}
			}
		}
		page.After = next
	}
	return all, nil
}
