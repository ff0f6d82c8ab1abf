package blobsync

import (
	"cmp"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

const (
	// queueDelay is how long content may wait in the link's queue, and so how much it delays an edit.
	queueDelay = 200 * time.Millisecond
	// minChunk is the size of the first chunks, so that even a short connection delivers some.
	minChunk = 768
	// efficientChunk is the size at which headers and acknowledgments cost less than 2%.
	efficientChunk = 2800
)

// A sender decides which stream of a session sends next, and how much. It does no I/O.
type sender struct {
	window    flow.Window
	pace      pace
	ready     []*stream // those that have content to send
	notBefore time.Time // when the rate limit allows the next chunk
	startedAt time.Time
	delivered int64
}

func newSender() sender {
	return sender{window: flow.Window{Delay: queueDelay, MinChunk: minChunk, MaxChunk: maxChunk}}
}

// next returns the stream whose turn it is, or nil if the window is full.
func (s *sender) next() *stream {
	if len(s.ready) == 0 || !s.window.Open() || s.pace.yield && s.window.InFlight() > 0 {
		return nil
	}
	return slices.MinFunc(s.ready, func(a, b *stream) int {
		return cmp.Or(cmp.Compare(b.priority, a.priority), cmp.Compare(a.left, b.left))
	})
}

func (s *sender) chunkSize() int64 {
	switch size := int64(s.window.ChunkSize()); {
	case s.pace.yield:
		return minChunk
	case s.pace.rate > 0:
		return min(size, max(s.pace.rate/2, minChunk))
	default:
		return size
	}
}

func (s *sender) sent(n int, now time.Time) {
	if s.startedAt.IsZero() {
		s.startedAt = now
	}
	s.window.Sent(n, now)
	if s.pace.rate > 0 {
		s.notBefore = now.Add(time.Duration(n) * time.Second / time.Duration(s.pace.rate))
	}
}

// acked records an acknowledgment and returns how many of its bytes were in flight. Chunks grow toward efficientChunk
// while one takes less than a second.
func (s *sender) acked(n int64, now time.Time) int {
	n = min(n, int64(s.window.InFlight()))
	s.window.Acked(int(n), now)
	s.delivered += n
	perSecond := float64(s.delivered) / max(now.Sub(s.startedAt).Seconds(), 1)
	s.window.MinChunk = int(min(max(perSecond, minChunk), efficientChunk))
	return int(n)
}
