package repair

import "time"

const (
	meterWindow = time.Minute
	meterSlots  = 120 // samples are half a second apart, or more
)

// meter measures how many bytes a second were fetched in the last minute.
type meter struct {
	samples []sample // oldest first
}

type sample struct {
	at    time.Time // the beginning
	bytes int64
}

func (m *meter) add(now time.Time, bytes int64) {
	m.trim(now)
	if n := len(m.samples); n > 0 && now.Sub(m.samples[n-1].at) < meterWindow/meterSlots {
		m.samples[n-1].bytes += bytes
		return
	}
	m.samples = append(m.samples, sample{now, bytes})
}

func (m *meter) trim(now time.Time) {
	for len(m.samples) > 0 && now.Sub(m.samples[0].at) > meterWindow {
		m.samples = m.samples[1:]
	}
}

// rate is in bytes a second. The bytes of the first sample came before it, and are left out when there are others.
func (m *meter) rate(now time.Time) float64 {
	m.trim(now)
	if len(m.samples) < 2 {
		return 0
	}
	var bytes int64
	for _, s := range m.samples[1:] {
		bytes += s.bytes
	}
	return float64(bytes) / max(now.Sub(m.samples[0].at).Seconds(), 1)
}
