package lifecycle

import (
	"slices"
	"strings"
	"time"
)

// Version is what a judge is told of a version.
type Version struct {
	Key          string
	Seq          uint64 // higher ones are newer
	DeleteMarker bool
	Size         int64
	Modified     time.Time
	Tags         []Tag
	// ImportedAt is when a migration wrote the version with an earlier Modified; zero: a client wrote it.
	ImportedAt time.Time
}

// written is when the version came into the bucket, and so made the version before it noncurrent.
func (v *Version) written() time.Time {
	if v.ImportedAt.IsZero() {
		return v.Modified
	}
	return v.ImportedAt
}

// Due is when an action of a rule is to come.
type Due struct {
	At   time.Time
	Rule *Rule
}

// sooner keeps the earlier of two; that of the rule that comes first when both are the same.
func (d *Due) sooner(at time.Time, r *Rule) {
	if d.Rule == nil || at.Before(d.At) {
		d.At, d.Rule = at, r
	}
}

// selects tells whether the rule is about the version. A delete marker has neither tags nor a size: rules that ask for
// one pass it over.
func (f *Filter) selects(v *Version) bool {
	if !f.selectsKey(v.Key) {
		return false
	}
	if v.DeleteMarker {
		return f.onlyKeys()
	}
	for _, t := range f.Tags {
		if !slices.Contains(v.Tags, t) {
			return false
		}
	}
	return (f.GreaterThan == nil || v.Size > *f.GreaterThan) && (f.LessThan == nil || v.Size < *f.LessThan)
}

func (f *Filter) selectsKey(key string) bool {
	return f.Prefix == nil || strings.HasPrefix(key, *f.Prefix)
}

func (f *Filter) onlyKeys() bool {
	return len(f.Tags) == 0 && f.GreaterThan == nil && f.LessThan == nil
}

// rules calls f for the enabled rules that select the version.
func (c *Configuration) rules(v *Version, f func(*Rule)) {
	for i := range c.Rules {
		if r := &c.Rules[i]; r.Enabled && r.Filter.selects(v) {
			f(r)
		}
	}
}

// Expiry is when a current version expires; ok is false when it never does.
func (c *Configuration) Expiry(v *Version, cal Calendar) (d Due, ok bool) {
	c.rules(v, func(r *Rule) {
		switch x := r.Expiration; {
		case x == nil:
		case x.Days > 0:
			d.sooner(cal.After(v.Modified, x.Days), r)
		case !x.Date.IsZero():
			d.sooner(x.Date, r)
		}
	})
	return d, d.Rule != nil
}

// noncurrentExpiry is when a noncurrent version goes that became so at since, with so many newer noncurrent ones.
func (c *Configuration) noncurrentExpiry(v *Version, since time.Time, newer int, cal Calendar) (d Due, ok bool) {
	c.rules(v, func(r *Rule) {
		if n := r.Noncurrent; n != nil && newer >= n.Keep {
			d.sooner(cal.After(since, n.Days), r)
		}
	})
	return d, d.Rule != nil
}

// markerExpiry is when a delete marker goes that is the only version of its key: at once by a rule that says so, and
// with its age by one that counts days (S3: "Lifecycle configuration elements", ExpiredObjectDeleteMarker).
func (c *Configuration) markerExpiry(v *Version, cal Calendar) (d Due, ok bool) {
	c.rules(v, func(r *Rule) {
		switch x := r.Expiration; {
		case x == nil || !r.Filter.onlyKeys():
		case x.Markers != nil && *x.Markers:
			d.sooner(v.Modified, r)
		case x.Days > 0:
			d.sooner(cal.After(v.Modified, x.Days), r)
		}
	})
	return d, d.Rule != nil
}

// Abort is when a multipart upload of the key that was initiated at that time is aborted; ok is false when it never is.
func (c *Configuration) Abort(key string, initiated time.Time, cal Calendar) (d Due, ok bool) {
	for i := range c.Rules {
		if r := &c.Rules[i]; r.Enabled && r.AbortDays > 0 && r.Filter.selectsKey(key) {
			d.sooner(cal.After(initiated, r.AbortDays), r)
		}
	}
	return d, d.Rule != nil
}

