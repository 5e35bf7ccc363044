package s3

import (
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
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
	b, err := c.bucket, store.ErrBucketOwned
	if b == nil {
		b, err = c.store.CreateBucket(c.ctx, store.BucketOptions{
			Name: c.bucketName, Who: c.who, Region: region,
			ObjectLock: lock,
		})
	}
	if errors.Is(err, store.ErrBucketOwned) && !lock && len(tags) == 0 && open.asked.idle() {
		return c.answerRecreate(region)
	}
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

// legacyRegion is the one in which S3 answers 200 to the creation of a bucket that the caller has already.
const legacyRegion = "us-east-1"

// permitRecreate lets a CreateBucket go on, as a repetition, that names a bucket in which the key may write already:
// clients such as rclone send one before each upload. refusal is the decision about creating a bucket.
func (c *call) permitRecreate(refusal error) error {
	if refusal != nil && (!errors.Is(refusal, &Error{Code: AccessDenied}) || errors.Is(refusal, errExplicitDeny)) {
		return refusal
	}
	b, err := c.resolveBucket(c.bucketName)
	switch {
	case errors.Is(err, store.ErrNoBucket):
		return refusal
	case err != nil:
		return err
	case refusal == nil && b.Name == c.bucketName:
		return nil // the store answers, and finishes an interrupted deletion
	case b.Account == c.who.Account && c.who.Rights(b)&(catalog.Write|catalog.Owner) != 0:
		c.bucket = b
		return nil
	case refusal == nil: // a local alias would hide the new bucket
		return store.ErrBucketExists
	}
	return refusal
}

// answerRecreate answers a CreateBucket for a bucket of the caller's account, and changes nothing. It succeeds in
// us-east-1 as on AWS, and for a bucket from Garage as it did there. AWS would also make the bucket private, so one
// with an access control list is refused.
func (c *call) answerRecreate(constraint string) error {
	b, err := c.resolveBucket(c.bucketName)
	if err != nil {
		return err
	}
	isLegacy := cmp.Or(constraint, c.auth.Region, c.server.region) == legacyRegion
	isFromGarage := slices.ContainsFunc(b.Aliases, func(a catalog.Alias) bool { return catalog.IsHexID(a.Name) })
	rules := access.NewRules(&c.server.documents, b)
	isShared := rules.ListsCount() && b.Config[access.ACLDocument] != nil
	if !isLegacy && !isFromGarage || isShared || c.who.Narrowed && c.who.Rights(b) == 0 {
		return store.ErrBucketOwned
	}
	c.set("Location", "/"+c.bucketName)
	return c.empty(http.StatusOK)
}

func headBucket(c *call) error {
	if catalog.IsDirectoryKey(c.who.Credential.KeyID()) { // a directory's file system enforces the quota itself
		free, limited, err := c.store.FreeBytes(c.ctx, c.bucket)
		if err != nil {
			return err
		}
		if limited {
			c.set("x-grange-free-bytes", strconv.FormatInt(free, 10))
		}
	}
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
	if region == legacyRegion { // S3: "Buckets in Region us-east-1 have a LocationConstraint of null"
		region = ""
	}
	d.b = append(d.b, `<LocationConstraint xmlns="`+xmlNamespace+`">`...)
	d.b = appendEscaped(d.b, region)
	d.close("LocationConstraint")
	return c.send(d)
}
