package syncserver

import "time"

// An offsetEstimator estimates how far the local clock is ahead of a peer's clock. Slow round trips are
// imprecise, so it uses the recent sample with the shortest round trip.
type offsetEstimator struct {
	samples       [4]offsetSample // four minutes of heartbeats
	sampleCount   int
	initialMillis int64 // initial estimate in milliseconds, used until there is a sample
}

type offsetSample struct{ offset, rtt time.Duration }

func (o *offsetEstimator) setInitial(ms int64) { o.initialMillis = ms }

func (o *offsetEstimator) addSample(offset, rtt time.Duration) {
	o.samples[o.sampleCount%len(o.samples)] = offsetSample{offset, rtt}
	o.sampleCount++
}

// estimateMillis returns the estimated offset in milliseconds.
func (o *offsetEstimator) estimateMillis() int64 {
	s, ok := o.fastest()
	if !ok {
		return o.initialMillis
	}
	return s.offset.Milliseconds()
}

// fastest returns the sample with the shortest round trip.
func (o *offsetEstimator) fastest() (offsetSample, bool) {
	if o.sampleCount == 0 {
		return offsetSample{}, false
	}
	best := o.samples[0]
	for _, s := range o.samples[:min(o.sampleCount, len(o.samples))] {
		if s.rtt < best.rtt {
			best = s
		}
	}
	return best, true
}
