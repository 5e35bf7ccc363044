package console

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/panics"
)

const bucketsShown = 25

type bucketsPage struct {
	admin.BucketList
	From string
}

func ofTheSystem(b admin.Bucket) bool { return strings.HasPrefix(b.Name, catalog.SystemBucket) }

func showBuckets(c *call) (err error) {
	query := c.r.URL.Query()
	p := bucketsPage{From: strings.ToLower(strings.TrimSpace(query.Get("from")))}
	if p.From != "" {
		p.Buckets, err = c.admin().BucketsFrom(c.ctx, p.From)
	} else {
		p.BucketList, err = c.admin().BucketPage(c.ctx, catalog.Page{After: query.Get("after"), Max: bucketsShown})
	}
	if err != nil {
		return err
	}
	p.Buckets = slices.DeleteFunc(p.Buckets, func(b admin.Bucket) bool {
		return ofTheSystem(b) || !strings.HasPrefix(b.Name, p.From)
	})
	return c.show("ops-buckets", p)
}

func createBucket(c *call) error {
	b, err := c.admin().CreateBucket(c.ctx, admin.NewBucket{
		Name:    strings.TrimSpace(c.field("name")),
		Account: cmp.Or(strings.TrimSpace(c.field("account")), c.who.Account.String()),
	})
	if err != nil {
		return err
	}
	return c.done("ops-saved", "/buckets/"+b.Name)
}

type bucketPage struct {
	admin.Bucket
	Own      bool // of who asks
	Settings []*bucketSetting
}

func showBucket(c *call) error {
	p := bucketPage{Settings: make([]*bucketSetting, len(admin.Settings))}
	var mine admin.Account
	var all errgroup.Group // each may ask another home
	all.Go(func() (err error) {
		defer panics.Recover("console request", &err)
		p.Bucket, err = c.admin().Bucket(c.ctx, c.r.PathValue("bucket"))
		return err
	})
	all.Go(func() (err error) {
		defer panics.Recover("console request", &err)
		mine, err = c.admin().Account(c.ctx, c.who.Account.String())
		return err
	})
	for i, name := range admin.Settings {
		all.Go(func() (err error) {
			defer panics.Recover("console request", &err)
			p.Settings[i], err = c.bucketSetting(name)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	p.Own = mine.Name == p.Account
	return c.show("ops-bucket", p)
}

func setBucketQuota(c *call) (err error) {
	var q admin.Quota
	if q.Bytes, err = c.amount("bytes", gigabyte); err != nil {
		return err
	}
	if q.Objects, err = c.amount("objects", 1); err != nil {
		return err
	}
	if _, err := c.admin().SetQuota(c.ctx, c.r.PathValue("bucket"), q); err != nil {
		return err
	}
	return c.done("ops-saved", c.r.URL.Path)
}

func setBucketCopies(c *call) error {
	if err := c.typedName("confirm-copies", c.r.PathValue("bucket")); err != nil {
		return err
	}
	copies, err := c.amount("copies", 1)
	if err != nil {
		return err
	}
	if _, err := c.admin().ChooseCopies(c.ctx, c.r.PathValue("bucket"), int(copies)); err != nil {
		return err
	}
	return c.done("ops-saved", c.r.URL.Path)
}

func deleteBucket(c *call) error {
	if err := c.typedName("confirm", c.r.PathValue("bucket")); err != nil {
		return err
	}
	if err := c.admin().DeleteBucket(c.ctx, c.r.PathValue("bucket")); err != nil {
		return err
	}
	return c.done("ops-deleted", "/buckets")
}
