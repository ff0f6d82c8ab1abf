package concurrency

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Limiter{Running: 2, Waiting: 1, Timeout: time.Second}
		finish, results, running := make(chan struct{}), make(chan error, 10), make(chan struct{}, 10)
		start := func(ctx context.Context, key string) {
			go func() {
				results <- l.Do(ctx, key, func() error { running <- struct{}{}; <-finish; <-running; return nil })
			}()
			synctest.Wait()
		}
		want := func(step string, wantErr error, wantRunning int) {
			t.Helper()
			err := <-results
			if synctest.Wait(); !errors.Is(err, wantErr) || len(running) != wantRunning {
				t.Errorf("%s: got %v with %d running, want %v with %d", step, err, len(running), wantErr, wantRunning)
			}
		}
		began := time.Now()
		for range 4 {
			start(t.Context(), "ana")
		}
		if want("full queue", ErrLimit, 2); time.Since(began) != 0 {
			t.Error("an operation waited although the queue was full")
		}
		if want("timeout", ErrLimit, 2); time.Since(began) != l.Timeout {
			t.Errorf("an operation waited for %s, want %s", time.Since(began), l.Timeout)
		}

		ctx, cancel := context.WithCancel(t.Context())
		start(ctx, "ana")
		cancel()
		want("canceled", context.Canceled, 2)

		start(t.Context(), "ana")
		finish <- struct{}{}
		want("a waiting operation gets the turn", nil, 2)

		start(t.Context(), "rui")
		if len(running) != 3 {
			t.Error("another key had to wait")
		}
		close(finish)
		if synctest.Wait(); len(l.queues) != 0 {
			t.Errorf("%d keys remain without operations", len(l.queues))
		}
	})
}

func TestLimiter_Budget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Limiter{Running: 1, Timeout: time.Minute, Budget: NewBudget(100 * time.Millisecond)}
		delayOf := func(work time.Duration) (delay time.Duration) {
			start := time.Now()
			_ = l.Do(t.Context(), "", func() error {
				defer l.Budget.Charge(time.Now())
				delay = time.Since(start)
				<-time.After(work)
				return nil
			})
			return delay.Round(10 * time.Millisecond)
		}
		for i, step := range []struct{ work, delay time.Duration }{
			{time.Minute, 0},            // charged one second, which is the burst
			{500 * time.Millisecond, 0}, // 450 ms over the budget
			{0, 4500 * time.Millisecond},
			{0, 0},
		} {
			if got := delayOf(step.work); got != step.delay {
				t.Errorf("operation %d waited %v, want %v", i, got, step.delay)
			}
		}
	})
}
