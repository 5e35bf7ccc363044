package reach

import (
	"time"

	"grange/internal/lib/id"
)

const (
	// failuresToFall is how many rounds in a row must fail before a port that was reached is given up.
	failuresToFall = 2
	// Ports that are not reached are probed again after a pause that doubles from minRetry to maxRetry.
	minRetry = 2 * time.Second
	maxRetry = 2 * time.Minute
	// verdictLifetime is how long a verdict stands that no zone can confirm.
	verdictLifetime = time.Hour
)

// probeResult is what one prober met at one target.
type probeResult struct {
	prober  id.Node
	outcome Outcome
}

// portVerdict turns rounds of probes of one port into its state.
type portVerdict struct {
	PortReport

	witness   id.Node   // the prober that reached the port last
	due       time.Time // of the next round with all probers
	stable    bool      // reached, and in no doubt: no round is due
	retry     time.Duration
	failures  int
	confirmed time.Time // when a round last supported the state
	damper    flapDamper
}

// outcomeRanks order outcomes by how much they tell. One prober that gets through outweighs all that do not.
var outcomeRanks = map[Outcome]int{Unable: 1, TimedOut: 2, Refused: 3, Foreign: 4, Misrouted: 5, Answered: 6}

// strongest returns the result that decides a round; its outcome is empty if no prober answered.
func strongest(results []probeResult) (best probeResult) {
	for _, r := range results {
		if outcomeRanks[r.outcome] > outcomeRanks[best.outcome] {
			best = r
		}
	}
	return best
}

// record takes a round in which all available probers were asked.
func (v *portVerdict) record(results []probeResult, now time.Time) {
	best := strongest(results)
	v.stable = false
	switch best.outcome {
	case Answered:
		v.recordSuccess(best.prober, now)
	case "":
		v.expire(now)
		v.due = now.Add(minRetry) // costs nothing while there is nobody to ask
	default:
		v.recordFailure(best.outcome, now)
	}
}

func (v *portVerdict) recordSuccess(prober id.Node, now time.Time) {
	v.witness = prober
	v.failures = 0
	v.retry = 0
	v.confirmed = now
	if !v.damper.succeed(now) {
		v.due = now.Add(minHold / 2)
		return
	}
	v.set(Reached, "")
	v.stable = true
}

func (v *portVerdict) recordFailure(outcome Outcome, now time.Time) {
	v.failures++
	if v.State == Reached && v.failures < failuresToFall {
		v.due = now
		return
	}
	v.retry = min(max(2*v.retry, minRetry), maxRetry)
	v.due = now.Add(v.retry)
	switch {
	case outcome == Unable && v.State == Reached:
		v.damper.pause() // the fault may be the prober's
		v.set(Unverified, "")
		return
	case outcome == Unable:
		v.expire(now)
		return
	case outcome == Misrouted:
		v.set(OtherNode, "")
	default:
		v.set(Unreached, outcome)
	}
	v.damper.fail(now)
	v.confirmed = now
}

// expire gives up a verdict that has not been confirmed for long, or was never made.
func (v *portVerdict) expire(now time.Time) {
	if v.State == Pending || now.Sub(v.confirmed) > verdictLifetime {
		v.set(Unverified, "")
	}
}

func (v *portVerdict) set(state PortState, cause Outcome) {
	v.State = state
	v.Cause = cause
}

// suspect makes a round with all probers due.
func (v *portVerdict) suspect(now time.Time) {
	v.stable = false
	v.due = now
}
