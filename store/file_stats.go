package store

import "time"

// CommitStats describes one commit.
type CommitStats struct {
	Duration         time.Duration // total duration
	Write            time.Duration // writing and syncing pages
	Pages            int           // pages written
	LogBytes         int           // bytes appended to the write-ahead log, which a journal writes instead of pages
	DiscardedCorrupt []RecordKey   // unreadable records that were replaced or dropped; their contents are lost from this file
}

// Stats describes a file.
type Stats struct {
	Bytes       int64         // file size
	FreePages   int           // pages that can be reused now
	HeldPages   int           // pages that are freed but cannot be reused yet, because an open read transaction may see them
	FreeBytes   int64         // size of free and held pages, which Compact reclaims
	OpenReads   int           // number of open read transactions
	OldestRead  time.Duration // lower bound on the age of the oldest read transaction, measured between calls to Stats
	Freelist    int           // size of the freelist in bytes
	Commits     uint64
	LastCommit  time.Duration
	MaxCommit   time.Duration
	TotalCommit time.Duration
	Lost        uint64 // records that could not be read and were replaced or dropped since the file was opened
}

func (f *file) recordCommit(c CommitStats) {
	f.statsMu.Lock()
	f.stats.Commits++
	f.stats.LastCommit = c.Duration
	f.stats.MaxCommit = max(f.stats.MaxCommit, c.Duration)
	f.stats.TotalCommit += c.Duration
	f.stats.Lost += uint64(len(c.DiscardedCorrupt))
	f.statsMu.Unlock()
	for _, k := range c.DiscardedCorrupt {
		f.opts.Logger.Warn("replaced or dropped an unreadable record", "path", f.Path(), "record", k.String())
	}
	if f.opts.OnCommit != nil {
		f.opts.OnCommit(c)
	}
}

// Stats returns the file's current statistics.
func (f *file) Stats() Stats {
	f.statsMu.Lock()
	s := f.stats
	f.statsMu.Unlock()
	k := f.kv.Stats()
	s.Bytes, s.FreeBytes, s.Freelist = k.Bytes, k.FreeBytes, k.Freelist
	s.FreePages, s.HeldPages = k.FreePages, k.HeldPages
	s.OpenReads, s.OldestRead = k.OpenReads, k.OldestRead
	return s
}

// UsedBytes returns the size of the pages that hold data. Unlike the file size, it excludes free pages and preallocated
// space. It begins a read transaction, and returns the error of that.
func (db *DB) UsedBytes() (int64, error) {
	var size int64
	err := db.View(func(tx *Tx) error {
		size = tx.Size()
		return nil
	})
	return max(0, size-db.Stats().FreeBytes), err
}
