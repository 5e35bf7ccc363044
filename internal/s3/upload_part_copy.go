package s3

import (
	"strconv"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
)

func uploadPartCopy(c *call) error {
	number, err := parsePartNumber(c.param("partNumber"))
	if err != nil {
		return err
	}
	upload, err := c.uploadParam()
	if err != nil {
		return err
	}
	customer, err := c.partKey()
	if err != nil {
		return err
	}
	sourceBucket, source, err := c.openSource()
	if err != nil {
		return err
	}
	defer source.Close()
	s, err := parseCopyRange(c.r.Header.Get("X-Amz-Copy-Source-Range"), source.Size)
	if err != nil {
		return err
	}
	if s.Length > store.PutSizeMax {
		return fail(EntityTooLarge).with("ProposedSize", strconv.FormatInt(s.Length, 10))
	}
	if source.Versioned {
		c.set("x-amz-copy-source-version-id", source.ID.String())
	}
	return c.keepAlive(func() (func() *document, error) {
		p, err := c.store.CopyPart(c.ctx, c.bucket, store.PartCopyOptions{
			Key: c.object, Upload: upload, Number: number,
			Source: source, SourceBucket: sourceBucket, Offset: s.Offset, Length: s.Length,
			Opener: c.opener(customer),
		})
		if err != nil {
			return nil, partFailed(err)
		}
		return func() *document {
			c.setEnvelope(p.Envelope, customer)
			return copyPartDocument(&p.Part)
		}, nil
	})
}

func copyPartDocument(p *object.Part) *document {
	d := newDocument("CopyPartResult")
	d.time("LastModified", p.Modified)
	d.etag(p.ETag)
	d.checksum(p.Checksum)
	d.close("CopyPartResult")
	return d
}
