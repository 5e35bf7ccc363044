package clock

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"time"

	"grange/internal/lib/id"
)

const (
	methodConfirmed = "node/confirmed-time"
	saveEvery       = 30 * time.Minute
)

var (
	// ErrUnknownTime reports that there is no time to confirm.
	ErrUnknownTime = errors.New("too few nodes answer to tell the time")
	// ErrNotVoter reports a confirmation that the other nodes would not accept.
	ErrNotVoter = errors.New("this node does not vote: confirm the time on a node that does")
)

// Leap is how far the cluster's clock is ahead of the confirmed time, or behind it if negative; 0 without a leap.
func (c *Majority) Leap() time.Duration {
	_, leap := c.observe()
	return leap
}

// observe returns the cluster's clock, which is zero while too few are known, and its leap.
func (c *Majority) observe() (shown time.Time, leap time.Duration) {
	shown = c.Unconfirmed()
	if shown.IsZero() {
		return shown, 0
	}
	leap = c.o.Guard.observe(shown)
	if leap != 0 {
		c.leapt.Store(true)
	} else if c.leapt.Load() {
		c.resetHoldBack()
	}
	return shown, leap
}

// resetHoldBack lets the held-back clock start again from what this machine's clock shows.
func (c *Majority) resetHoldBack() {
	c.heldBack.Store(new(c.o.HoldBack(c.o.Wall)))
	c.leapt.Store(false)
}

// WhileConfirmed runs a job that deletes or sends things by their age, unless the time is unknown or has leapt. A leap
// cancels the job before it can read the new time.
func (c *Majority) WhileConfirmed(ctx context.Context, job func(context.Context) error) error {
	ctx, cancel := c.o.Guard.untilLeap(ctx)
	defer cancel()
	if c.Now().IsZero() {
		return nil
	}
	return job(ctx)
}

// Confirm accepts the cluster's clock on an operator's word, and returns what it shows. The other nodes follow.
func (c *Majority) Confirm() (time.Time, error) {
	shown := c.Unconfirmed()
	switch {
	case shown.IsZero():
		return shown, ErrUnknownTime
	case !slices.Contains(c.voters(), c.o.Self):
		return shown, ErrNotVoter
	}
	c.resetHoldBack()
	c.o.Guard.accept(shown)
	return shown, c.o.Guard.save()
}

// tellConfirmed answers with the confirmed time, or with nothing after a leap.
func (c *Majority) tellConfirmed(context.Context, id.Node, []byte) ([]byte, error) {
	now := c.Now()
	if now.IsZero() {
		return nil, nil
	}
	return binary.BigEndian.AppendUint64(nil, uint64(now.UnixMilli())), nil
}

// askWitnesses accepts a leap if another voter has reached the same time without one. Clocks that have all leapt
// together confirm nothing: they may follow the same wrong time server.
func (c *Majority) askWitnesses(ctx context.Context) (accepted bool) {
	shown, leap := c.observe()
	if leap == 0 {
		return false
	}
	for _, voter := range c.voters() {
		if voter == c.o.Self {
			continue
		}
		confirmed, err := c.ask(ctx, voter, methodConfirmed)
		if err == nil && confirmed.Sub(shown).Abs() <= maxStep {
			c.o.Guard.accept(shown)
			return true
		}
	}
	return false
}

// saveConfirmed only logs a failure, which at worst makes the next start ask for a confirmation.
func (c *Majority) saveConfirmed(ctx context.Context) {
	if err := c.o.Guard.save(); err != nil {
		c.o.Logger.LogAttrs(ctx, slog.LevelWarn, "confirmed time was not stored", slog.Any("error", err))
	}
}
