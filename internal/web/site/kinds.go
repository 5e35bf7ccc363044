package site

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
	"grange/internal/store/lifecycle"
)

var (
	domainOwners = db.RawSetting(domainSetting)
	frozenNames  = db.RawSetting(frozenSetting)
)

// Kinds declares what a site has besides its files.
func (s *Sites) Kinds() userdata.Kinds {
	return userdata.Kinds{{
		Name: "site", Title: "Sites' domains, passwords and earlier releases",
		Storage: userdata.Storage{
			Settings: []db.Schema{domainOwners, frozenNames}, Documents: []string{document, websiteDocument},
			Rows: userdata.RowsIn(userdata.ClientBuckets, releases, releaseTable),
		},
		Holdings: userdata.HoldingsFunc(s.holdings),
		Grants:   userdata.NotApplicable("a site is made to be public; a folder that S3 has made one is a bucket's grant"),
		Download: userdata.DownloadFunc(s.download),
		Export:   userdata.PartlyExported("the earlier releases"),
		Restore:  userdata.LeftOut("a site's files are restored, but not published"),
		Erase:    userdata.EraseFunc(s.erase),
	}}
}

// WasCreatedAsSite reports whether a bucket was made or configured by this package, and not only by S3.
func WasCreatedAsSite(b *catalog.Bucket) bool {
	return b.Config[document] != nil || bytes.Contains(b.Config[lifecycle.Document], []byte(releasesRule))
}

// sitesOf lists the sites of an owner whose account may be gone.
func sitesOf(o userdata.Owner) (all []*Site, _ error) {
	buckets, err := o.Buckets()
	for _, b := range buckets {
		one, err := Read(b)
		if errors.Is(err, ErrNoSite) {
			continue
		}
		all = append(all, cmp.Or(one, &Site{Bucket: b})) // one with damaged settings still has its files
	}
	return all, err
}

func (s *Sites) holdings(_ context.Context, o userdata.Owner) (all []userdata.Holding, _ error) {
	sites, err := sitesOf(o)
	for _, one := range sites {
		if one.Trash != nil && !o.IsGroup {
			continue
		}
		all = append(all, userdata.Holding{
			Type: userdata.Site, ID: fmt.Sprint(one.Bucket.ID), Public: true, NeedsAccount: true,
			Name: strings.Join(append([]string{one.Bucket.Name}, one.Domains...), ", "),
			HandOver: func(ctx context.Context, _ people.Actor, to userdata.Owner) error {
				if err := s.o.People.TransferBucket(ctx, one.Bucket, to); err != nil {
					return err
				}
				return s.ResumeAll(ctx, to.Account) // it may have been suspended with its former owner
			},
		})
	}
	return all, err
}

func (s *Sites) download(_ context.Context, a *userdata.Archive) error {
	sites, err := sitesOf(a.Owner)
	if err != nil || len(sites) == 0 {
		return err
	}
	hosts := map[string][]string{}
	for _, one := range sites {
		hosts[one.Bucket.Name] = append([]string{s.Host(one.Bucket.Name)}, one.Domains...)
	}
	return a.AddJSON("sites.json", hosts)
}

// erase takes an owner's sites offline, since Object Lock may keep their files, and frees their domains.
func (s *Sites) erase(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	sites, err := sitesOf(o)
	for _, one := range sites {
		err = errors.Join(err, s.o.Store.SetDocument(ctx, one.Bucket, websiteDocument, nil),
			frozenNames.Set(ctx, s.o.Catalog, one.Bucket.Name, nil))
	}
	return errors.Join(err, domainOwners.Scan(o.Catalog, "", func(row db.Row[[]byte]) (err error) {
		if b, _ := confirmedOwnerOf(o.Catalog, row.Key); b != nil && b.Account == o.Account {
			_, err = domainOwners.Swap(ctx, s.o.Catalog, row.Key, nil, row.Revision)
		}
		return err
	}))
}
