package s3

import (
	"errors"
	"strconv"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/store"
	"grange/internal/store/kms"
)

func listParts(c *call) error {
	upload, err := c.uploadParam()
	if err != nil {
		return err
	}
	most, err := c.count("max-parts", 0, listMax)
	if err != nil {
		return err
	}
	after, err := c.marker("part-number-marker")
	if err != nil {
		return err
	}
	page, err := c.store.Parts(c.ctx, c.bucket, c.object, upload, after, most)
	if errors.Is(err, store.ErrNoUpload) {
		return fail(NoSuchUpload).with("UploadId", upload.String())
	}
	if err != nil {
		return err
	}
	shown, err := c.showsChecksums(&page.Upload)
	if err != nil {
		return err
	}
	c.setAbort(&page.Upload)
	return c.send(c.partsDocument(&page, after, most, shown))
}

// showsChecksums tells whether the client may see checksums of the parts: they tell something of the content, which
// under a client's key takes that key, and under a key by name an account that may use it. An upload that named its
// checksums cannot be listed without (S3: ListParts, x-amz-server-side-encryption-customer-key).
func (c *call) showsChecksums(u *object.Upload) (bool, error) {
	customer, err := c.customerKey(customerPrefix)
	if err != nil {
		return false, err
	}
	err = c.store.CheckUploadKey(u, c.opener(customer))
	if _, named := errors.AsType[*kms.Error](err); named {
		return false, nil
	}
	if errors.Is(err, store.ErrKeyNeeded) && u.Meta.ChecksumAlgorithm == checksum.None {
		return false, nil
	}
	return err == nil, partFailed(err)
}

// marker reads a number behind which a listing goes on.
func (c *call) marker(name string) (int, error) {
	text := c.param(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return 0, invalidArgument(name, text, "Provided "+name+" not an integer or within integer range")
	}
	return int(n), nil
}

func (c *call) partsDocument(page *object.PartsPage, after, most int, checksums bool) *document {
	u := &page.Upload
	d := newDocument("ListPartsResult")
	d.text("Bucket", c.bucketName)
	d.text("Key", c.object)
	d.text("UploadId", u.ID.String())
	d.owner("Initiator", u.Initiator, c.displayName(u.Initiator))
	d.objectOwner(u.Meta.Owner, &names{c: c})
	d.text("StorageClass", shownStorageClass(u.Meta.StorageClass))
	d.int("PartNumberMarker", int64(after))
	if n := len(page.Parts); page.Truncated && n > 0 {
		d.int("NextPartNumberMarker", int64(page.Parts[n-1].Number))
	}
	d.int("MaxParts", int64(most))
	d.bool("IsTruncated", page.Truncated)
	d.uploadChecksum(u)
	for i := range page.Parts {
		p := &page.Parts[i]
		d.open("Part")
		d.int("PartNumber", int64(p.Number))
		d.time("LastModified", p.Modified)
		d.etag(p.ETag)
		d.int("Size", p.Size)
		if checksums {
			d.checksum(p.Checksum)
		}
		d.close("Part")
	}
	d.close("ListPartsResult")
	return d
}

// uploadChecksum writes what the upload was created with, if it named a checksum.
func (d *document) uploadChecksum(u *object.Upload) {
	if u.Meta.ChecksumAlgorithm != checksum.None {
		d.text("ChecksumAlgorithm", u.Meta.ChecksumAlgorithm.String())
		d.text("ChecksumType", u.Meta.ChecksumType.String())
	}
}
