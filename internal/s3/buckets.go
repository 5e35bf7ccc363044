package s3

import (
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
	"grange/internal/store/access"
)

// createBucketRequest is the document of CreateBucket, which may be left out.
type createBucketRequest struct {
	XMLName            xml.Name `xml:"CreateBucketConfiguration"`
	LocationConstraint string   `xml:"LocationConstraint"`
	Tags               *tagSet  `xml:"Tags"`
}

// regionMax is the longest name of a region, in bytes.
const regionMax = 64

func createBucket(c *call) error {
	open, err := c.accessAtCreation()
	if err != nil {
		return err
	}
	lock, err := lockAtCreation(c.r.Header)
	if err != nil {
		return err
	}
	var request createBucketRequest
	if _, err := c.readXML(xmlBodyMax, &request); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	region := strings.TrimSpace(request.LocationConstraint)
	if len(region) > regionMax {
		return failf(InvalidLocationConstraint, "The specified location-constraint is not valid").with("LocationConstraint",
			region)
	}
	var tags []object.Tag
	if request.Tags != nil && len(request.Tags.Tags) > 0 {
		if tags, err = request.Tags.read(bucketTagsMax); err != nil {
			return err
		}
		if err := c.permitNew(access.PutBucketTagging); err != nil {
			return err
		}
	}
	b, err := c.store.CreateBucket(c.ctx, store.BucketOptions{
		Name: c.bucketName, Who: c.who, Region: region,
		ObjectLock: lock,
	})
	if errors.Is(err, catalog.ErrInvalid) {
		return fail(InvalidBucketName).because(err)
	}
	if err != nil {
		return err
	}
	c.bucket = b
	if err := c.openNewBucket(open); err != nil {
		return err
	}
	if len(tags) > 0 {
		if err := c.storeBucketTags(tags); err != nil {
			return err
		}
	}
	c.set("Location", "/"+b.Name)
	return c.empty(http.StatusOK)
}

func headBucket(c *call) error {
	c.set("x-amz-bucket-region", c.server.regionOf(c.bucket))
	c.set("x-amz-access-point-alias", "false")
	c.set("Content-Type", "application/xml")
	c.w.WriteHeader(http.StatusOK)
	return nil
}

// deleteBucket deletes an empty bucket. Of a bucket with several names it only removes the one that the request uses,
// as Garage does.
func deleteBucket(c *call) (err error) {
	if c.bucket.NameCount() > 1 && !catalog.IsHexID(c.bucketName) && !catalog.IsUnnamedBucket(c.bucketName) {
		err = c.store.RemoveBucketName(c.ctx, c.bucket, c.bucketName, c.who.Credential.KeyID())
	} else {
		err = c.store.DeleteBucket(c.ctx, c.bucket)
	}
	if errors.Is(err, catalog.ErrInUse) {
		return failf(InvalidRequest, "The bucket has other names, and its policy refers to this one.").because(err)
	}
	if err != nil {
		return err
	}
	return c.empty(http.StatusNoContent)
}

func getBucketLocation(c *call) error {
	d := bareDocument()
	region := c.server.regionOf(c.bucket)
	if region == "us-east-1" { // S3: "Buckets in Region us-east-1 have a LocationConstraint of null"
		region = ""
	}
	d.b = append(d.b, `<LocationConstraint xmlns="`+xmlNamespace+`">`...)
	d.b = appendEscaped(d.b, region)
	d.close("LocationConstraint")
	return c.send(d)
}
