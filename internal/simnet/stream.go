package simnet

import (
	"math/rand/v2"
	"time"
)

const (
	windowSize   = 1 << 20  // maximum bytes written but not yet acknowledged as read
	segmentSize  = 16 << 10 // longest segment, bytes
	ackThreshold = 32 << 10 // bytes read after which the reader acknowledges, even if more data is queued
)

// A stream is one direction of a connection.
type stream struct {
	fwd, rev *link // the links for data and for acknowledgments
	rng      *rand.Rand

	queue        []segment // written and not yet read, in order
	lastArrival  time.Time // latest arrival time so far; later segments never arrive before it
	windowUsed   int       // bytes of the window in use
	readSinceAck int       // bytes read since the last acknowledgment was queued
	acks         []ack
}

// A segment is stream data that is in flight or has arrived. at is zero while a cut holds it. Held
// segments are always at the tail of the queue.
type segment struct {
	data []byte
	fin  bool // end of stream
	at   time.Time
}

// An ack frees n bytes of the window when it arrives at time at. at is zero while a cut holds the ack.
type ack struct {
	n  int
	at time.Time
}

func (s *stream) send(now time.Time, seg segment) {
	if !s.fwd.cut {
		seg.at = s.transmit(now, len(seg.data))
	}
	s.queue = append(s.queue, seg)
	s.windowUsed += len(seg.data)
}

// transmit sends n bytes over the forward link, which must not be cut, and returns when they arrive.
func (s *stream) transmit(now time.Time, n int) time.Time {
	at := s.fwd.send(now, n, s.rng)
	if s.fwd.sampleLoss(n, s.rng) {
		at = at.Add(s.fwd.rto)
	}
	s.lastArrival = laterTime(s.lastArrival, at)
	return s.lastArrival
}

// readArrived moves the data that has arrived into p and returns its length, which may be 0.
func (s *stream) readArrived(now time.Time, p []byte) int {
	n := 0
	for n < len(p) && len(s.queue) > 0 {
		seg := &s.queue[0]
		if seg.fin || !due(seg.at, now) {
			break
		}
		k := copy(p[n:], seg.data)
		n += k
		seg.data = seg.data[k:]
		if len(seg.data) == 0 {
			s.queue[0] = segment{}
			s.queue = s.queue[1:]
		}
	}
	if n > 0 {
		s.acknowledge(now, n)
	}
	return n
}

// acknowledge reports n bytes as read to the writer, batching acknowledgments.
func (s *stream) acknowledge(now time.Time, n int) {
	s.readSinceAck += n
	if s.readSinceAck < ackThreshold && len(s.queue) > 0 {
		return
	}
	a := ack{n: s.readSinceAck}
	if !s.rev.cut {
		a.at = now.Add(s.rev.delay)
	}
	s.acks = append(s.acks, a)
	s.readSinceAck = 0
}

// freeWindow applies the acknowledgments that have arrived, and returns how many bytes may be written now.
func (s *stream) freeWindow(now time.Time) int {
	for len(s.acks) > 0 && due(s.acks[0].at, now) {
		s.windowUsed -= s.acks[0].n
		s.acks = s.acks[1:]
	}
	return windowSize - s.windowUsed
}

// nextAck returns when the next acknowledgment reaches the writer, or the zero time if that is not known.
func (s *stream) nextAck() time.Time {
	if len(s.acks) == 0 {
		return time.Time{}
	}
	return s.acks[0].at
}

// nextArrival returns when the oldest unread segment arrives, or zero if that is not known.
func (s *stream) nextArrival() time.Time {
	if len(s.queue) == 0 {
		return time.Time{}
	}
	return s.queue[0].at
}

// ended reports whether the reader has reached the end of the stream.
func (s *stream) ended(now time.Time) bool {
	return len(s.queue) > 0 && s.queue[0].fin && due(s.queue[0].at, now)
}

// finAt returns when the end of the stream arrives, zero if that is not known.
func (s *stream) finAt() time.Time {
	if k := len(s.queue); k > 0 && s.queue[k-1].fin {
		return s.queue[k-1].at
	}
	return time.Time{}
}

// hasUnackedData reports whether any sent data is still unacknowledged.
func (s *stream) hasUnackedData(now time.Time) bool {
	if k := len(s.queue); k > 0 && s.queue[k-1].at.IsZero() {
		return true
	}
	return !s.lastArrival.IsZero() && s.lastArrival.Add(s.rev.delay).After(now)
}

// hold suspends the traffic in flight over l, which has just been cut.
func (s *stream) hold(l *link, now time.Time) {
	if l == s.fwd {
		for i := range s.queue {
			if seg := &s.queue[i]; seg.at.After(now) {
				seg.at = time.Time{}
				l.bytes -= int64(len(seg.data))
				s.lastArrival = now
			}
		}
	}
	if l == s.rev {
		for i := range s.acks {
			if s.acks[i].at.After(now) {
				s.acks[i].at = time.Time{}
			}
		}
	}
}

// resume resends the held traffic after l has healed.
func (s *stream) resume(l *link, now time.Time) {
	if l == s.fwd {
		for i := range s.queue {
			if seg := &s.queue[i]; seg.at.IsZero() {
				seg.at = s.transmit(now, len(seg.data))
			}
		}
	}
	if l == s.rev {
		for i := range s.acks {
			if s.acks[i].at.IsZero() {
				s.acks[i].at = now.Add(s.rev.delay)
			}
		}
	}
}
