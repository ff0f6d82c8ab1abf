package auth

import (
	"maps"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// A Throttle is a rate limiter with one token bucket for each key, such as an address or a user.
// A bucket holds Burst tokens and gains one in Every. It is safe for concurrent use.
type Throttle struct {
	Burst int
	Every time.Duration

	mu      sync.Mutex
	buckets map[string]*rate.Limiter
	swept   time.Time
}

// maxThrottled bounds the number of buckets. Further keys share one.
const maxThrottled = 10_000

// sweepEvery is the minimum time between two scans for full buckets, so that a flood of new keys
// does not cost a scan each.
const sweepEvery = time.Second

// Take uses one token and returns 0, or returns how long it takes until there is one.
func (t *Throttle) Take(key string, now time.Time) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.bucket(key, now)
	if wait = t.wait(b, now); wait == 0 {
		b.ReserveN(now, 1)
	}
	return wait
}

// Wait returns how long it takes until there is a token, without using one.
func (t *Throttle) Wait(key string, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wait(t.bucket(key, now), now)
}

// Spend charges n tokens for work that is already done, even if the bucket has fewer. The debt is
// capped, so that no wait exceeds Burst × Every.
func (t *Throttle) Spend(key string, n int, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.bucket(key, now)
	// ReserveN takes at most Burst tokens at a time.
	for n = min(n, int(math.Floor(b.TokensAt(now)))+t.Burst-1); n > 0; n -= t.Burst {
		b.ReserveN(now, min(n, t.Burst))
	}
}

// Return gives one token back, because the attempt was not a guess. Other attempts under the
// same key stay counted.
func (t *Throttle) Return(key string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b := t.buckets[key]; b != nil {
		b.ReserveN(now, -1) // Reservation.Cancel refunds only reservations that are still waiting
	}
}

// Forget refills the key's bucket, because the caller has authenticated.
func (t *Throttle) Forget(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.buckets, key)
}

func (t *Throttle) wait(b *rate.Limiter, now time.Time) time.Duration {
	return max(0, time.Duration(math.Round((1-b.TokensAt(now))*float64(t.Every))))
}

// bucket returns the key's bucket, or the shared one if there are too many keys.
func (t *Throttle) bucket(key string, now time.Time) *rate.Limiter {
	if t.buckets == nil {
		t.buckets = map[string]*rate.Limiter{}
	}
	if t.buckets[key] == nil && len(t.buckets) >= maxThrottled {
		if now.Sub(t.swept).Abs() >= sweepEvery {
			t.swept = now
			maps.DeleteFunc(t.buckets, func(_ string, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(t.Burst) })
		}
		if len(t.buckets) >= maxThrottled {
			key = ""
		}
	}
	if t.buckets[key] == nil {
		t.buckets[key] = rate.NewLimiter(rate.Every(t.Every), t.Burst)
	}
	return t.buckets[key]
}
