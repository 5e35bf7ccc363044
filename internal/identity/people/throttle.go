package people

import (
	"context"
	"hash/maphash"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"grange/internal/lib/timestamp"
)

// Failed logins are counted in memory, by each node for itself, so that an unauthenticated client causes no write. An
// attempt is counted before its secret is checked: attempts in flight use up the allowance, and further ones wait for
// their outcome.
//
// These counters refuse attempts for a time that doubles with each failure:
//   - one account from one client address, or from one browser that has logged in to it before;
//   - one wrong password that a client repeats, such as a phone after a password change. Repeats count here alone, so
//     that they do not lock out the other devices behind the same address;
//   - TOTP codes of one account from all unknown browsers. Codes are short, so this one refuses for an hour.
//
// These counters only delay, because many people share what they count. They do not apply to a client that has logged
// in to the account before:
//   - all accounts from one client address, which may be a home, or a program that binds by LDAP for all its users;
//   - one account from all addresses.
const (
	maxDeviceFailures = 5
	maxCodeFailures   = 10
	maxSharedFailures = 50
	firstBackoff      = 2 * time.Second
	maxBackoff        = 5 * time.Minute
	// forgetFailuresAfter is the time without a failure after which a counter starts again.
	forgetFailuresAfter = time.Hour
	maxCounters         = 100_000
	// sharedDelay is added to each attempt beyond maxSharedFailures. maxDelayed of them run at a time, and
	// maxQueued more may wait.
	sharedDelay = 2 * time.Second
	maxDelayed  = 4
	maxQueued   = 16
	// maxMembershipRequests is how many one address may send within forgetFailuresAfter.
	maxMembershipRequests = 3
)

// loginThrottle counts failed logins by account and by client.
type loginThrottle struct {
	now  func() time.Time
	seed maphash.Seed
	mu   struct {
		sync.Mutex
		counters map[string]*failureCounter
	}
}

func newLoginThrottle(now func() time.Time) *loginThrottle {
	t := &loginThrottle{now: now, seed: maphash.MakeSeed()}
	t.mu.counters = make(map[string]*failureCounter)
	return t
}

// failureCounter is guarded by loginThrottle.mu.
type failureCounter struct {
	failures     int
	last         time.Time // of the last failure or success
	refusedUntil time.Time
	loggedIn     bool // this client has logged in to this account
	inFlight     int
	queued       int
	released     chan struct{} // closed when an attempt in flight ends; nil while none waits
}

func (c *failureCounter) expired(now time.Time) bool {
	return c.inFlight+c.queued == 0 && now.Sub(c.last) > forgetFailuresAfter
}

// throttleRule names a counter, and says what happens beyond its allowance.
type throttleRule struct {
	key       string
	allowance int
	// backoff is how long attempts are refused after so many failures beyond the allowance. nil: they are delayed.
	backoff func(beyond int) time.Duration
}

func doublingBackoff(beyond int) time.Duration { return min(maxBackoff, firstBackoff<<min(beyond, 10)) }

func codeBackoff(int) time.Duration { return forgetFailuresAfter }

// guess is one secret that a client offers.
type guess struct {
	account string // or whatever else the secret opens
	client  netip.Addr
	device  string // the verified mark of a browser; "": none
	secret  string // "": repeats are not told apart
	isCode  bool   // a TOTP code
}

// admittedGuess holds its place in the counters until finish.
type admittedGuess struct {
	throttle *loginThrottle
	rules    []throttleRule // the first is that of the device
	counters []*failureCounter
	// repeatKey names the counter for repeats of this secret; "": there is none to make.
	repeatKey string
}

