package s3

import (
	"encoding/xml"
	"errors"
	"net/http"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store"
)

// bucketTagsMax is how many tags a bucket may have (S3: "Using cost allocation S3 bucket tags").
const bucketTagsMax = 50

// taggingDocument is the name under which a bucket's tags are stored, in the form of the answer.
const taggingDocument = "tagging"

// taggingRequest is the document of PutObjectTagging and PutBucketTagging.
type taggingRequest struct {
	XMLName xml.Name `xml:"Tagging"`
	TagSet  *tagSet  `xml:"TagSet"`
}

// tagSet is a list of tags, as documents have it.
type tagSet struct {
	Tags []struct {
		Key   *string `xml:"Key"`
		Value *string `xml:"Value"`
	} `xml:"Tag"`
}

// taggingHeader carries the tags of a new object.
const taggingHeader = "X-Amz-Tagging"

// readSentTags reads the document of a PutObjectTagging.
func (c *call) readSentTags() *sentTags {
	tags, err := c.readTags(tagsMax)
	return &sentTags{tags, err}
}

// readTags reads the document of a request, at most so many tags.
func (c *call) readTags(most int) ([]object.Tag, error) {
	var request taggingRequest
	if _, err := c.requireXML(xmlBodyMax, &request); err != nil {
		return nil, err
	}
	return request.tags(most)
}

// tags checks the tags of a document.
func (r *taggingRequest) tags(most int) ([]object.Tag, error) {
	if r.TagSet == nil {
		return nil, fail(MalformedXML)
	}
	return r.TagSet.read(most)
}

// read checks the tags, of which there may be so many.
func (s *tagSet) read(most int) ([]object.Tag, error) {
	var tags []object.Tag
	for _, t := range s.Tags {
		if t.Key == nil || t.Value == nil {
			return nil, fail(MalformedXML)
		}
		tags = append(tags, object.Tag{Key: *t.Key, Value: *t.Value})
	}
	return tags, checkTags(tags, most)
}

func tagDocument(tags []object.Tag) *document {
	d := newDocument("Tagging")
	d.open("TagSet")
	for _, t := range tags {
		d.open("Tag")
		d.text("Key", t.Key)
		d.text("Value", t.Value)
		d.close("Tag")
	}
	d.close("TagSet")
	d.close("Tagging")
	return d
}

func getObjectTagging(c *call) error {
	o, err := c.openObject()
	if err != nil {
		return err
	}
	defer o.Close()
	c.setVersion(&o.Version)
	return c.send(tagDocument(o.Meta.Tags))
}

func putObjectTagging(c *call) error {
	version, err := c.versionParam()
	if err != nil {
		return err
	}
	if c.sent.tags == nil {
		c.sent.tags = c.readSentTags()
	}
	if err := c.sent.tags.err; err != nil {
		return err
	}
	return c.setTags(version, c.sent.tags.tags, http.StatusOK)
}

func deleteObjectTagging(c *call) error {
	version, err := c.versionParam()
	if err != nil {
		return err
	}
	return c.setTags(version, nil, http.StatusNoContent)
}

func (c *call) setTags(version *id.Version, tags []object.Tag, status int) error {
	v, err := c.store.SetTags(c.ctx, c.bucket, c.object, version, tags)
	return c.updated(version, &v, err, status)
}

// updated answers a change of a version's metadata.
func (c *call) updated(asked *id.Version, v *object.Version, err error, status int) error {
	switch {
	case err == nil:
		c.setVersion(v)
		return c.empty(status)
	case errors.Is(err, store.ErrDeleteMarker):
		c.set("x-amz-delete-marker", "true")
		c.set("Allow", http.MethodDelete)
		return fail(MethodNotAllowed).with("Method", c.r.Method).with("ResourceType", "DeleteMarker").because(err)
	default:
		return c.noObject(nil, asked, err)
	}
}

func getBucketTagging(c *call) error {
	stored, ok := c.bucket.Config[taggingDocument]
	if !ok {
		return fail(NoSuchTagSet)
	}
	d := bareDocument()
	d.b = append(d.b[:0], stored...)
	return c.send(d)
}

func putBucketTagging(c *call) error {
	tags, err := c.readTags(bucketTagsMax)
	if err != nil {
		return err
	}
	if len(tags) == 0 {
		return deleteBucketTagging(c)
	}
	if err := c.storeBucketTags(tags); err != nil {
		return err
	}
	return c.empty(http.StatusNoContent)
}

func (c *call) storeBucketTags(tags []object.Tag) error {
	d := tagDocument(tags)
	defer d.free()
	return c.store.SetDocument(c.ctx, c.bucket, taggingDocument, d.b)
}

func deleteBucketTagging(c *call) error {
	if err := c.store.SetDocument(c.ctx, c.bucket, taggingDocument, nil); err != nil {
		return err
	}
	return c.empty(http.StatusNoContent)
}
