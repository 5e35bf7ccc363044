package bandwidth

import "time"

const (
	// targetDelay is how long a link lets packets wait in queues on the path. A link that carries only Background
	// transfers aims lower, and so yields to other links of the same uplink.
	targetDelay           = 25 * time.Millisecond
	backgroundTargetDelay = 15 * time.Millisecond
	// Jitter beyond ownJitter, which the pacing itself causes, raises the target by up to maxJitterAllowance. Otherwise
	// a link over Wi-Fi or a mobile line would take random delay for its queue, and slow down to minRate.
	ownJitter          = 8 * time.Millisecond
	maxJitterAllowance = 75 * time.Millisecond
	// sampleEvery is the shortest time between two samples.
	sampleEvery = 100 * time.Millisecond
	// pauseTime without a sample means that nothing was sent; after forgetTime the rate is measured anew.
	pauseTime  = 2 * time.Second
	forgetTime = time.Minute
	// lanRTT is the round trip below which there is no uplink on the path.
	lanRTT = time.Millisecond
	// minRate is what a link sends however long the delay is, in bytes per second.
	minRate = 64 << 10
	// rateStep is added with each sample, in bytes per second, so that links of one uplink tend to equal shares.
	rateStep = 16 << 10
	// In the first drainTime of each basePeriod all links halve their rates. That empties the queue which they keep
	// themselves, so that the shortest round trip can be measured again.
	basePeriod = 5 * time.Second
	drainTime  = 200 * time.Millisecond
)

// sample is what the kernel tells of TCP connections.
type sample struct {
	acked  uint64        // bytes that the other side has acknowledged
	rtt    time.Duration // smoothed
	minRTT time.Duration
}

// controller finds the rate at which a path is full and its queue short. It has no clock and does no I/O.
//
// The base delay is the shortest round trip of the last two periods. So a queue that somebody else keeps full counts as
// part of the path after ten seconds, and does not starve the link.
type controller struct {
	rate    float64 // bytes per second; 0: no queue was seen yet
	sampled time.Time
	period  time.Time        // when the present basePeriod began
	base    [2]time.Duration // of the present period and the one before
	rtt     time.Duration    // of the last sample
	jitter  time.Duration    // the mean change of the round trip between samples, as in RFC 3550, section 6.4.1
}

// update takes a sample whose acked counts from the sample before.
func (c *controller) update(now time.Time, s sample, target time.Duration) {
	elapsed := now.Sub(c.sampled)
	c.sampled = now
	if elapsed > forgetTime || s.minRTT < lanRTT {
		c.rate = 0
	}
	if elapsed > pauseTime || c.base[0] < lanRTT {
		base := min(s.rtt, s.minRTT+targetDelay) // whatever queue there is now is not this link's
		c.period, c.base = now.Truncate(basePeriod), [2]time.Duration{base, base}
		c.rtt = s.rtt
		return
	}
	if s.acked == 0 || s.minRTT < lanRTT {
		return
	}
	period := now.Truncate(basePeriod)
	if !period.Equal(c.period) {
		c.period, c.base = period, [2]time.Duration{s.rtt, c.base[0]}
	}
	c.base[0] = min(c.base[0], s.rtt)
	delay := s.rtt - min(c.base[0], c.base[1])
	c.jitter += ((s.rtt - c.rtt).Abs() - c.jitter) / 16
	c.rtt = s.rtt
	target += min(4*max(0, c.jitter-ownJitter), maxJitterAllowance)
	// This factor would take the queue to the target in the time that the next sample needs to show it.
	gain := 1 + float64(target-delay)/float64(s.rtt+sampleEvery)
	delivered := float64(s.acked) / elapsed.Seconds()
	switch {
	case delay > target:
		c.rate = max(delivered*gain+rateStep, minRate)
	case c.rate > 0 && delivered > c.rate/2 && delay < target/2: // a sender that waits for the processor is late
		c.rate = max(c.rate, delivered)*gain + rateStep
	case c.rate > 0: // a sender that has little to send says nothing against the path
		c.rate = max(c.rate, delivered*gain+rateStep)
	}
}

// rateAt is the rate in bytes per second, 0 for no limit.
func (c *controller) rateAt(now time.Time) int64 {
	if now.Sub(now.Truncate(basePeriod)) < drainTime {
		return int64(c.rate / 2)
	}
	return int64(c.rate)
}
