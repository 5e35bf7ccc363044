package object

import (
	"cmp"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
)

// Hold is a legal hold: it keeps a version until it is taken off.
type Hold uint8

const (
	// HoldUnset was never said. It holds nothing.
	HoldUnset Hold = iota
	// HoldOff was taken off.
	HoldOff
	// HoldOn keeps the version.
	HoldOn
)

// Lock is what keeps one version from being deleted. The zero Lock keeps nothing.
type Lock struct {
	Mode  engine.LockMode
	Until time.Time // zero exactly with NoRetention; in milliseconds
	Hold  Hold
}

// Limits of a default retention: S3 keeps for at most 100 years.
const (
	LockDaysMax  = 36500
	LockYearsMax = 100
)

// locked decides whether a version may not be deleted at the time now. A command that does not tell the time finds
// every retention in force.
func locked(l *indexpb.Lock, now int64, bypass bool) bool {
	if Hold(l.GetHold()) == HoldOn {
		return true
	}
	return retained(l, now) && (engine.LockMode(l.GetMode()) != engine.Governance || !bypass)
}

// retained tells whether a retention is in force.
func retained(l *indexpb.Lock, now int64) bool {
	return engine.LockMode(l.GetMode()) != engine.NoRetention && now < l.GetUntil()
}

// soundLock checks the lock of a command; nil is none.
func soundLock(l *indexpb.Lock) bool {
	return soundRetention(l.GetMode(), l.GetUntil()) && l.GetHold() <= uint32(HoldOn)
}

func soundRetention(mode uint32, until int64) bool {
	return mode <= uint32(engine.Compliance) && (mode == uint32(engine.NoRetention)) == (until == 0) && until >= 0
}

// admitLock tells whether a version with the lock can be in the bucket.
func (c *change) admitLock(l *indexpb.Lock) engine.Code {
	switch {
	case !soundLock(l):
		return engine.Invalid
	case l != nil && !c.state.Lock.Enabled:
		return engine.NoObjectLock
	default:
		return engine.OK
	}
}

// defaultLock gives a new version the retention of its bucket, unless it brings one.
func (c *change) defaultLock(rec *indexpb.Record) {
	rule := c.state.Lock
	if rule.Mode == engine.NoRetention || rec.GetLock().GetMode() != uint32(engine.NoRetention) {
		return
	}
	written := cmp.Or(rec.GetImportedAt(), rec.GetModified()) // an old date must not shorten the retention
	rec.Lock = &indexpb.Lock{
		Mode:  uint32(rule.Mode),
		Until: time.UnixMilli(written).UTC().AddDate(rule.Years, 0, rule.Days).UnixMilli(),
		Hold:  rec.GetLock().GetHold(),
	}
}

// setLockRule gives the bucket Object Lock, which it then has for ever: its versions may be locked, and must not lose
// their history.
func (c *change) setLockRule(p *indexpb.SetLockRule) (*indexpb.Result, error) {
	rule := engine.LockRuleFromPB(p.GetRule())
	if !soundRule(rule) {
		return engine.Refuse(engine.Invalid), nil
	}
	if p.GetFresh() {
		switch {
		case c.state.Lock.Enabled:
			return engine.Accept(), nil // it is a repetition
		case c.state.Seq > 0 || c.state.Versioning != engine.Unversioned:
			return engine.Refuse(engine.StateConflict), nil
		}
		c.state.Versioning = engine.Enabled
	}
	if c.state.Versioning != engine.Enabled {
		return engine.Refuse(engine.StateConflict), nil
	}
	c.state.Lock = rule
	return engine.Accept(), nil
}

func soundRule(r engine.LockRule) bool {
	if r.Mode == engine.NoRetention {
		return r.Days == 0 && r.Years == 0
	}
	return r.Mode <= engine.Compliance && (r.Days == 0) != (r.Years == 0) && r.Days <= LockDaysMax &&
		r.Years <= LockYearsMax
}

func (c *change) setRetention(p *indexpb.SetRetention) (*indexpb.Result, error) {
	if !soundRetention(p.GetMode(), p.GetUntil()) {
		return engine.Refuse(engine.Invalid), nil
	}
	if !c.state.Lock.Enabled {
		return engine.Refuse(engine.NoObjectLock), nil
	}
	p.Now = c.tx.NotAfter(p.GetNow())
	return c.update(p.GetKey(), p.VersionId, "", func(rec *indexpb.Record) (engine.Code, error) {
		if weakens(rec.GetLock(), p) {
			return engine.Locked, nil
		}
		setLock(rec, &indexpb.Lock{Mode: p.GetMode(), Until: p.GetUntil(), Hold: rec.GetLock().GetHold()})
		return engine.OK, nil
	})
}

// weakens tells whether a new retention takes something back that it may not: under Compliance anything but a later
// time, and under Governance the same unless it is bypassed. Another mode counts as taking the old one back (as AWS has
// it, also for a stricter one).
func weakens(old *indexpb.Lock, p *indexpb.SetRetention) bool {
	switch {
	case !retained(old, p.GetNow()):
		return false
	case p.GetMode() == old.GetMode() && p.GetUntil() >= old.GetUntil():
		return false
	default:
		return engine.LockMode(old.GetMode()) != engine.Governance || !p.GetBypass()
	}
}

func (c *change) setHold(p *indexpb.SetHold) (*indexpb.Result, error) {
	if !c.state.Lock.Enabled {
		return engine.Refuse(engine.NoObjectLock), nil
	}
	return c.update(p.GetKey(), p.VersionId, "", func(rec *indexpb.Record) (engine.Code, error) {
		hold := HoldOff
		if p.GetOn() {
			hold = HoldOn
		}
		setLock(rec, &indexpb.Lock{Mode: rec.GetLock().GetMode(), Until: rec.GetLock().GetUntil(), Hold: uint32(hold)})
		return engine.OK, nil
	})
}

// setLock leaves a lock that says nothing out of the record.
func setLock(rec *indexpb.Record, l *indexpb.Lock) {
	if proto.Size(l) == 0 {
		l = nil
	}
	rec.Lock = l
}
