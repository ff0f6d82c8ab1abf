package flow

import (
	"cmp"
	"time"
)

const (
	// maxGrowth is the factor by which the limit can grow in one round trip.
	maxGrowth = 4
	// maxChunksInFlight bounds the limit, in chunks of the largest size.
	maxChunksInFlight = 32
	// baseRTTLifetime is how long a base round-trip time is used. The window then drains and measures it again,
	// because the route may have changed.
	baseRTTLifetime = 2 * time.Minute
)

// A Window decides how much a sender may have in flight, and how large its next chunk should be. It keeps the link
// busy with about Delay of data queued, so that other traffic waits little and a reset loses little. Of two windows
// on one link, the one with the shorter Delay yields.
//
// Like FAST TCP (Wei et al., 2006), it scales the limit by the ratio of the target round-trip time to the measured
// one, and adds a constant so that no sender starves. Sizes are in bytes, before or after compression.
//
// Set the exported fields before use. A Window does no I/O and is not safe for concurrent use.
type Window struct {
	Delay              time.Duration // target queueing delay
	ChunkTime          time.Duration // how long a chunk should take the link, at most Delay; 0 means half of Delay
	MinChunk, MaxChunk int           // bounds of ChunkSize

	chunks    []chunk // in flight, oldest first
	sent      int64   // cumulative
	acked     int64   // cumulative
	limit     float64 // 0 before the first acknowledgment
	baseRTT   time.Duration
	baseRTTAt time.Time // when baseRTT was measured; zero if it is unknown
	draining  bool      // baseRTT has expired, and chunks are still in flight
	queued    bool      // a chunk has waited in a queue, so the limit is near the link's capacity
}

type chunk struct {
	size   int
	end    int64 // Window.sent after this chunk
	flight int   // bytes in flight when it was sent, including itself
	sentAt time.Time
}

// InFlight returns the bytes that were sent and not acknowledged.
func (w *Window) InFlight() int { return int(w.sent - w.acked) }

// Open reports whether another chunk may be sent. It is true whenever nothing is in flight.
func (w *Window) Open() bool { return !w.draining && float64(w.InFlight()) < w.currentLimit() }

func (w *Window) currentLimit() float64 {
	if w.limit == 0 {
		return float64(4 * w.MinChunk)
	}
	return w.limit
}

// ChunkSize returns the size for the next chunk: what the link carries in ChunkTime, within the bounds.
func (w *Window) ChunkSize() int {
	size := int(w.limit * float64(cmp.Or(w.ChunkTime, w.Delay/2)) / float64(w.baseRTT+w.Delay))
	return min(max(size, w.MinChunk), w.MaxChunk)
}

// Sent records a chunk of n bytes, which may differ from ChunkSize.
func (w *Window) Sent(n int, now time.Time) {
	w.sent += int64(n)
	w.chunks = append(w.chunks, chunk{size: n, end: w.sent, flight: w.InFlight(), sentAt: now})
}

// Acked records that the peer has received the oldest n bytes in flight. Bytes beyond InFlight are ignored.
func (w *Window) Acked(n int, now time.Time) {
	w.acked += int64(min(max(n, 0), w.InFlight()))
	for len(w.chunks) > 0 && w.chunks[0].end <= w.acked {
		w.adapt(w.chunks[0], now)
		w.chunks = w.chunks[1:]
	}
	if w.draining && len(w.chunks) == 0 {
		w.Reset()
		w.limit /= 2 // the link is empty, so the whole limit would enter its queue at once
	}
}

// adapt updates the limit from the round-trip time of one chunk.
func (w *Window) adapt(c chunk, now time.Time) {
	rtt := max(now.Sub(c.sentAt), time.Microsecond)
	if w.baseRTTAt.IsZero() || rtt <= w.baseRTT {
		w.baseRTT, w.baseRTTAt = rtt, now
	}
	w.draining = now.Sub(w.baseRTTAt) > baseRTTLifetime
	w.queued = w.queued || rtt > w.baseRTT+w.Delay/4
	ratio := min(float64(w.baseRTT+w.Delay)/float64(rtt), maxGrowth)
	if !w.queued {
		ratio = maxGrowth
	}
	limit, flight := w.currentLimit(), float64(c.flight)
	if wanted := flight*ratio + float64(w.MinChunk); wanted >= flight {
		limit = max(limit, wanted) // a sender with little to send learns nothing against its limit
	} else {
		limit -= (flight - wanted) * float64(c.size) / flight // this chunk's share of the excess
	}
	w.limit = min(max(limit, float64(2*w.MinChunk)), float64(maxChunksInFlight*w.MaxChunk))
}

// Reset forgets the chunks in flight and keeps the limit. Call it when they will never be acknowledged.
func (w *Window) Reset() {
	w.chunks, w.acked, w.draining, w.baseRTTAt = nil, w.sent, false, time.Time{}
}
