package kv

import (
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// CommitStats describes one commit.
type CommitStats struct {
	Duration time.Duration // total duration
	Write    time.Duration // writing and syncing
	Pages    int           // pages written
	LogBytes int           // bytes appended to the write-ahead log instead
}

// Stats describes the pages and the readers of a file.
type Stats struct {
	Bytes      int64         // file size
	FreePages  int           // pages that can be reused now
	HeldPages  int           // pages that are freed but cannot be reused yet, because an open read transaction may see them
	FreeBytes  int64         // size of free and held pages, which Compact reclaims
	OpenReads  int           // number of open read transactions
	OldestRead time.Duration // lower bound on the age of the oldest read transaction, measured between calls to Stats
	Freelist   int           // size of the freelist in bytes
}

// Stats returns the file's current statistics, which are zero once it is closed.
func (f *File) Stats() (s Stats) {
	f.swapMu.RLock()
	defer f.swapMu.RUnlock()
	if f.bolt == nil {
		return s
	}
	b := f.bolt.Stats()
	s.FreePages, s.HeldPages, s.OpenReads = b.FreePageN, b.PendingPageN, b.OpenTxN
	s.OldestRead, s.Freelist = f.readers.oldestAge(time.Now()), b.FreelistInuse
	s.FreeBytes = int64(b.FreePageN+b.PendingPageN) * int64(f.pageSize)
	if info, err := os.Stat(f.path); err == nil {
		s.Bytes = info.Size()
	}
	return s
}

// CursorsOpened returns the number of bbolt cursors that the transaction has opened, a measure of the cost of a read.
func (t *Tx) CursorsOpened() int64 {
	stats := t.bolt.Stats()
	return stats.GetCursorCount()
}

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
