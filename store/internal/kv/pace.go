package kv

import (
	"os"
	"runtime"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"
)

// Bulk writes share the cores and the disk with users' requests. This file keeps them from holding either for long.

// rowsPerYield is the number of rows between two yields of a bulk write. They take a few hundred microseconds.
const rowsPerYield = 256

// A Yielder lets other goroutines run during a long loop. The scheduler preempts a goroutine only after 10 ms,
// and on a busy node with few cores, a request waits for several of those turns each time that it wakes up.
type Yielder struct{ calls int }

// YieldEvery yields the processor once in the given number of calls.
func (y *Yielder) YieldEvery(calls int) {
	if y.calls++; y.calls%calls == 0 {
		runtime.Gosched()
	}
}

// A backgroundCheckpoint is a checkpoint that runs while commits continue.
type backgroundCheckpoint struct {
	wal       *wal
	awaited   chan struct{} // closed when a goroutine waits for the checkpoint
	awaitOnce sync.Once
	ended     chan struct{}

	// Owned by the checkpoint's goroutine:
	written    int64 // bytes of keys and values
	logBytes   int64 // size of the active segment at the last pause
	idlePauses int   // pauses since that size changed
}

const (
	checkpointPause = time.Millisecond
	// maxIdlePauses is the number of pauses without a commit after which a checkpoint runs at full speed.
	maxIdlePauses = 20
)

// pace spreads the checkpoint over the time until the next one, like PostgreSQL's checkpoint_completion_target. It
// pauses if the checkpoint is ahead of a schedule that ends when the active segment is three quarters full. The
// checkpoint then uses the time in which commits wait for the disk or the network, instead of delaying them.
func (c *backgroundCheckpoint) pace(written int) {
	c.written += int64(written)
	if logBytes := c.wal.current.Load().activeBytes; logBytes != c.logBytes {
		c.logBytes, c.idlePauses = logBytes, 0
	}
	if ahead := 3*c.written > 4*c.logBytes; !ahead || c.idlePauses == maxIdlePauses {
		return
	}
	c.idlePauses++
	select {
	case <-time.After(checkpointPause):
	case <-c.awaited:
	}
}

// wait ends the pauses of the checkpoint and waits for it. c may be nil.
func (c *backgroundCheckpoint) wait() {
	if c != nil {
		c.awaitOnce.Do(func() { close(c.awaited) })
		<-c.ended
	}
}

// writebackEvery is the interval between the syncs that accompany a long commit.
const writebackEvery = 2 * time.Millisecond

// commitBolt commits tx. bbolt writes all pages and then syncs them at once, and the syncs of local edits would
// wait for the disk meanwhile. So the file is synced repeatedly while the pages are written.
//
// Those syncs use another descriptor, and their errors are ignored. Only Linux reports a failed write to every
// descriptor, and thus still to bbolt.
func (f *File) commitBolt(tx *bolt.Tx) error {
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
