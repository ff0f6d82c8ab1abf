package importer

import "context"

// largeWorkbooks has an element for each open workbook with many shared strings. All organizations of a host share it,
// as they share its memory.
var largeWorkbooks = make(chan struct{}, 2)

var defaultLimiter = NewLimiter()

// A Limiter lets an organization open one workbook with many shared strings at a time. An import can take hours, so one
// organization must not use all that the process allows.
type Limiter chan struct{}

// NewLimiter returns the Limiter for one organization.
func NewLimiter() Limiter { return make(Limiter, 1) }

func (l Limiter) acquire(ctx context.Context) error {
	select {
	case l <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case largeWorkbooks <- struct{}{}:
		return nil
	case <-ctx.Done():
		<-l
		return ctx.Err()
	}
}

func (l Limiter) release() {
	<-largeWorkbooks
	<-l
}
