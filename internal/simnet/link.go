package simnet

import (
	"math"
	"math/rand/v2"
	"time"
)

// mss is the payload of one packet in bytes. Loss is sampled per packet.
const mss = 1460

// A link carries bytes one way between two sites, or within one.
type link struct {
	from, to  string
	delay     time.Duration // one way
	rto       time.Duration // retransmission timeout: the extra delay of a lost segment
	bandwidth int64         // bytes/s; 0 is unlimited
	loss      float64       // per-packet probability
	jitter    float64       // longest extra delay, as a fraction of delay
	shared    []*link       // links with which it shares the bandwidth of a shaped site

	cut      bool
	cutCount int       // number of cuts so far; lets a sender detect that its packet was dropped in flight
	idleAt   time.Time // when everything queued so far will have been transmitted
	bytes    int64     // payload carried, excluding data that a cut stopped in flight
}

// setCut cuts or heals the link. A cut clears the transmit queue, whose data is sent again after the heal.
func (l *link) setCut(cut bool, now time.Time) {
	l.cut = cut
	if cut {
		l.cutCount++
		l.idleAt = now
	}
}

// send queues n bytes on the link and returns their arrival time, assuming no loss.
func (l *link) send(now time.Time, n int, rng *rand.Rand) time.Time {
	l.bytes += int64(n)
	l.idleAt = laterTime(l.idleAt, now)
	for _, other := range l.shared {
		l.idleAt = laterTime(l.idleAt, other.idleAt)
	}
	if l.bandwidth > 0 {
		l.idleAt = l.idleAt.Add(time.Duration(int64(n) * int64(time.Second) / l.bandwidth))
	}
	at := l.idleAt.Add(l.delay)
	if l.jitter > 0 {
		at = at.Add(time.Duration(rng.Float64() * l.jitter * float64(l.delay)))
	}
	return at
}

// sampleLoss randomly decides whether any packet of an n-byte payload is lost.
func (l *link) sampleLoss(n int, rng *rand.Rand) bool {
	if l.loss <= 0 {
		return false
	}
	packets := max(1, (n+mss-1)/mss)
	return rng.Float64() >= math.Pow(1-l.loss, float64(packets))
}

// dropQueue discards the data that has not been transmitted yet.
func (l *link) dropQueue(now time.Time) {
	if l.idleAt.After(now) {
		l.bytes -= int64(l.idleAt.Sub(now).Seconds() * float64(l.bandwidth))
		l.idleAt = now
	}
}

// maxSegment returns how many bytes of a stream arrive at once. On a slow link that is one packet, so that the
// reader sees a large write arrive gradually.
func (l *link) maxSegment() int {
	if l.bandwidth > 0 && l.bandwidth < 4*segmentSize {
		return mss
	}
	return segmentSize
}
