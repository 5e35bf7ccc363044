package s3

import (
	"encoding/xml"
	"errors"
	"net/http"

	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/accesslog"
)

// loggingRequest is the document of PutBucketLogging.
type loggingRequest struct {
	XMLName xml.Name `xml:"BucketLoggingStatus"`
	Enabled *struct {
		Target *string   `xml:"TargetBucket"`
		Prefix *string   `xml:"TargetPrefix"`
		Grants []element `xml:"TargetGrants>Grant"`
		Keys   *struct {
			Simple      *struct{} `xml:"SimplePrefix"`
			Partitioned *struct {
				Source string `xml:"PartitionDateSource"`
			} `xml:"PartitionedPrefix"`
		} `xml:"TargetObjectKeyFormat"`
	} `xml:"LoggingEnabled"`
}

func putBucketLogging(c *call) error {
	var request loggingRequest
	if _, err := c.requireXML(xmlBodyMax, &request); err != nil {
		return err
	}
	if request.Enabled == nil {
		return c.setDocument(accesslog.Document, nil, http.StatusOK)
	}
	config, err := request.config()
	if err != nil {
		return err
	}
	if err := c.checkLogTarget(config); err != nil {
		return err
	}
	return c.setDocument(accesslog.Document, config.Encode(), http.StatusOK)
}

func (r *loggingRequest) config() (*accesslog.Config, error) {
	e := r.Enabled
	if e.Target == nil || e.Prefix == nil {
		return nil, fail(MalformedXML)
	}
	if len(e.Grants) > 0 {
		return nil, fail(AccessControlListNotSupported)
	}
	config := &accesslog.Config{Target: *e.Target, Prefix: *e.Prefix}
	switch {
	case e.Keys == nil:
	case (e.Keys.Simple == nil) == (e.Keys.Partitioned == nil):
		return nil, fail(MalformedXML)
	case e.Keys.Simple != nil:
		config.Keys = accesslog.SimpleKeys
	default:
		config.Keys = accesslog.Keys(e.Keys.Partitioned.Source)
		if config.Keys == "" {
			config.Keys = accesslog.EventKeys
		}
		if config.Keys != accesslog.EventKeys && config.Keys != accesslog.DeliveryKeys {
			return nil, fail(MalformedXML)
		}
	}
	if len(config.Prefix) > accesslog.PrefixMax {
		return nil, invalidArgument("TargetPrefix", config.Prefix, "The prefix is too long.")
	}
	return config, nil
}

// checkLogTarget wants a bucket of the same account, as S3 does, to which the one who asks may write: a log must be no
// way round that.
func (c *call) checkLogTarget(config *accesslog.Config) error {
	b, err := c.store.Bucket(c.ctx, config.Target)
	switch {
	case errors.Is(err, store.ErrNoBucket):
		return failf(InvalidTargetBucketForLogging, "The target bucket for logging does not exist").with("TargetBucket",
			config.Target).because(err)
	case err != nil:
		return err
	case b.Account != c.bucket.Account:
		return failf(InvalidTargetBucketForLogging,
			"The owner for the bucket to be logged and the target bucket must be the same.").with("TargetBucket", config.Target)
	}
	if err := c.allowed(access.PutObject, b, config.Prefix+"log"); err != nil {
		return fail(InvalidTargetBucketForLogging).with("TargetBucket", config.Target).because(err)
	}
	return nil
}

func getBucketLogging(c *call) error {
	d := newDocument("BucketLoggingStatus")
	if text, ok := c.bucket.Config[accesslog.Document]; ok {
		config, err := accesslog.Decode(text)
		if err != nil {
			d.free()
			return err
		}
		d.logging(config)
	}
	d.close("BucketLoggingStatus")
	return c.send(d)
}

func (d *document) logging(config *accesslog.Config) {
	d.open("LoggingEnabled")
	d.text("TargetBucket", config.Target)
	d.text("TargetPrefix", config.Prefix)
	if config.Keys != "" {
		d.open("TargetObjectKeyFormat")
		if config.Keys == accesslog.SimpleKeys {
			d.text("SimplePrefix", "")
		} else {
			d.open("PartitionedPrefix")
			d.text("PartitionDateSource", string(config.Keys))
			d.close("PartitionedPrefix")
		}
		d.close("TargetObjectKeyFormat")
	}
	d.close("LoggingEnabled")
}
