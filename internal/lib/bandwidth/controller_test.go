package bandwidth

import (
	"math/rand/v2"
	"testing"
	"time"
)

// line is a fluid model of an uplink whose router queues 100 ms. A sender without a limit keeps that queue full.
type line struct {
	capacity float64 // bytes per second
	rtt      time.Duration
	foreign  time.Duration   // delay that others cause elsewhere on the path
	targets  []time.Duration // of each sender
	jitter   time.Duration   // mean of a delay that changes at random, whatever is sent
	lateness float64         // the part of its rate that a sender loses, because it waits for the processor
}

// run returns the mean delay in the queue and each sender's part of the capacity, over the second of two minutes.
func (l line) run() (delay time.Duration, shares []float64) {
	const step, steps, routerQueue = time.Millisecond, 120_000, 0.1
	senders := make([]controller, len(l.targets))
	shares = make([]float64, len(senders))
	acked, offered := make([]float64, len(senders)), make([]float64, len(senders))
	past := make([]time.Duration, 0, steps) // the delay at each step
	var queue float64                       // seconds
	random := rand.New(rand.NewPCG(1, 2))
	var noise time.Duration
	for i := range steps {
		now, total := time.Unix(1e9, 0).Add(time.Duration(i)*step), 0.0
		if random.IntN(200) == 0 {
			noise = time.Duration(random.ExpFloat64() * float64(l.jitter))
		}
		for k := range senders {
			offered[k] = float64(senders[k].rateAt(now)) * (1 - l.lateness)
			if offered[k] == 0 {
				offered[k] = 2 * l.capacity
			}
			total += offered[k]
		}
		queue = min(max(queue+(total/l.capacity-1)*step.Seconds(), 0), routerQueue)
		past = append(past, time.Duration(queue*float64(time.Second)))
		carried := total
		if queue > 0 {
			carried = l.capacity
		}
		for k := range senders {
			bytes := carried * offered[k] / total * step.Seconds()
			acked[k] += bytes
			if i >= steps/2 {
				shares[k] += bytes / l.capacity / 60
			}
			if now.Sub(senders[k].sampled) >= sampleEvery {
				seen := past[max(i-int((l.rtt+past[i])/step), 0)]
				senders[k].update(now, sample{uint64(acked[k]), l.rtt + l.foreign + noise + seen, l.rtt}, l.targets[k])
				acked[k] = 0
			}
		}
		if i >= steps/2 {
			delay += past[i] / (steps / 2)
		}
	}
	return delay, shares
}

func TestLinksFillTheLineAndKeepItsQueueShort(t *testing.T) {
	const ms = time.Millisecond
	one, two := []time.Duration{targetDelay}, []time.Duration{targetDelay, targetDelay}
	for name, l := range map[string]line{
		"20 Mbit/s":                       {2.5e6, 30 * ms, 0, one, 0, 0},
		"two peers":                       {2.5e6, 30 * ms, 0, two, 0, 0},
		"fibre across an ocean":           {100e6, 150 * ms, 0, two, 0, 0},
		"beside a queue that is not ours": {2.5e6, 30 * ms, 80 * ms, two, 0, 0},
	} {
		delay, shares := l.run()
		if delay > 40*ms {
			t.Errorf("%s: packets wait %v in the router, want at most 40 ms", name, delay)
		}
		for _, share := range shares {
			if share*float64(len(shares)) < 0.9 {
				t.Errorf("%s: the links have %.2f of the line, want equal parts of all", name, shares)
			}
		}
	}
}

func TestBackgroundLinkYieldsToAnother(t *testing.T) {
	targets := []time.Duration{targetDelay, backgroundTargetDelay}
	_, shares := line{capacity: 2.5e6, rtt: 30 * time.Millisecond, targets: targets}.run()
	if shares[0] < 3*shares[1] || shares[1] < 0.02 {
		t.Errorf("a download has %.2f of the line and repair %.2f", shares[0], shares[1])
	}
}

// Wi-Fi and mobile lines delay packets at random, and a busy machine sends late. Slowing down helps with neither.
func TestDelayThatIsNoQueueDoesNotStarveALink(t *testing.T) {
	const ms = time.Millisecond
	for name, l := range map[string]line{
		"Wi-Fi":         {jitter: 15 * ms},
		"a mobile line": {jitter: 40 * ms},
		"a busy sender": {lateness: 0.3},
		"both":          {jitter: 40 * ms, lateness: 0.3},
	} {
		l.capacity = 2.5e6
		l.rtt = 30 * ms
		l.targets = []time.Duration{backgroundTargetDelay}
		delay, shares := l.run()
		if shares[0] < 1.0/3 || delay > 50*ms {
			t.Errorf("%s: repair has %.2f of the line, and packets wait %v in the router", name, shares[0], delay)
		}
	}
}

func TestLANIsNotPaced(t *testing.T) {
	var c controller
	for i := range 100 {
		now := time.Unix(1e9, 0).Add(time.Duration(i) * sampleEvery)
		c.update(now, sample{1000, 200 * time.Millisecond, 200 * time.Microsecond}, targetDelay)
	}
	if c.rate != 0 {
		t.Errorf("got a rate of %v", c.rate)
	}
}

// An upload at the other site delays the acknowledgements of what is sent to it.
func TestATransferStartsUnpacedBesideAQueueThatWasThereBefore(t *testing.T) {
	const rtt = 30 * time.Millisecond
	for queue, isPaced := range map[time.Duration]bool{30 * time.Millisecond: false, 100 * time.Millisecond: true} {
		var c controller
		for i := range 20 {
			c.update(time.Unix(1e9, 0).Add(time.Duration(i)*sampleEvery), sample{10_000, rtt + queue, rtt}, targetDelay)
		}
		if (c.rate > 0) != isPaced {
			t.Errorf("beside a queue of %v: got a rate of %v, want paced: %v", queue, c.rate, isPaced)
		}
	}
}
