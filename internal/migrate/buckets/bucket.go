package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// bucketSync moves one bucket.
type bucketSync struct {
	*syncer
	from   *sourceBucket
	item   string // for the report
	record *ledgerRecord
	// here is the bucket in the cluster. Its name is empty in the preview of a new bucket.
	here admin.BucketDetails
	// siteDomains maps the domains of the cluster's sites to their buckets. Only a preview has it.
	siteDomains map[string]string
	// acl is from.ACL with the account IDs of this cluster.
	acl *admin.BucketACL
	// refusesACLs is set once a fact that restricts access control lists could not be written.
	refusesACLs bool
}

func (s *syncer) syncBuckets(ctx context.Context, buckets []*sourceBucket) error {
	siteDomains, err := s.previewSiteDomains(ctx)
	if err != nil {
		return err
	}
	err = forEach(ctx, maxParallelBuckets, buckets, func(ctx context.Context, from **sourceBucket) error {
		b := &bucketSync{
			syncer: s, from: *from, item: "bucket " + (*from).Name, record: s.records[bucketRecords][(*from).ID],
			siteDomains: siteDomains,
		}
		return s.reportFailure(b.item, b.sync(ctx))
	})
	if err != nil || len(s.source.config.Only) > 0 {
		return err
	}
	gone := maps.Clone(s.records[bucketRecords])
	for _, b := range buckets {
		delete(gone, b.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(gone)) {
		if record := gone[id]; record.Source == s.source.name && !record.Pending {
			s.run.Notice("bucket "+record.Name, "the source no longer has it; it is not deleted here")
		}
	}
	return nil
}

func (s *syncer) previewSiteDomains(ctx context.Context) (map[string]string, error) {
	owners := map[string]string{}
	if s.run.Mode != migrate.Preview {
		return owners, nil
	}
	sites, err := migrate.Call(ctx, s.run.Target, func(c *adminclient.Client) ([]admin.Site, error) {
		return c.Sites(ctx, "")
	})
	for _, site := range sites {
		for _, domain := range site.Domains {
			owners[domain] = site.Name
		}
	}
	return owners, err
}

// sync sets what decides about access and encryption before any content is there. The quota comes last, since a source
// may hold more than its quota allows.
func (b *bucketSync) sync(ctx context.Context) error {
	if b.isBlocked("account " + b.from.Account) {
		return errors.New("its account did not move")
	}
	isNew, err := b.findOrCreate(ctx)
	if err != nil || b.isBlocked(b.item) {
		return err
	}
	b.acl = b.mapBucketACL(b.item+": "+aclFact, b.from.ACL)
	if b.here.Name == "" { // a preview
		if err := b.previewNewFacts(ctx); err != nil {
			return err
		}
		return b.syncContents(ctx)
	}
	m := b.factMerge(ctx, func(name string) bool { return name == quotaFact })
	changed, err := b.mergeFacts(ctx, m)
	if err != nil {
		return err
	}
	b.refusesACLs = slices.ContainsFunc(m.failed, restrictsACLs)
	if slices.Contains(m.failed, passwordFact) {
		return errors.New("its contents stay behind, since they would be shown without the site's password")
	}
	if err := b.reportFailure(b.item+": contents", b.syncContents(ctx)); err != nil {
		return err
	}
	quotaChanged, err := b.mergeFacts(ctx, b.factMerge(ctx, func(name string) bool { return name != quotaFact }))
	if err == nil {
		b.countMerged("buckets", isNew, changed || quotaChanged)
	}
	return err
}

// lookUp reads the bucket in the cluster: by its Garage ID, which outlasts its names, or else by name.
func (b *bucketSync) lookUp(ctx context.Context, c *adminclient.Client) (here admin.BucketDetails, err error) {
	if id := b.from.garageID(); id != "" {
		if here, err = c.BucketDetails(ctx, id); !errors.Is(err, errNotFound) {
			return here, err
		}
	}
	if b.record != nil && !b.record.Pending {
		return c.BucketDetails(ctx, b.record.Name)
	}
	return c.BucketDetails(ctx, b.from.Name)
}

// findOrCreate sets here and record, unless the run previews a new bucket or blocks it.
func (b *bucketSync) findOrCreate(ctx context.Context) (isNew bool, err error) {
	lookUp := func(c *adminclient.Client) (admin.BucketDetails, error) { return b.lookUp(ctx, c) }
	here, err := migrate.Call(ctx, b.run.Target, lookUp)
	if errors.Is(err, errNotFound) {
		isNew = true
		b.record, err = b.createMissing(ctx, creation{
			kind: "buckets", item: b.item, table: bucketRecords, id: b.from.ID, name: b.from.Name,
			create: func() error {
				return b.run.Target.Do(ctx, func(c *adminclient.Client) error {
					bucket := admin.NewBucket{Name: b.from.Name, Account: b.from.Account, ManagersOnly: true}
					_, err := c.CreateBucket(ctx, bucket)
					return err
				})
			},
		})
		if b.record == nil {
			return isNew, err
		}
		here, err = migrate.Call(ctx, b.run.Target, lookUp)
	}
	if err != nil {
		return isNew, err
	}
	if !b.isOurs(here) {
		return isNew, conflict("the cluster has another bucket named %s: give this one a new name with rename", b.from.Name)
	}
	b.here = here
	b.record = cmp.Or(b.record, new(ledgerRecord))
	b.record.Name = here.Name
	b.record.Created = here.Created
	return isNew, nil
}

// isOurs reports whether a bucket of the cluster is the source's bucket.
func (b *bucketSync) isOurs(here admin.BucketDetails) bool {
	switch {
	case slices.Contains(here.Aliases, admin.BucketAlias{Name: b.from.garageID()}):
		return true
	case b.record == nil:
		return b.run.Mode == migrate.Verify // which may compare an export with the cluster that it came from
	case b.record.Created.IsZero(): // no content is copied before the record has the date
		return here.Name == b.record.Name && here.Account == b.from.Account && here.Versions == 0
	default:
		return here.Created.Equal(b.record.Created)
	}
}

// ledgerPartition names a partition of the ledger that is about this bucket's contents.
func (b *bucketSync) ledgerPartition(kind string) string {
	return kind + "/" + admin.LedgerKeyOfBucket(b.from.ID, b.here.Created)
}

func (b *bucketSync) syncContents(ctx context.Context) error {
	if b.from.contents == nil {
		return nil
	}
	if err := b.syncObjects(ctx); err != nil {
		return fmt.Errorf("move the objects: %w", err)
	}
	if err := b.syncItems(ctx); err != nil {
		return fmt.Errorf("move the K2V items: %w", err)
	}
	return b.from.contents.reportLeftovers(ctx, b.run.Report, b.item)
}
