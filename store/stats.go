package store

import (
	"os"
	"time"
)

// CommitStats describes one commit.
type CommitStats struct {
	Duration time.Duration // all of it
	Write    time.Duration // writing and syncing pages
	Pages    int           // pages written
	Lost     []RecordKey   // that could not be read and were replaced or dropped: what they held is lost to this file
}

// Stats describes a file.
type Stats struct {
	Bytes       int64         // of the file
	FreePages   int           // reusable now
	HeldPages   int           // freed, but some open read transaction may see them
	FreeBytes   int64         // of both: what Compact takes out of the file
	OpenReads   int           // read transactions
	OldestRead  time.Duration // one of them has been open since a call of Stats so long ago
	Freelist    int           // bytes that the list of free pages takes
	Commits     uint64
	LastCommit  time.Duration
	MaxCommit   time.Duration
	TotalCommit time.Duration
	Lost        uint64 // records that could not be read and were replaced or dropped since the file was opened
}

func (f *file) committed(c CommitStats) {
	f.statsMu.Lock()
	f.stats.Commits++
	f.stats.LastCommit = c.Duration
	f.stats.MaxCommit = max(f.stats.MaxCommit, c.Duration)
	f.stats.TotalCommit += c.Duration
	f.stats.Lost += uint64(len(c.Lost))
	f.statsMu.Unlock()
	for _, k := range c.Lost {
		f.opts.Logger.Warn("a record that cannot be read was replaced or dropped", "path", f.path, "record", k.String())
	}
	if f.opts.OnCommit != nil {
		f.opts.OnCommit(c)
	}
}

// Stats returns the state of the file now.
func (f *file) Stats() Stats {
	f.statsMu.Lock()
	s := f.stats
	f.statsMu.Unlock()
	f.swap.RLock()
	defer f.swap.RUnlock()
	if f.bolt == nil {
		return s
	}
	b := f.bolt.Stats()
	s.FreePages, s.HeldPages, s.OpenReads = b.FreePageN, b.PendingPageN, b.OpenTxN
	s.OldestRead, s.Freelist = f.readers.oldest(time.Now()), b.FreelistInuse
	s.FreeBytes = int64(b.FreePageN+b.PendingPageN) * int64(f.bolt.Info().PageSize)
	if info, err := os.Stat(f.path); err == nil {
		s.Bytes = info.Size()
	}
	return s
}
