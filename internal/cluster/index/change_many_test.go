package index

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// changeMany tries all changes on a copy of the bucket, which takes its place if none is refused.
func (w *twin) changeMany(c object.ChangeMany) Result {
	b := w.bucket(c.Bucket)
	if b.sealed {
		return Result{Code: engine.BucketSealed}
	}
	var r Result
	note := func(code engine.Code) {
		r.Results = append(r.Results, Result{Code: code})
		if r.Code == engine.OK {
			r.Code = code
		}
	}
	var all object.Payload
	for _, p := range c.Puts {
		if p.Version.Lock != (object.Lock{}) && !b.rules.Lock.Enabled {
			note(engine.NoObjectLock)
		} else {
			note(twinCheck(p.Condition, b.live(p.Version.Key)))
		}
		all.Extents = append(all.Extents, p.Payload.Extents...)
	}
	for _, d := range c.Deletes {
		note(twinCheck(d.Condition, b.live(d.Key)))
	}
	if r.Code != engine.OK {
		return r
	}
	after := b.clone()
	w.buckets[c.Bucket] = after
	for _, p := range c.Puts {
		p.Version.Bucket, p.Condition = c.Bucket, object.Condition{}
		after.write(object.EventPut, &twinVersion{Version: p.Version, payload: p.Payload}, p.Condition, engine.Limits{},
			p.Random, func() (Result, bool) { return Result{}, true })
	}
	for _, d := range c.Deletes {
		d.Bucket, d.Condition = c.Bucket, object.Condition{}
		w.delete(d)
	}
	was, is := b.stats(), after.stats()
	refused := Result{Code: engine.QuotaExceeded}
	ok := !over(c.Limits.Bytes, was.Bytes, is.Bytes) && !over(c.Limits.Objects, was.Objects, is.Objects)
	if ok {
		refused, ok = w.claim(c.Bucket, all, c.Epoch, c.Copied)
	}
	if !ok {
		w.buckets[c.Bucket] = b
		return refused
	}
	return Result{Version: object.Version{Seq: after.seq}}
}

func over(limit, was, is int64) bool { return limit > 0 && is > was && is > limit }

func (b *twinBucket) clone() *twinBucket {
	c := *b
	c.keys, c.boxes = make(map[string][]*twinVersion), make(map[string]*twinBox)
	for key, versions := range b.keys {
		c.keys[key] = slices.Clone(versions)
	}
	for target, box := range b.boxes {
		c.boxes[target] = &twinBox{slices.Clone(box.events), box.lost}
	}
	c.uploads = maps.Clone(b.uploads)
	return &c
}

// changeMany changes up to five objects.
func (s *source) changeMany() object.ChangeMany {
	c := object.ChangeMany{Bucket: s.bucket(), Epoch: s.epoch(), Copied: s.chance(20), Limits: s.limits()}
	for _, i := range s.Perm(len(modelKeys))[:s.IntN(6)] {
		if s.chance(40) {
			c.Deletes = append(c.Deletes, object.Delete{
				Key: modelKeys[i], Condition: s.condition(), Modified: s.time(), Random: s.random(), Owner: id.Account{1},
			})
			continue
		}
		p := object.Put{Version: s.version(), Payload: s.payload(), Random: s.random(), Condition: s.condition()}
		p.Version.Bucket, p.Version.Key, p.Version.Size = c.Bucket, modelKeys[i], sizeOf(p.Payload)
		c.Puts = append(c.Puts, p)
	}
	return c
}

func (s *script) changeMany(a args) string {
	c := object.ChangeMany{Bucket: a.bucket(), Limits: a.limits()}
	for line := range strings.Lines(a.d.Input) {
		words := append(strings.Fields(line), "")
		key, tag, conditional := strings.Cut(words[1], "#")
		var is object.Condition
		if conditional {
			is.IfMatch = []string{tag}
		}
		if words[0] == "delete" {
			c.Deletes = append(c.Deletes, object.Delete{Key: key, Condition: is})
			continue
		}
		p := object.Put{Version: object.Version{Key: key, ETag: words[2]}, Condition: is}
		p.Payload.Inline = []byte(words[2])
		p.Version.Size = sizeOf(p.Payload)
		c.Puts = append(c.Puts, p)
	}
	r := s.apply(c)
	out := a.showResult(r)
	if r.Code == engine.OK {
		out = fmt.Sprintf("all, up to v%d", r.Version.Seq)
	}
	for i, one := range r.Results {
		out += fmt.Sprintf("\n%d: %s", i+1, a.showResult(one))
	}
	return out
}
