package concurrency

import (
	"context"
	"time"

	"golang.org/x/time/rate"
)

// budgetBurst is the most time that a Budget saves up, and the most that it charges for one operation.
const budgetBurst = time.Second

// A Budget limits the share of time that the operations of a [Limiter] take, by delaying them.
// A nil Budget has no limit. It is safe for concurrent use.
type Budget struct{ microseconds *rate.Limiter }

// NewBudget returns a Budget that allows perSecond of running time in each second, after a burst of one second. It
// returns nil if perSecond is 0.
func NewBudget(perSecond time.Duration) *Budget {
	if perSecond == 0 {
		return nil
	}
	return &Budget{rate.NewLimiter(rate.Limit(perSecond.Microseconds()), int(budgetBurst.Microseconds()))}
}

// do waits until earlier operations no longer exceed the budget, calls fn, and returns its error. If fn is not called,
// the error is that of ctx.
func (b *Budget) do(ctx context.Context, fn func() error) error {
	if b == nil {
		return fn()
	}
	if delay := b.microseconds.ReserveN(time.Now(), 0).Delay(); delay > 0 {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	start := time.Now()
	defer func() { b.microseconds.ReserveN(time.Now(), int(min(time.Since(start), budgetBurst).Microseconds())) }()
	return fn()
}