// Reach tells what there is to look at: whether any enabled rule is about versions or about uploads, and what all keys
// begin with that such rules select.
func (c *Configuration) Reach() (versions, uploads bool, prefix string) {
	first := true
	for i := range c.Rules {
		r := &c.Rules[i]
		ends := r.Expiration != nil || r.Noncurrent != nil
		if !r.Enabled || !ends && r.AbortDays == 0 {
			continue
		}
		versions, uploads = versions || ends, uploads || r.AbortDays > 0
		own := ""
		if r.Filter.Prefix != nil {
			own = *r.Filter.Prefix
		}
		if first {
			prefix, first = own, false
		}
		prefix = common(prefix, own)
	}
	return versions, uploads, prefix
}

// common is what both texts begin with.
func common(a, b string) string {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// Action is what is to become of a version.
type Action uint8

const (
	// Expire deletes the object, as a client's deletion without a version does.
	Expire Action = iota + 1
	// Remove removes a noncurrent version for good.
	Remove
	// RemoveMarker removes a delete marker without noncurrent versions.
	RemoveMarker
)

// Verdict is what a judge says of a version. It holds while the version is there with these tags and, with Remove,
// while the version Newest is there and at least Keep noncurrent ones are newer; with RemoveMarker while there is no
// other version.
type Verdict struct {
	Action  Action
	Version Version
	Newest  uint64
	Keep    int
	Rule    string // its id
}

// Judge is shown the versions of a bucket in order, by key and the newest of a key first. It is not for concurrent use.
type Judge struct {
	rules *Configuration
	cal   Calendar
	now   time.Time

	newest   *Version  // of the key, nil before the first
	since    time.Time // when the next version of the key became noncurrent
	kept     int       // noncurrent versions of the key that stay
	verdicts []Verdict
}

// NewJudge makes a judge who goes by the rules at the time now.
func NewJudge(c *Configuration, cal Calendar, now time.Time) *Judge {
	return &Judge{rules: c, cal: cal, now: now}
}

// See judges the next version.
func (j *Judge) See(v *Version) {
	if j.newest == nil || j.newest.Key != v.Key {
		j.endKey()
		j.newest, j.since, j.kept = v, v.written(), 0
		if d, ok := j.rules.Expiry(v, j.cal); ok && !v.DeleteMarker && j.is(d) {
			j.verdicts = append(j.verdicts, Verdict{Action: Expire, Version: *v, Rule: d.Rule.ID})
		}
		return
	}
	since := j.since
	if v.written().After(since) { // the clocks of two writers differ
		since = v.written()
	}
	d, ok := j.rules.noncurrentExpiry(v, since, j.kept, j.cal)
	if ok && j.is(d) {
		verdict := Verdict{Action: Remove, Version: *v, Newest: j.newest.Seq, Keep: d.Rule.Noncurrent.Keep, Rule: d.Rule.ID}
		j.verdicts = append(j.verdicts, verdict)
	} else {
		j.kept++
	}
	j.since = v.written()
}

// End tells that there are no more versions.
func (j *Judge) End() {
	j.endKey()
	j.newest = nil
}

// Take gives the verdicts since the last Take. They must be carried out in this order.
func (j *Judge) Take() []Verdict {
	taken := j.verdicts
	j.verdicts = nil
	return taken
}

// endKey judges a delete marker that is left alone.
func (j *Judge) endKey() {
	if j.newest == nil || !j.newest.DeleteMarker || j.kept > 0 {
		return
	}
	if d, ok := j.rules.markerExpiry(j.newest, j.cal); ok && j.is(d) {
		j.verdicts = append(j.verdicts, Verdict{Action: RemoveMarker, Version: *j.newest, Rule: d.Rule.ID})
	}
}

// is tells whether something that is due has come.
func (j *Judge) is(d Due) bool { return !d.At.After(j.now) }
