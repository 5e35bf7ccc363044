package s3

import (
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/store"
)

// retentionRequest is the document of PutObjectRetention; without anything in it the retention is taken away.
type retentionRequest struct {
	XMLName xml.Name `xml:"Retention"`
	Mode    string   `xml:"Mode"`
	Until   string   `xml:"RetainUntilDate"`
}

// legalHoldRequest is the document of PutObjectLegalHold.
type legalHoldRequest struct {
	XMLName xml.Name `xml:"LegalHold"`
	Status  string   `xml:"Status"`
}

func putObjectRetention(c *call) error {
	version, err := c.versionParam()
	if err != nil {
		return err
	}
	if c.sent.retention == nil {
		c.sent.retention = c.readSentRetention()
	}
	r := c.sent.retention
	if r.err != nil {
		return r.err
	}
	o := store.RetentionOptions{
		Key: c.object, VersionID: version, Mode: r.mode, Until: r.until,
		Bypass: c.bypasses(c.object),
	}
	v, err := c.store.SetRetention(c.ctx, c.bucket, o)
	return c.updated(version, &v, err, http.StatusOK)
}

// readSentRetention reads the document of a PutObjectRetention.
func (c *call) readSentRetention() *sentRetention {
	var s sentRetention
	var request retentionRequest
	if _, s.err = c.requireXML(xmlBodyMax, &request); s.err == nil {
		s.mode, s.until, s.err = c.retention(&request)
	}
	return &s
}

func (c *call) retention(r *retentionRequest) (engine.LockMode, time.Time, error) {
	if r.Mode == "" && r.Until == "" {
		return engine.NoRetention, time.Time{}, nil
	}
	mode, ok := lockModes[r.Mode]
	until, err := time.Parse(time.RFC3339, strings.TrimSpace(r.Until))
	if !ok || err != nil {
		return 0, time.Time{}, fail(MalformedXML).because(err)
	}
	return mode, until, c.checkUntil(until)
}

func getObjectRetention(c *call) error {
	lock, err := c.openLock()
	if err != nil {
		return err
	}
	if lock.Mode == engine.NoRetention {
		return fail(NoSuchObjectLockConfiguration)
	}
	d := newDocument("Retention")
	d.text("Mode", lockModeName(lock.Mode))
	d.text("RetainUntilDate", lock.Until.UTC().Format(lockTime))
	d.close("Retention")
	return c.send(d)
}

func putObjectLegalHold(c *call) error {
	version, err := c.versionParam()
	if err != nil {
		return err
	}
	if c.sent.hold == nil {
		c.sent.hold = c.readSentHold()
	}
	if err := c.sent.hold.err; err != nil {
		return err
	}
	v, err := c.store.SetLegalHold(c.ctx, c.bucket, c.object, version, c.sent.hold.on)
	return c.updated(version, &v, err, http.StatusOK)
}

// readSentHold reads the document of a PutObjectLegalHold.
func (c *call) readSentHold() *sentHold {
	var s sentHold
	var request legalHoldRequest
	if _, s.err = c.requireXML(xmlBodyMax, &request); s.err != nil {
		return &s
	}
	s.on = request.Status == "ON"
	if !s.on && request.Status != "OFF" {
		s.err = fail(MalformedXML)
	}
	return &s
}

func getObjectLegalHold(c *call) error {
	lock, err := c.openLock()
	if err != nil {
		return err
	}
	if lock.Hold == object.HoldUnset {
		return fail(NoSuchObjectLockConfiguration)
	}
	d := newDocument("LegalHold")
	d.text("Status", holdStatus(lock.Hold))
	d.close("LegalHold")
	return c.send(d)
}

// openLock looks the lock of the version up that the request names. That the bucket has none comes first, as on AWS.
func (c *call) openLock() (object.Lock, error) {
	rules, err := c.store.Rules(c.ctx, c.bucket)
	if err != nil {
		return object.Lock{}, err
	}
	if !rules.Lock.Enabled {
		return object.Lock{}, store.ErrNoObjectLock
	}
	o, err := c.openObject()
	if err != nil {
		return object.Lock{}, err
	}
	defer o.Close()
	c.setVersion(&o.Version)
	return o.Lock, nil
}
