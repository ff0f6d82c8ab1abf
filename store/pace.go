package store

import (
	"os"
	"runtime"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
)

// Bulk writes share the cores and the disk with users' requests. This file keeps them from holding either for long.

// Records and rows between two yields of a bulk write. Each takes a few hundred microseconds.
const (
	recordsPerYield = 8
	rowsPerYield    = 256
)

// A yielder lets other goroutines run during a long loop. The scheduler preempts a goroutine only after 10 ms,
// and on a busy node with few cores, a request waits for several of those turns each time that it wakes up.
type yielder struct{ calls int }

func (y *yielder) yieldEvery(calls int) {
	if y.calls++; y.calls%calls == 0 {
		runtime.Gosched()
	}
}

// writebackEvery is the interval between the syncs that accompany a long commit.
const writebackEvery = 2 * time.Millisecond

// commitBolt commits tx. bbolt writes all pages and then syncs them at once, and the syncs of local edits would
// wait for the disk meanwhile. So the file is synced repeatedly while the pages are written.
//
// Those syncs use another descriptor, and their errors are ignored. Only Linux reports a failed write to every
// descriptor, and thus still to bbolt.
func (f *file) commitBolt(tx *bolt.Tx) error {
	if tx.DB().NoSync || runtime.GOOS != "linux" {
		return tx.Commit()
	}
	committed := make(chan struct{})
	var syncer sync.WaitGroup
	defer syncer.Wait()
	defer close(committed)
	syncer.Go(func() {
		file, err := os.Open(f.path)
		if err != nil {
			return
		}
		defer file.Close()
		for {
			select {
			case <-committed:
				return
			case <-time.After(writebackEvery):
				_ = syncData(file)
			}
		}
	})
	return tx.Commit()
}
