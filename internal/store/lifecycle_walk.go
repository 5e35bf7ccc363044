package store

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store/lifecycle"
)

// walk is a way through the versions of one bucket, and then through its uploads.
type walk struct {
	errand
	place place // as it is kept; key is the last whose versions were all judged
	// What follows is made from the rules at the first step, and anew when they change. rules is nil before.
	rules  *lifecycle.Configuration
	prefix string
	judge  *lifecycle.Judge
	key    string // of the version that was judged last
	seq    uint64 // of it
}

// The phases of a walk.
const (
	walkVersions = iota
	walkUploads
)

func newWalk(e errand) *walk { return &walk{errand: e} }

// advance judges a page. When the walk is over, or has become none of this node's business, it is put away.
func (w *Lifecycle) advance(ctx context.Context, now time.Time) error {
	at := w.round.walk
	b, text, err := w.rulesOf(ctx, at)
	if err != nil {
		return err
	}
	if text == nil || !w.store.leads(at.group) {
		w.round.walk = nil
		return nil
	}
	if digest := digestOf(text); at.rules == nil || at.place.rules != digest {
		if err := w.enter(at, text, now); err != nil {
			return err
		}
	}
	if at.place.phase == walkVersions {
		err = w.judgeVersions(ctx, b, now)
	} else {
		err = w.judgeUploads(ctx, b, now)
	}
	switch {
	case errors.Is(err, ErrNoBucket): // it was deleted meanwhile
		w.round.walk = nil
		return nil
	case err != nil:
		return err
	case at.place.done:
		w.round.walk = nil
	}
	return w.places().store(at.group, at.bucket, at.place)
}

// rulesOf reads the rules as they are now; nil when the bucket has none, or is gone.
func (w *Lifecycle) rulesOf(ctx context.Context, at *walk) (b *catalog.Bucket, text []byte, err error) {
	b, deleted, err := w.store.bucketByID(ctx, at.bucket)
	if err != nil || deleted {
		return nil, nil, err
	}
	return b, b.Config[lifecycle.Document], nil
}

// enter begins the walk by these rules, or goes on where it was left today.
func (w *Lifecycle) enter(at *walk, text []byte, now time.Time) error {
	rules, err := lifecycle.Decode(text)
	if err != nil {
		return err
	}
	kept, err := w.places().load(at.group, at.bucket)
	if err != nil {
		return err
	}
	at.place = place{day: w.o.Calendar.Number(now), rules: digestOf(text)}
	if kept.day == at.place.day && kept.rules == at.place.rules && !kept.done {
		at.place = kept
	}
	at.rules, at.judge = rules, lifecycle.NewJudge(rules, w.o.Calendar, now)
	at.key, at.seq = at.place.key, 0
	versions, uploads, prefix := rules.Reach()
	at.prefix = prefix
	if at.place.phase == walkVersions && !versions {
		at.place.toUploads()
	}
	if at.place.phase == walkUploads && !uploads {
		at.place.done = true
	}
	return nil
}

func (w *Lifecycle) judgeVersions(ctx context.Context, b *catalog.Bucket, now time.Time) error {
	at := w.round.walk
	if at.place.done {
		return nil
	}
	v := w.store.replicas.Local(at.group)
	page, err := v.Lives(object.LivesQuery{
		Bucket: b.ID, Prefix: at.prefix, Key: at.key, Seq: at.seq,
		Limit: lifecyclePage,
	})
	v.Close()
	if err != nil {
		return err
	}
	ended := at.place.key
	for i := range page.Lives {
		l := &page.Lives[i]
		if l.Key != at.key {
			ended = at.key
		}
		at.judge.See(judged(l))
		at.key, at.seq = l.Key, l.Seq
	}
	if !page.More {
		at.judge.End()
	}
	var expiries []object.Expiry
	var rules []string
	for _, verdict := range at.judge.Take() {
		if verdict.Action == lifecycle.Expire && catalog.IsDirectoryObject(b, verdict.Version.Key) {
			continue // the age of a directory's object says nothing about the files in it
		}
		expiries, rules = append(expiries, expiryOf(&verdict)), append(rules, verdict.Rule)
	}
	if err := w.carryOut(ctx, b, now, expiries, rules); err != nil {
		return err
	}
	w.round.Done += int64(len(page.Lives))
	if at.place.key = ended; !page.More {
		at.place.toUploads()
	}
	return nil
}

