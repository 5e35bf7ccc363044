package object

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Limits of a Notification.
const (
	// NotificationRulesMax is how many rules a bucket may have.
	NotificationRulesMax = 100
	// NotificationMax is how large a Notification may be, in bytes: each write of the bucket reads it.
	NotificationMax = 64 << 10
	// TargetMax is the longest name of a target, in bytes.
	TargetMax = 64
)

// The events, as rules name them. A rule may end in "*" and then means all that begin so.
const (
	EventPut           = "s3:ObjectCreated:Put"
	EventPost          = "s3:ObjectCreated:Post"
	EventCopy          = "s3:ObjectCreated:Copy"
	EventComplete      = "s3:ObjectCreated:CompleteMultipartUpload"
	EventDelete        = "s3:ObjectRemoved:Delete"
	EventMarker        = "s3:ObjectRemoved:DeleteMarkerCreated"
	EventExpired       = "s3:LifecycleExpiration:Delete"
	EventExpiredMarker = "s3:LifecycleExpiration:DeleteMarkerCreated"
	EventTagged        = "s3:ObjectTagging:Put"
	EventUntagged      = "s3:ObjectTagging:Delete"
	EventACL           = "s3:ObjectAcl:Put"
)

// Notification is whom a bucket tells of what. Without rules it tells nobody anything.
type Notification struct {
	BucketName string // which events tell: a bucket keeps its name
	Owner      id.Account
	Keep       int // how many events may wait for one target; beyond it the oldest are dropped
	Rules      []NotificationRule
}

// NotificationRule names a target and what it is told. One target is told of a change once, whatever rules name it.
type NotificationRule struct {
	ID     string
	ARN    string // as the client wrote it; this package does not look into it
	Target string
	Events []string
	Prefix string // of the keys
	Suffix string // of the keys
}

// SetNotification replaces whom the bucket tells of what. It holds for every command after it; what waits is told all
// the same.
type SetNotification struct {
	Bucket       id.Bucket
	Notification Notification
}

// Covers tells whether the rule wants an event of a key told.
func (r *NotificationRule) Covers(event, key string) bool {
	return strings.HasPrefix(key, r.Prefix) && strings.HasSuffix(key, r.Suffix) &&
		slices.ContainsFunc(r.Events, func(pattern string) bool { return EventMatches(pattern, event) })
}

// EventMatches tells whether what a rule names means the event.
func EventMatches(pattern, event string) bool {
	stem, open := strings.CutSuffix(pattern, "*")
	return pattern == event || open && strings.HasPrefix(event, stem)
}

func (c *change) setNotification(p *indexpb.SetNotification) (*indexpb.Result, error) {
	n := p.GetNotification()
	if !soundNotification(n) {
		return engine.Refuse(engine.Invalid), nil
	}
	row := c.InBucket(tableNotification, c.bucket)
	if c.state.Notifies = len(n.GetRules()) > 0; c.state.Notifies {
		return engine.Accept(), c.tx.Set(row, n)
	}
	return engine.Accept(), c.tx.Delete(row)
}

func soundNotification(n *indexpb.Notification) bool {
	if len(n.GetRules()) == 0 {
		return true
	}
	if len(n.GetRules()) > NotificationRulesMax || notificationSize(n) > NotificationMax || n.GetKeep() == 0 ||
		!soundID(n.GetOwner(), len(id.Account{})) {
		return false
	}
	return !slices.ContainsFunc(n.GetRules(), func(r *indexpb.NotificationRule) bool {
		return len(r.GetTarget()) == 0 || len(r.GetTarget()) > TargetMax || len(r.GetEvents()) == 0
	})
}

// created is the name of the event that a Put causes.
func (c *change) created() string {
	switch engine.Way(c.tx.Origin().GetWay()) {
	case engine.ByForm:
		return EventPost
	case engine.ByCopy:
		return EventCopy
	default:
		return EventPut
	}
}

// removal names the events of a deletion: of a version that is gone for good, and of a delete marker.
type removal struct{ gone, marked string }

