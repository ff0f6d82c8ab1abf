package store

import (
	"sync"
	"sync/atomic"
	"time"
)

// A readTxTracker detects long-running read transactions, which keep freed pages from being reused.
// Reading the clock and updating a list would be too slow for point reads, so transactions are only
// counted, in two generations. oldestAge swaps the generations when the old one is empty.
type readTxTracker struct {
	open    [2]atomic.Int64
	current atomic.Uint32 // index in open of the generation that counts new transactions

	mu        sync.Mutex // protects rotatedAt, and is held to change current
	rotatedAt time.Time  // when the old generation stopped taking new transactions
}

// enter counts a new transaction, which must decrement the returned counter when it ends.
func (r *readTxTracker) enter() *atomic.Int64 {
	generation := &r.open[r.current.Load()]
	generation.Add(1)
	return generation
}

// oldestAge returns a lower bound on the age of the oldest open transaction.
func (r *readTxTracker) oldestAge(now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := 1 - r.current.Load(); r.open[old].Load() == 0 {
		r.current.Store(old)
		r.rotatedAt = now
	}
	return now.Sub(r.rotatedAt)
}
