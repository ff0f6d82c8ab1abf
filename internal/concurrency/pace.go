package concurrency

import (
	"context"
	"runtime"
	"time"
)

// The work of a Pace takes up to a sixth of a processor.
const (
	restPerWork = 5
	minRest     = 20 * time.Millisecond // so that work on little data is not delayed
	maxRest     = time.Second
)

// A Pace spreads the steps of background work over time. On a small machine, work that occupies a processor for a few
// hundred milliseconds makes requests queue. The zero value is ready to use, by one goroutine.
type Pace struct{ owed time.Duration }

// Rest waits in proportion to the duration of a step, or until ctx ends.
func (p *Pace) Rest(ctx context.Context, worked time.Duration) {
	if p.owed += restPerWork * worked; p.owed >= minRest {
		Sleep(ctx, min(p.owed, maxRest))
		AwaitIdle(ctx)
		p.owed = 0
	}
}

// The timing of AwaitIdle.
const (
	idleDelay   = 200 * time.Microsecond // a goroutine that yields for less found no other ready to run
	idleRetry   = 40 * time.Millisecond
	maxIdleWait = 400 * time.Millisecond // longer than a garbage collection
)

// AwaitIdle delays work that nobody is waiting for while other goroutines are ready to run, for up to about 400 ms or
// until ctx ends.
func AwaitIdle(ctx context.Context) { awaitIdle(ctx, runtime.Gosched) }

func awaitIdle(ctx context.Context, yield func()) {
	for start := time.Now(); time.Since(start) < maxIdleWait; {
		yielded := time.Now()
		if yield(); time.Since(yielded) < idleDelay || !Sleep(ctx, idleRetry) {
			return
		}
	}
}
