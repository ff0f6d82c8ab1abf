package concurrency

import (
	"context"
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
		p.owed = 0
	}
}
