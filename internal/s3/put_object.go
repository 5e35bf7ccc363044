package s3

import (
	"errors"
	"net/http"

	"grange/internal/cluster/index/object"
	"grange/internal/store"
)

func putObject(c *call) error {
	condition, err := writeCondition(c.r.Header)
	if err != nil {
		return err
	}
	meta, lock, err := c.newVersion()
	if err != nil {
		return err
	}
	encryption, err := c.newEncryption()
	if err != nil {
		return err
	}
	body, err := c.newContent(store.PutSizeMax)
	if err != nil {
		return err
	}
	v, err := c.store.PutObject(c.ctx, c.bucket, store.PutOptions{
		Key:       c.object,
		Meta:      meta,
		Lock:      lock,
		Body:      body,
		Size:      body.Size(),
		Sums:      body.sums(),
		Verify:    body.verify,
		Condition: condition,

		Encryption: encryption,
	})
	if err != nil {
		return c.writeFailed(condition, err)
	}
	c.setETag(v.ETag)
	c.setNewVersion(&v)
	c.setChecksum(v.Checksum)
	c.setEnvelope(v.Meta.Envelope, encryption.Customer)
	c.setExpirationOf(&v, meta.Tags)
	return c.empty(http.StatusOK)
}

// writeFailed adds to the error of a write which condition did not hold, or which key it missed.
func (c *call) writeFailed(condition object.Condition, err error) error {
	switch {
	case errors.Is(err, store.ErrPrecondition):
		return failedCondition(condition).because(err)
	case errors.Is(err, store.ErrNoObject) && c.concealed(c.bucket, c.object):
		return fail(AccessDenied).because(err)
	case errors.Is(err, store.ErrNoObject):
		return fail(NoSuchKey).with("Key", c.object).because(err)
	default:
		return err
	}
}
