package flow

import (
	"math"
	"time"
)

// meterPeriod is the time constant of a Meter. It spans a few reconnects, so that they lower the rate evenly.
const meterPeriod = time.Minute

// A Meter measures a rate as an exponentially weighted moving average over about a minute. The zero value is ready,
// and starts at the first Add. It is not safe for concurrent use.
type Meter struct {
	amount  float64 // weighted sum as of last
	started time.Time
	last    time.Time
}

// Add records that n units have moved since the previous call. To mark the start of a transfer, add 0.
func (m *Meter) Add(n int64, now time.Time) {
	if m.started.IsZero() {
		m.started = now
	}
	m.amount, m.last = m.amount*decay(now.Sub(m.last))+float64(n), now
}

// Rate returns the units per second, or 0 in the first second.
func (m *Meter) Rate(now time.Time) float64 {
	age := now.Sub(m.started)
	if age < time.Second {
		return 0
	}
	return m.amount * decay(now.Sub(m.last)) / (meterPeriod.Seconds() * (1 - decay(age)))
}

func decay(age time.Duration) float64 {
	return math.Exp(-max(age, 0).Seconds() / meterPeriod.Seconds())
}
