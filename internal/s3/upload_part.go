package s3

import (
	"net/http"

	"grange/internal/store"
)

func uploadPart(c *call) error {
	number, err := parsePartNumber(c.param("partNumber"))
	if err != nil {
		return err
	}
	upload, err := c.uploadParam()
	if err != nil {
		return err
	}
	if err := refuseUnsupported(c.r.Header); err != nil {
		return err
	}
	customer, err := c.partKey()
	if err != nil {
		return err
	}
	body, err := c.newContent(store.PutSizeMax)
	if err != nil {
		return err
	}
	p, err := c.store.PutPart(c.ctx, c.bucket, store.PartOptions{
		Key:    c.object,
		Upload: upload,
		Number: number,
		Body:   body,
		Size:   body.Size(),
		Sums:   body.sums(),
		Verify: body.verify,

		Opener: c.opener(customer),
	})
	if err != nil {
		return partFailed(err)
	}
	c.setEnvelope(p.Envelope, customer)
	c.setETag(p.ETag)
	if !p.Checksum.IsZero() {
		c.set(p.Checksum.Algorithm.Header(), p.Checksum.String())
	}
	return c.empty(http.StatusOK)
}