// judged is a version as judges see it.
func judged(l *object.Life) *lifecycle.Version {
	v := &lifecycle.Version{Key: l.Key, Seq: l.Seq, DeleteMarker: l.DeleteMarker, Size: l.Size, Modified: l.Modified}
	v.ImportedAt = l.ImportedAt
	for _, t := range l.Tags {
		v.Tags = append(v.Tags, lifecycle.Tag(t))
	}
	return v
}

var expiryKinds = map[lifecycle.Action]object.ExpiryKind{
	lifecycle.Expire: object.ExpireObject, lifecycle.Remove: object.ExpireNoncurrent,
	lifecycle.RemoveMarker: object.ExpireMarker,
}

func expiryOf(v *lifecycle.Verdict) object.Expiry {
	e := object.Expiry{
		Key: v.Version.Key, Kind: expiryKinds[v.Action], Seq: v.Version.Seq, Newest: v.Newest, Keep: v.Keep,
		Random: random8(),
	}
	for _, t := range v.Version.Tags {
		e.Tags = append(e.Tags, object.Tag(t))
	}
	return e
}

func (w *Lifecycle) judgeUploads(ctx context.Context, b *catalog.Bucket, now time.Time) error {
	at := w.round.walk
	if at.place.done {
		return nil
	}
	q := object.UploadsQuery{Bucket: b.ID, Prefix: at.prefix, KeyMarker: at.place.key, Max: lifecyclePage}
	if at.place.key != "" {
		q.UploadMarker = &at.place.upload
	}
	v := w.store.replicas.Local(at.group)
	page, err := v.Uploads(q)
	v.Close()
	if err != nil {
		return err
	}
	var expiries []object.Expiry
	var rules []string
	for i := range page.Entries {
		u := &page.Entries[i].Upload
		if due, ok := at.rules.Abort(u.Key, u.Initiated, w.o.Calendar); ok && !due.At.After(now) {
			expiries = append(expiries, object.Expiry{Key: u.Key, Kind: object.ExpireUpload, Upload: u.ID})
			rules = append(rules, due.Rule.ID)
		}
		at.place.key, at.place.upload = u.Key, u.ID
	}
	if err := w.carryOut(ctx, b, now, expiries, rules); err != nil {
		return err
	}
	w.round.Done += int64(len(page.Entries))
	at.place.done = !page.Truncated
	return nil
}

// carryOut ends what was judged; rules has the id of the rule for each. What does not hold any more stays, and is
// judged again another day.
func (w *Lifecycle) carryOut(
	ctx context.Context, b *catalog.Bucket, now time.Time, expiries []object.Expiry, rules []string,
) error {
	g := w.round.walk.group
	for some := range slices.Chunk(expiries, lifecycleBatch) {
		r, err := w.store.propose(ctx, g, object.Expire{Bucket: b.ID, Now: now, Owner: b.Account, Expiries: some})
		if err != nil {
			return err
		}
		if r.Code != engine.OK {
			return w.store.refuse(ctx, b, r.Code)
		}
		for i := range r.Results {
			w.told(ctx, b, &some[i], rules[i], &r.Results[i])
		}
		rules = rules[len(some):]
	}
	return nil
}

// told passes on what became of one judgement.
func (w *Lifecycle) told(ctx context.Context, b *catalog.Bucket, e *object.Expiry, rule string, r *index.Result) {
	if r.Code != engine.OK {
		w.store.log.LogAttrs(ctx, slog.LevelDebug, "lifecycle: a judgement was not carried out",
			slog.String("bucket", b.Name), slog.String("key", e.Key), slog.String("rule", rule),
			slog.String("code", r.Code.String()))
		return
	}
	w.round.Ended++
	w.o.Expired(LifecycleEvent{Bucket: b, Key: e.Key, Kind: e.Kind, Rule: rule, Version: r.Version})
}

// place is how far a walk is, as the node keeps it.
type place struct {
	day    int64
	rules  digest
	done   bool
	phase  uint8
	key    string
	upload id.Upload // of the key, that was judged last
}

// toUploads goes on with the uploads, from the first on.
func (p *place) toUploads() { p.phase, p.key, p.upload = walkUploads, "", id.Upload{} }
