package syncproto

import "time"

// An OffsetEstimator estimates how far the local clock is ahead of a peer's clock. Slow round trips are
// imprecise, so it uses the recent sample with the shortest round trip.
type OffsetEstimator struct {
	samples       [4]OffsetSample // four minutes of heartbeats
	sampleCount   int
	initialMillis int64 // initial estimate in milliseconds, used until there is a sample
}

// An OffsetSample is a measured offset with the round-trip time of the measurement.
type OffsetSample struct{ Offset, RTT time.Duration }

// SetInitial sets the estimate, in milliseconds, that applies until there is a sample.
func (o *OffsetEstimator) SetInitial(ms int64) { o.initialMillis = ms }

// AddSample replaces the oldest sample, or all of them if one of the clocks was changed.
func (o *OffsetEstimator) AddSample(offset, rtt time.Duration) {
	if best, ok := o.Fastest(); ok && (offset-best.Offset).Abs() > rtt+best.RTT+time.Minute {
		o.sampleCount = 0
	}
	o.samples[o.sampleCount%len(o.samples)] = OffsetSample{offset, rtt}
	o.sampleCount++
}

// EstimateMillis returns the estimated offset in milliseconds.
func (o *OffsetEstimator) EstimateMillis() int64 {
	s, ok := o.Fastest()
	if !ok {
		return o.initialMillis
	}
	return s.Offset.Milliseconds()
}

// Fastest returns the sample with the shortest round trip.
func (o *OffsetEstimator) Fastest() (OffsetSample, bool) {
	if o.sampleCount == 0 {
		return OffsetSample{}, false
	}
	best := o.samples[0]
	for _, s := range o.samples[:min(o.sampleCount, len(o.samples))] {
		if s.RTT < best.RTT {
			best = s
		}
	}
	return best, true
}
