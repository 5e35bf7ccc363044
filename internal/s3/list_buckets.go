package s3

import (
	"cmp"

	"grange/internal/cluster/catalog"
)

// bucketsMax is the most buckets of one page (S3: ListBuckets, max-buckets).
const bucketsMax = 10_000

func listBuckets(c *call) error {
	most, err := c.count("max-buckets", 1, bucketsMax)
	if err != nil {
		return err
	}
	after := ""
	token, continued := c.query["continuation-token"]
	if continued {
		if after, err = decodeToken(token[0]); err != nil {
			return err
		}
	}
	prefix := c.param("prefix")
	names, next, err := c.store.BucketNamesOf(c.ctx, c.who, prefix, after, most)
	if err != nil {
		return err
	}
	d := newDocument("ListAllMyBucketsResult")
	d.owner("Owner", c.who.Account, c.displayName(c.who.Account))
	d.open("Buckets")
	for _, named := range names {
		b := named.Bucket
		if r := c.param("bucket-region"); r != "" && r != c.server.regionOf(b) {
			continue
		}
		d.open("Bucket")
		d.text("Name", named.Name)
		d.time("CreationDate", b.Created)
		d.text("BucketRegion", c.server.regionOf(b))
		d.close("Bucket")
	}
	d.close("Buckets")
	if prefix != "" {
		d.text("Prefix", prefix)
	}
	if next != "" {
		d.text("ContinuationToken", encodeToken(next))
	}
	d.close("ListAllMyBucketsResult")
	return c.send(d)
}

// regionOf is the region that clients are told for a bucket: with it they sign, so that a strict server names its own.
func (s *Server) regionOf(b *catalog.Bucket) string {
	if s.strictRegion {
		return s.region
	}
	return cmp.Or(b.Region, s.region)
}