// admit waits until a guess may be checked. The error is a *SlowError, or that of ctx.
func (t *loginThrottle) admit(ctx context.Context, g guess) (*admittedGuess, error) {
	for {
		t.mu.Lock()
		a := t.planLocked(g)
		busy, delayed, err := a.obstacleLocked()
		if busy == nil {
			if err == nil {
				a.enterLocked()
			}
			t.mu.Unlock()
			if err == nil && delayed {
				err = a.delay(ctx)
			}
			return a, err
		}
		if busy.released == nil {
			busy.released = make(chan struct{})
		}
		released := busy.released
		busy.queued++
		t.mu.Unlock()
		select {
		case <-released:
		case <-ctx.Done():
		}
		t.mu.Lock()
		busy.queued--
		t.mu.Unlock()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

// planLocked chooses the counters that apply to a guess.
func (t *loginThrottle) planLocked(g guess) *admittedGuess {
	a := &admittedGuess{throttle: t}
	account := strconv.FormatUint(maphash.String(t.seed, g.account), 36) // of bounded length
	address := clientNetwork(g.client)
	device := "pair " + account + " " + address
	if g.device != "" {
		device = "browser " + g.device
	}
	if g.secret != "" && !g.isCode {
		a.repeatKey = device + " " + strconv.FormatUint(maphash.String(t.seed, g.secret), 36)
		if c := t.findLocked(a.repeatKey); c != nil && c.failures > 0 {
			return &admittedGuess{throttle: t, rules: []throttleRule{{a.repeatKey, maxDeviceFailures, doublingBackoff}}}
		}
	}
	a.rules = []throttleRule{{device, maxDeviceFailures, doublingBackoff}}
	if g.device != "" {
		return a
	}
	if g.isCode {
		a.rules = append(a.rules, throttleRule{"code " + account, maxCodeFailures, codeBackoff})
	}
	if c := t.findLocked(device); c == nil || !c.loggedIn {
		a.rules = append(a.rules, throttleRule{"address " + address, maxSharedFailures, nil},
			throttleRule{"account " + account, maxSharedFailures, nil})
	}
	return a
}

// obstacleLocked gives the counter to wait for, or the refusal, or whether the guess is delayed.
func (a *admittedGuess) obstacleLocked() (busy *failureCounter, delayed bool, err error) {
	now := a.throttle.now()
	for _, rule := range a.rules {
		c := a.throttle.findLocked(rule.key)
		if c == nil {
			continue
		}
		if timestamp.Pending(c.refusedUntil, now, maxBackoff) {
			return nil, false, &SlowError{c.refusedUntil.Sub(now)}
		}
		places := max(1, rule.allowance-c.failures)
		if rule.backoff == nil && c.failures >= rule.allowance {
			places = maxDelayed
			delayed = true
			if c.queued >= maxQueued {
				return nil, false, &SlowError{sharedDelay}
			}
		}
		if c.inFlight >= places {
			busy = c
		}
	}
	return busy, delayed, nil
}

func (a *admittedGuess) enterLocked() {
	for _, rule := range a.rules {
		c := a.throttle.counterLocked(rule.key)
		c.inFlight++
		a.counters = append(a.counters, c)
	}
}

func (a *admittedGuess) delay(ctx context.Context) error {
	select {
	case <-time.After(sharedDelay):
		return nil
	case <-ctx.Done():
		a.finish(guessUnchecked)
		return ctx.Err()
	}
}

// guessOutcome is what the check of a guess came to.
type guessOutcome uint8

const (
	guessUnchecked guessOutcome = iota // the check itself failed
	guessWrong
	guessRight
)

// finish counts the outcome, and lets waiting guesses go on.
func (a *admittedGuess) finish(outcome guessOutcome) {
	t := a.throttle
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	for i, c := range a.counters {
		c.inFlight--
		if c.released != nil {
			close(c.released)
			c.released = nil
		}
		switch rule := a.rules[i]; {
		case outcome == guessRight && i == 0:
			c.failures = 0
			c.refusedUntil = time.Time{}
			c.loggedIn = true
			c.last = now
		case outcome == guessWrong:
			c.failures++
			c.last = now
			if beyond := c.failures - rule.allowance; beyond >= 0 && rule.backoff != nil {
				c.refusedUntil = now.Add(rule.backoff(beyond))
			}
		}
	}
	if outcome == guessWrong && a.repeatKey != "" {
		t.counterLocked(a.repeatKey).failures++
	}
}

// admitMembershipRequest counts a request to become a member, and tells whether it may be stored.
func (t *loginThrottle) admitMembershipRequest(client netip.Addr) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.counterLocked("request " + clientNetwork(client))
	if c.failures == maxMembershipRequests {
		return false
	}
	c.failures++
	c.last = t.now()
	return true
}

// findLocked is nil for a counter that is not there. Old failures are forgotten, a login is not.
func (t *loginThrottle) findLocked(key string) *failureCounter {
	c := t.mu.counters[key]
	if c != nil && c.expired(t.now()) {
		c.failures = 0
	}
	return c
}

// counterLocked finds or makes a counter.
func (t *loginThrottle) counterLocked(key string) *failureCounter {
	c := t.findLocked(key)
	if c == nil {
		if len(t.mu.counters) >= maxCounters {
			t.evictLocked()
		}
		c = new(failureCounter)
		t.mu.counters[key] = c
	}
	if c.failures == 0 {
		c.last = t.now()
	}
	return c
}

// evictLocked frees at least a tenth of the counters: expired ones, and then any that are not in use.
func (t *loginThrottle) evictLocked() {
	now := t.now()
	for key, c := range t.mu.counters {
		if c.expired(now) && !c.loggedIn {
			delete(t.mu.counters, key)
		}
	}
	for key, c := range t.mu.counters {
		if len(t.mu.counters) < maxCounters*9/10 {
			return
		}
		if c.inFlight+c.queued == 0 {
			delete(t.mu.counters, key)
		}
	}
}

// clientNetwork is what one client has: an IPv4 address, or an IPv6 /64.
func clientNetwork(a netip.Addr) string {
	a = a.Unmap()
	if a.Is6() {
		if p, err := a.WithZone("").Prefix(64); err == nil {
			return p.String()
		}
	}
	return a.String()
}
