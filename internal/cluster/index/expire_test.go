package index

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

func (w *twin) expire(c object.Expire) Result {
	b := w.bucket(c.Bucket)
	if b.sealed {
		return Result{Code: engine.BucketSealed}
	}
	var all Result
	for _, e := range c.Expiries {
		all.Results = append(all.Results, w.expireOne(c, e))
	}
	return all
}

func (w *twin) expireOne(c object.Expire, e object.Expiry) Result {
	if e.Kind == object.ExpireUpload {
		return w.abort(object.AbortUpload{Bucket: c.Bucket, Key: e.Key, Upload: e.Upload})
	}
	b := w.bucket(c.Bucket)
	versions := b.keys[e.Key]
	at := slices.IndexFunc(versions, func(v *twinVersion) bool { return v.Seq == e.Seq })
	if at < 0 || !slices.Equal(versions[at].Meta.Tags, e.Tags) {
		return Result{Code: engine.PreconditionFailed}
	}
	judged := versions[at]
	switch e.Kind {
	case object.ExpireObject:
		if at > 0 || judged.DeleteMarker {
			return Result{Code: engine.PreconditionFailed}
		}
		return w.remove(object.Delete{Bucket: c.Bucket, Key: e.Key, Modified: c.Now, Random: e.Random, Owner: c.Owner},
			object.EventExpired,
			object.EventExpiredMarker)
	case object.ExpireNoncurrent:
		newest := slices.IndexFunc(versions, func(v *twinVersion) bool { return v.Seq == e.Newest })
		if newest < 0 || newest >= at || at-1 < e.Keep {
			return Result{Code: engine.PreconditionFailed}
		}
	default:
		if !judged.DeleteMarker || len(versions) != 1 {
			return Result{Code: engine.PreconditionFailed}
		}
	}
	if judged.isLocked(c.Now, false) {
		return Result{Code: engine.Locked}
	}
	b.remove(judged)
	b.tell(object.EventExpired, judged, 0)
	return b.answer(judged)
}

// expire judges versions that are likely to exist, often as a worker would.
func (s *source) expire() object.Expire {
	b := s.bucket()
	c := object.Expire{Bucket: b, Now: s.time(), Owner: id.Account{2}}
	page, err := s.view.Lives(object.LivesQuery{Bucket: b, Limit: 1000})
	if err != nil {
		panic(err)
	}
	for range s.IntN(4) {
		e := object.Expiry{Key: s.one(modelKeys), Kind: object.ExpiryKind(1 + s.IntN(3)), Keep: s.IntN(3), Random: s.random()}
		if s.chance(10) {
			_, e.Key, e.Upload = s.openUpload()
			e.Kind = object.ExpireUpload
		} else if n := len(page.Lives); n > 0 {
			l := page.Lives[s.IntN(n)]
			e.Key, e.Seq, e.Tags = l.Key, l.Seq, l.Tags
			e.Newest = page.Lives[slices.IndexFunc(page.Lives, func(l object.Life) bool { return l.Key == e.Key })].Seq
			switch {
			case s.chance(10):
				e.Tags = []object.Tag{{Key: "k2", Value: "v"}}
			case s.chance(10):
				e.Newest++
			case s.chance(10):
				e.Seq--
			}
		}
		c.Expiries = append(c.Expiries, e)
	}
	return c
}

// compareLives reads all versions in pages of a random size.
func compareLives(t *testing.T, s *source, b id.Bucket, bucket *twinBucket) {
	t.Helper()
	var want, got []object.Life
	for _, key := range slices.Sorted(maps.Keys(bucket.keys)) {
		for _, v := range bucket.keys[key] {
			want = append(want, object.Life{
				Key: v.Key, Seq: v.Seq, DeleteMarker: v.DeleteMarker, Size: v.Size, Modified: v.Modified,
				Tags: v.Meta.Tags,
			})
		}
	}
	limit, last, prefix := 1+s.IntN(5), object.Life{}, s.one([]string{"", "a", "zz"})
	want = slices.DeleteFunc(want, func(l object.Life) bool { return !strings.HasPrefix(l.Key, prefix) })
	for more := true; more; {
		page, err := s.view.Lives(object.LivesQuery{Bucket: b, Prefix: prefix, Key: last.Key, Seq: last.Seq, Limit: limit})
		if err != nil {
			t.Fatal(err)
		}
		if got, more = append(got, page.Lives...), page.More; more {
			last = got[len(got)-1]
		}
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("lives of %s in pages of %d (-twin +view):\n%s", b, limit, diff)
	}
}
