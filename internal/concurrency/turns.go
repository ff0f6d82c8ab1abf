package concurrency

import (
	"context"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// Turns starts short computations in order, a few at a time. Go has no priorities: when a thousand goroutines are ready
// to run, any other waits for all of them after each of its system calls and locks. Those that wait for a turn delay nobody.
// It is safe for concurrent use.
type Turns struct {
	running *semaphore.Weighted
	length  time.Duration
}

// NewTurns returns Turns for n computations at a time. After length, one keeps running but no longer counts.
func NewTurns(n int, length time.Duration) *Turns {
	return &Turns{semaphore.NewWeighted(int64(n)), length}
}

// Take waits for a turn, which the caller must end. The error is that of ctx.
func (t *Turns) Take(ctx context.Context) (end func(), err error) {
	if !t.running.TryAcquire(1) {
		if err := t.running.Acquire(ctx, 1); err != nil {
			return nil, err
		}
		runtime.Gosched() // a goroutine that was just woken would run before those that have waited
	}
	release := sync.OnceFunc(func() { t.running.Release(1) })
	timer := time.AfterFunc(t.length, release)
	return func() {
		timer.Stop()
		release()
	}, nil
}
