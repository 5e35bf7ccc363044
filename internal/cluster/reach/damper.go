package reach

import "time"

const (
	// After an outage, something must work for minHold before it is published again. The time doubles with each outage
	// that follows the last within flapMemory.
	minHold    = 10 * time.Second
	maxHold    = 5 * time.Minute
	flapMemory = 15 * time.Minute
)

// flapDamper delays the return of something that has failed. The zero value has never failed.
type flapDamper struct {
	hold      time.Duration
	lastFall  time.Time
	goodSince time.Time // zero while it does not work
	up        bool
}

// fail notes that the thing does not work. Only a fall from being up counts as an outage.
func (d *flapDamper) fail(now time.Time) {
	d.goodSince = time.Time{}
	if !d.up {
		return
	}
	d.up = false
	if now.Sub(d.lastFall) > flapMemory {
		d.hold = 0
	}
	d.hold = min(max(2*d.hold, minHold), maxHold)
	d.lastFall = now
}

// pause notes a planned interruption, which is no outage and needs no hold afterwards.
func (d *flapDamper) pause() {
	if d.up {
		*d = flapDamper{}
	}
}

// succeed notes that the thing works, and tells whether it may be published.
func (d *flapDamper) succeed(now time.Time) bool {
	if d.goodSince.IsZero() {
		d.goodSince = now
	}
	if now.Sub(d.goodSince) >= d.hold {
		d.up = true
	}
	return d.up
}