var (
	byClient = removal{EventDelete, EventMarker}
	byRule   = removal{EventExpired, EventExpiredMarker}
)

// tell puts an event into the outbox of each target that wants it. The change itself stands in the same batch, so that
// neither is there without the other.
func (c *change) tell(event, key string, rec *indexpb.Record) error {
	return c.tellAt(event, key, rec, func() uint64 { return c.placeOf(event, rec) })
}

// tellAt is tell with another place for the event, which is asked for only if a target wants it.
func (c *change) tellAt(event, key string, rec *indexpb.Record, place func() uint64) error {
	if !c.state.Notifies {
		return nil
	}
	if c.notification == nil {
		c.notification = new(indexpb.Notification)
		if _, err := c.Read(c.InBucket(tableNotification, c.bucket), c.notification); err != nil {
			return err
		}
		for _, r := range c.notification.GetRules() {
			c.wishes = append(c.wishes, ruleFromPB(r))
		}
	}
	var told []string
	seq := uint64(0)
	for i := range c.wishes {
		r := &c.wishes[i]
		if !r.Covers(event, key) || slices.Contains(told, r.Target) {
			continue
		}
		if seq == 0 {
			seq = place()
		}
		told = append(told, r.Target)
		if err := c.tx.Post(c.notification, r.Target, seq, c.event(event, r.ID, key, rec)); err != nil {
			return err
		}
	}
	return nil
}

// placeOf is the place of an event among the writes of its bucket: that of the version that it made, or one of its own.
// It orders the events of a key, wherever they are told.
func (c *change) placeOf(event string, rec *indexpb.Record) uint64 {
	if rec.DeleteMarker && (event == EventMarker || event == EventExpiredMarker) ||
		strings.HasPrefix(event, "s3:ObjectCreated:") {
		return rec.Seq
	}
	return c.tx.NextSeq()
}

func (c *change) event(name, rule, key string, rec *indexpb.Record) *indexpb.Event {
	e := &indexpb.Event{
		Name: []byte(name), Rule: []byte(rule), Key: []byte(key), Size: rec.GetSize(), Etag: rec.GetEtag(),
		Origin: c.tx.Origin(),
	}
	if c.state.Versioning != engine.Unversioned {
		v := recordID(rec)
		e.VersionId = v[:]
	}
	return e
}

func notificationToPB(n *Notification) *indexpb.Notification {
	if len(n.Rules) == 0 {
		return nil
	}
	m := &indexpb.Notification{
		BucketName: []byte(n.BucketName), Owner: engine.OrNil(n.Owner[:]),
		Keep: uint32(max(0, n.Keep)),
	}
	for i := range n.Rules {
		r := &n.Rules[i]
		m.Rules = append(m.Rules, &indexpb.NotificationRule{
			Id: []byte(r.ID), Arn: []byte(r.ARN), Target: []byte(r.Target), Events: bytesOf(r.Events), Prefix: []byte(r.Prefix),
			Suffix: []byte(r.Suffix),
		})
	}
	return m
}

func notificationFromPB(m *indexpb.Notification) (Notification, error) {
	n := Notification{BucketName: string(m.GetBucketName()), Keep: int(m.GetKeep())}
	for _, r := range m.GetRules() {
		n.Rules = append(n.Rules, ruleFromPB(r))
	}
	return n, engine.Fill(n.Owner[:], m.GetOwner())
}

func ruleFromPB(m *indexpb.NotificationRule) NotificationRule {
	r := NotificationRule{
		ID: string(m.GetId()), ARN: string(m.GetArn()), Target: string(m.GetTarget()), Prefix: string(m.GetPrefix()),
		Suffix: string(m.GetSuffix()),
	}
	for _, e := range m.GetEvents() {
		r.Events = append(r.Events, string(e))
	}
	return r
}

// Size is how large a notification is when it is stored, in bytes: at most NotificationMax.
func (n *Notification) Size() int { return notificationSize(notificationToPB(n)) }

func notificationSize(m *indexpb.Notification) int { return proto.Size(m) }
