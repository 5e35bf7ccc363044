package engine

import (
	"encoding/binary"
	"fmt"
	"time"

	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// DeliveredMax is the most events that one Delivered takes out of an outbox.
const DeliveredMax = 1000

// eventsMax is how many events may wait in all outboxes of a group: some 80 MB. Many buckets whose webhooks are away
// must not fill the disk of the metadata. It is a variable for tests only: replicas must agree on it.
var eventsMax uint64 = 250_000

// Outbox is the queue of a bucket's events for one target, while there are any.
type Outbox struct {
	Bucket     id.Bucket
	Target     string
	Waiting    uint64
	First      uint64 // no event before this place waits
	Lost       uint64 // how many were dropped from it because too many waited
	BucketName string
	Owner      id.Account // of the bucket
}

// Way is how a client sent what a Put writes.
type Way uint8

const (
	// ByPut is a PUT of the content.
	ByPut Way = iota
	// ByForm is a form of a browser.
	ByForm
	// ByCopy is a copy of another object.
	ByCopy
)

// Origin is what events tell of the request that caused a command. Nothing is decided by it. The zero value stands for
// the store itself.
type Origin struct {
	Time      time.Time
	Principal string
	Address   string // of the client
	Request   string // its id
	Way       Way
}

// Event is a change that waits to be told.
type Event struct {
	Seq       uint64 // its place among the writes of the bucket: later ones have a higher one
	Name      string
	Rule      string // id of the rule that wants it told
	Key       string
	VersionID *id.Version // nil: the bucket never had versioning
	Size      int64
	ETag      string
	Origin    Origin
}

// Post puts an event into the outbox of one of the notification's targets. When it is full, or all are together, the
// oldest one of this outbox goes; an empty one then takes nothing.
func (tx *Tx) Post(n *indexpb.Notification, target string, seq uint64, e *indexpb.Event) error {
	row := tx.OfText(tableOutbox, tx.bucket, target)
	box := new(indexpb.Outbox)
	if _, err := tx.Read(row, box); err != nil {
		return err
	}
	if box.Waiting == 0 {
		box.First = seq
	}
	if box.Waiting == 0 && tx.group.waiting >= eventsMax {
		tx.group.lost++
		return nil
	}
	if box.Waiting >= uint64(n.GetKeep()) || tx.group.waiting >= eventsMax {
		dropped, err := tx.takeOut(tx.bucket, target, box, ^uint64(0), 1)
		if err != nil {
			return err
		}
		box.Lost += dropped
		tx.group.lost += dropped
	}
	box.Waiting++
	tx.group.waiting++
	box.BucketName, box.Owner = n.GetBucketName(), n.GetOwner()
	if err := tx.Set(tx.event(tx.bucket, target, seq), e); err != nil {
		return err
	}
	return tx.Set(row, box)
}

// takeOut removes up to limit events, the oldest first, none of them behind through.
func (tx *Tx) takeOut(
	b id.Bucket, target string, box *indexpb.Outbox, through uint64, limit int,
) (taken uint64, err error) {
	var places []uint64
	box.First, err = tx.events(b, target, box.First, through, limit, func(seq uint64, _ []byte) error {
		places = append(places, seq)
		return nil
	})
	if err != nil {
		return 0, err
	}
	for _, seq := range places {
		if err := tx.Delete(tx.event(b, target, seq)); err != nil {
			return 0, err
		}
	}
	taken = uint64(len(places))
	if taken > box.Waiting || taken > tx.group.waiting {
		return 0, fmt.Errorf("%w: an outbox of %d events holds more", ErrCorrupt, box.Waiting)
	}
	box.Waiting -= taken
	tx.group.waiting -= taken
	return taken, nil
}

// events calls f for events from one place to another. It returns the place behind the last.
func (r Rows) events(
	b id.Bucket, target string, from, through uint64, limit int, f func(seq uint64, value []byte) error,
) (next uint64, err error) {
	next = from
	prefix := r.OfText(tableEvent, b, target)
	err = r.Walk(r.event(b, target, from), kv.PrefixEnd(prefix), func(row, value []byte) (bool, error) {
		if len(row) != len(prefix)+seqLen {
			return false, fmt.Errorf("%w: event key of %d bytes", ErrCorrupt, len(row))
		}
		seq := binary.BigEndian.Uint64(row[len(prefix):])
		if limit == 0 || seq > through {
			return false, nil
		}
		limit--
		next = seq + 1
		return true, f(seq, value)
	})
	return next, err
}

// delivered works in a bucket that was deleted, too: that its last object went is told as well.
func (tx *Tx) delivered(p *indexpb.Delivered) (*indexpb.Result, error) {
	b, target := id.Bucket(p.GetBucket()), string(p.GetTarget())
	row := tx.OfText(tableOutbox, b, target)
	box := new(indexpb.Outbox)
	found, err := tx.Read(row, box)
	if err != nil || !found {
		return Accept(), err
	}
	taken, err := tx.takeOut(b, target, box, p.GetThrough(), DeliveredMax)
	if err != nil {
		return nil, err
	}
	if p.GetLost() {
		box.Lost += taken
		tx.group.lost += taken
	}
	if box.Waiting == 0 {
		return Accept(), tx.Delete(row)
	}
	return Accept(), tx.Set(row, box)
}

// Waiting tells how many events wait in the outboxes of the group, and how many were ever dropped.
func (v *View) Waiting() (waiting, lost uint64, err error) {
	g, err := v.readGroup()
	return g.waiting, g.lost, err
}

// EachOutbox calls f for the outboxes in which events wait, until it returns false.
func (v *View) EachOutbox(f func(Outbox) bool) error {
	lower, upper := v.table(tableOutbox)
	return v.Walk(lower, upper, func(row, value []byte) (bool, error) {
		b, rest, err := CutBucket(v.Tail(row))
		if err != nil {
			return false, err
		}
		target, _, err := CutText(rest)
		if err != nil {
			return false, err
		}
		var m indexpb.Outbox
		if err := Decode(value, &m); err != nil {
			return false, err
		}
		box := Outbox{
			Bucket: b, Target: target, Waiting: m.Waiting, First: m.First, Lost: m.Lost,
			BucketName: string(m.BucketName),
		}
		if err := Fill(box.Owner[:], m.Owner); err != nil {
			return false, err
		}
		return f(box), nil
	})
}

// Events are the oldest events of an outbox behind a place, at most limit.
func (v *View) Events(b id.Bucket, target string, after uint64, limit int) (list []Event, err error) {
	_, err = v.events(b, target, after+1, ^uint64(0), limit, func(seq uint64, value []byte) error {
		var m indexpb.Event
		if err := Decode(value, &m); err != nil {
			return err
		}
		e, err := eventFromPB(seq, &m)
		list = append(list, e)
		return err
	})
	return list, err
}

func eventFromPB(seq uint64, m *indexpb.Event) (Event, error) {
	e := Event{
		Seq: seq, Name: string(m.GetName()), Rule: string(m.GetRule()), Key: string(m.GetKey()),
		Size: m.GetSize(), ETag: string(m.GetEtag()), Origin: originFromPB(m.GetOrigin()),
	}
	if len(m.GetVersionId()) == 0 {
		return e, nil
	}
	e.VersionID = new(id.Version)
	return e, Fill(e.VersionID[:], m.GetVersionId())
}

// OriginToPB is the sent form of an origin.
func OriginToPB(o Origin) *indexpb.Origin {
	if o == (Origin{}) {
		return nil
	}
	return &indexpb.Origin{
		Time: Millis(o.Time), Principal: []byte(o.Principal), Address: []byte(o.Address), Request: []byte(o.Request),
		Way: uint32(o.Way),
	}
}

func originFromPB(m *indexpb.Origin) Origin {
	return Origin{
		Time: FromMillis(m.GetTime()), Principal: string(m.GetPrincipal()), Address: string(m.GetAddress()),
		Request: string(m.GetRequest()), Way: Way(m.GetWay()),
	}
}
