package store

import (
	"sync"
	"sync/atomic"
	"time"
)

// readers finds read transactions that stay open, and so keep freed pages from being reused.
// A point read cannot afford a look at the clock and a place in a list. So transactions are
// only counted, in two generations, and who asks closes the young one when the old one is empty.
type readers struct {
	open  [2]atomic.Int64
	young atomic.Uint32 // index in open

	mu     sync.Mutex // protects closed, and is held to change young
	closed time.Time  // since when nobody has entered the old generation
}

// enter counts a transaction, which takes 1 off the result when it ends.
func (r *readers) enter() *atomic.Int64 {
	generation := &r.open[r.young.Load()]
	generation.Add(1)
	return generation
}

// oldest returns for how long some transaction has been open at least.
func (r *readers) oldest(now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := 1 - r.young.Load(); r.open[old].Load() == 0 {
		r.young.Store(old)
		r.closed = now
	}
	return now.Sub(r.closed)
}
