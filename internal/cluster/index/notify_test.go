package index

import (
	"encoding/binary"
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// twinBox is an outbox as one would explain it.
type twinBox struct {
	events []engine.Event
	lost   uint64
}

func tagEvent(tags []object.Tag) string {
	if len(tags) > 0 {
		return object.EventTagged
	}
	return object.EventUntagged
}

func (w *twin) setNotification(c object.SetNotification) Result {
	b := w.bucket(c.Bucket)
	if b.sealed {
		return Result{Code: engine.BucketSealed}
	}
	b.notify = c.Notification
	return Result{}
}

// tell puts the event into the box of everyone who wants it. seq is 0 for an event that made no version: it gets a
// place of its own.
func (b *twinBucket) tell(event string, v *twinVersion, seq uint64) {
	wants := map[string]string{} // target: rule
	for _, r := range slices.Backward(b.notify.Rules) {
		for _, pattern := range r.Events {
			if ok, _ := path.Match(pattern, event); ok && strings.HasPrefix(v.Key, r.Prefix) &&
				strings.HasSuffix(v.Key, r.Suffix) {
				wants[r.Target] = r.ID
			}
		}
	}
	if len(wants) > 0 && seq == 0 {
		b.seq++
		seq = b.seq
	}
	for target, rule := range wants {
		e := engine.Event{Seq: seq, Name: event, Rule: rule, Key: v.Key, Size: v.Size, ETag: v.ETag}
		if b.rules.Versioning != engine.Unversioned {
			e.VersionID = &v.ID
		}
		if b.boxes[target] == nil {
			b.boxes[target] = &twinBox{}
		}
		box := b.boxes[target]
		if len(box.events) >= b.notify.Keep {
			box.events = box.events[1:]
			box.lost++
		}
		box.events = append(box.events, e)
	}
}

func (b *twinBucket) deliver(c engine.Delivered) {
	box := b.boxes[c.Target]
	for box != nil && len(box.events) > 0 && box.events[0].Seq <= c.Through {
		box.events = box.events[1:]
		if c.Lost {
			box.lost++
		}
	}
	if box != nil && len(box.events) == 0 {
		delete(b.boxes, c.Target)
	}
}

var modelTargets = []string{"here", "there"}

// notification changes whom buckets 2 and 3 tell of what.
func (s *source) notification() Command {
	n := object.Notification{BucketName: "name", Owner: id.Account{7}, Keep: 3 + s.IntN(10)}
	for range s.IntN(4) {
		n.Rules = append(n.Rules, object.NotificationRule{
			ID: s.one([]string{"r1", "r2"}), Target: s.one(modelTargets), Prefix: s.one([]string{"", "a"}),
			Suffix: s.one([]string{"", "b", "c"}),
			Events: []string{s.one([]string{
				"s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:LifecycleExpiration:*", "s3:*",
				object.EventTagged, object.EventMarker,
			}), object.EventACL},
		})
	}
	return object.SetNotification{Bucket: id.Bucket(2 + s.IntN(2)), Notification: n}
}

// delivered takes out what is likely to wait, now and then again.
func (s *source) delivered() Command {
	c := engine.Delivered{Bucket: id.Bucket(2 + s.IntN(2)), Target: s.one(modelTargets), Lost: s.chance(20)}
	events, err := s.view.Events(c.Bucket, c.Target, 0, 100)
	if err != nil {
		panic(err)
	}
	if n := len(events); n > 0 {
		c.Through = events[s.IntN(n)].Seq - uint64(s.IntN(2))
	}
	return c
}

func compareOutboxes(t *testing.T, v *View, b id.Bucket, bucket *twinBucket) {
	t.Helper()
	if got, err := v.Notification(b); err != nil || len(got.Rules) != len(bucket.notify.Rules) {
		t.Errorf("notification of %s: got %+v, %v, want %+v", b, got, err, bucket.notify)
	}
	lost := map[string]uint64{}
	if err := v.EachOutbox(func(o engine.Outbox) bool {
		if o.Bucket == b {
			lost[o.Target] = o.Lost
		}
		return true
	}); err != nil {
		t.Fatal(err)
	}
	want := map[string]uint64{}
	for target, box := range bucket.boxes {
		want[target] = box.lost
		var got []engine.Event
		for {
			after := uint64(0)
			if len(got) > 0 {
				after = got[len(got)-1].Seq
			}
			page, err := v.Events(b, target, after, 3)
			if err != nil {
				t.Fatal(err)
			}
			if got = append(got, page...); len(page) < 3 {
				break
			}
		}
		if diff := cmp.Diff(box.events, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("events of %s for %s (-twin +machine):\n%s", b, target, diff)
		}
	}
	if diff := cmp.Diff(want, lost); diff != "" {
		t.Errorf("outboxes of %s and what they lost (-twin +machine):\n%s", b, diff)
	}
}

// checkNotifications checks that a bucket says whether it tells anybody anything.
func checkNotifications(t testing.TB, r kv.Reader) {
	t.Helper()
	for _, row := range tableRows(t, r, tableBucket) {
		var m indexpb.Bucket
		row.Into(t, &m)
		n, err := NewView(testSpace, r).Notification(id.Bucket(binary.BigEndian.Uint64(row.Tail)))
		if err != nil || m.Notifies != (len(n.Rules) > 0) {
			t.Errorf("bucket %x says that it notifies (%t) and has %d rules, %v", row.Tail, m.Notifies, len(n.Rules), err)
		}
	}
}

// TestEventsTellOfTheRequest: the way of a write makes its name, and what else is known of the request comes along.
func TestEventsTellOfTheRequest(t *testing.T) {
	w := newWorld(t)
	w.mustOK(object.SetNotification{Bucket: 1, Notification: object.Notification{
		BucketName: "b", Keep: 10,
		Rules: []object.NotificationRule{{Target: "t", Events: []string{"s3:ObjectCreated:*"}}},
	}})
	origin := engine.Origin{Time: time.UnixMilli(5000).UTC(), Principal: "key", Address: "10.1.2.3", Request: "ID"}
	for way, want := range []string{
		engine.ByPut: object.EventPut, engine.ByForm: object.EventPost, engine.ByCopy: object.EventCopy,
	} {
		origin.Way = engine.Way(way)
		raw, _ := EncodeFrom(origin, 0, putOf(1, "k", "A"))
		if _, err := w.applyRaw(raw); err != nil {
			t.Fatal(err)
		}
		events, err := w.view().Events(1, "t", uint64(way), 1)
		if err != nil || len(events) != 1 {
			t.Fatalf("%d events, %v", len(events), err)
		}
		if events[0].Name != want || events[0].Origin != origin {
			t.Errorf("got %+v, want %s from %+v", events[0], want, origin)
		}
	}
}

// TestRefusedCommandTellsNothing: an event without its change would be a lie.
func TestRefusedCommandTellsNothing(t *testing.T) {
	w := newWorld(t)
	w.mustOK(object.SetNotification{Bucket: 1, Notification: object.Notification{
		BucketName: "b", Keep: 10,
		Rules: []object.NotificationRule{{Target: "t", Events: []string{"s3:*"}}},
	}})
	refused := putOf(1, "k", "A")
	refused.Condition.IfMatch = []string{"other"}
	if r := w.apply(refused); r.Code != engine.NotFound {
		t.Fatalf("got %s", r.Code)
	}
	w.mustOK(object.Delete{Bucket: 1, Key: "never was"})
	if n, _, err := w.view().Waiting(); n != 0 || err != nil {
		t.Errorf("%d events wait, %v", n, err)
	}
}

// TestDeliveredTwiceTakesNothingNew: a Delivered that was delayed, by a leader that is none any more, must not meet
// events that came since, not even when the outbox was empty and its bucket's rules were taken away and set again.
func TestDeliveredTwiceTakesNothingNew(t *testing.T) {
	w := newWorld(t)
	rules := object.SetNotification{Bucket: 1, Notification: object.Notification{
		BucketName: "b", Keep: 10,
		Rules: []object.NotificationRule{{Target: "t", Events: []string{"s3:*"}}},
	}}
	w.mustOK(rules)
	w.mustOK(putOf(1, "k", "A"))
	w.mustOK(object.Delete{Bucket: 1, Key: "k"})
	old := engine.Delivered{Bucket: 1, Target: "t", Through: 2}
	w.mustOK(old)
	w.mustOK(object.SetNotification{Bucket: 1})
	w.mustOK(rules)
	w.mustOK(putOf(1, "k", "A"))
	w.mustOK(old)
	if n, _, err := w.view().Waiting(); n != 1 || err != nil {
		t.Errorf("%d events wait, %v, want the last one", n, err)
	}
}

// TestRulesAreReadOnceForAllChangesOfACommand: whoever owns a bucket could else hold up all buckets of a group, by many
// rules and many deletions at once.
func TestRulesAreReadOnceForAllChangesOfACommand(t *testing.T) {
	const keys = 1000
	allocations := func(rules int) uint64 {
		w := newWorld(t)
		n := object.Notification{BucketName: "b", Keep: 10}
		for i := range rules {
			n.Rules = append(n.Rules, object.NotificationRule{
				ID: fmt.Sprint(i), Target: "t", Events: []string{"s3:ObjectRemoved:*"},
				Prefix: "elsewhere",
			})
		}
		w.mustOK(object.SetNotification{Bucket: 1, Notification: n})
		all := object.DeleteMany{Bucket: 1}
		for i := range keys {
			w.mustOK(putOf(1, fmt.Sprint(i), "A"))
			all.Deletes = append(all.Deletes, object.Delete{Key: fmt.Sprint(i)})
		}
		raw := Encode(all)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if _, err := w.applyRaw(raw); err != nil {
			t.Fatal(err)
		}
		runtime.ReadMemStats(&after)
		return after.Mallocs - before.Mallocs
	}
	if one, many := allocations(1), allocations(object.NotificationRulesMax); many > one+
		keys*object.NotificationRulesMax/10 {
		t.Errorf("%d allocations with one rule, %d with %d", one, many, object.NotificationRulesMax)
	}
}
