package concurrency

import (
	"time"

	"golang.org/x/time/rate"
)

// budgetBurst is the most time that a Budget accumulates, and the most that it charges for one operation.
const budgetBurst = time.Second

// A Budget limits the share of time that the operations of a [Limiter] take, by delaying them. Each operation calls
// [Budget.Charge] when it ends. A nil Budget has no limit. It is safe for concurrent use.
type Budget struct{ microseconds *rate.Limiter }

// NewBudget returns a Budget that allows perSecond of running time in each second, after a burst of one second. It
// returns nil if perSecond is 0.
func NewBudget(perSecond time.Duration) *Budget {
	if perSecond == 0 {
		return nil
	}
	return &Budget{rate.NewLimiter(rate.Limit(perSecond.Microseconds()), int(budgetBurst.Microseconds()))}
}

// Charge uses up the time since start, but at most one second. A longer operation may have been waiting for its client, and
// must not block the others for minutes.
func (b *Budget) Charge(start time.Time) {
	if b != nil {
		b.microseconds.ReserveN(time.Now(), int(min(time.Since(start), budgetBurst).Microseconds()))
	}
}

// delay returns the time until earlier operations no longer exceed the budget.
func (b *Budget) delay() time.Duration {
	if b == nil {
		return 0
	}
	return b.microseconds.ReserveN(time.Now(), 0).Delay()
}
