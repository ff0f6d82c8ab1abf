package auth

import (
	"maps"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// A Throttle is a rate limiter with one token bucket for each key, such as an address or a user. A bucket
// holds up to Burst tokens and gains one per Every interval. It is safe for concurrent use.
type Throttle struct {
	Burst int
	Every time.Duration

	mu      sync.Mutex
	buckets map[string]*rate.Limiter
	sweptAt time.Time
}

// maxThrottleBuckets limits the number of buckets. Any further keys share a single bucket.
const maxThrottleBuckets = 10_000

// sweepEvery is the minimum time between two scans that delete full buckets to make room, so that a flood
// of new keys does not cause one scan per key.
const sweepEvery = time.Second

// Take uses one token and returns 0. If the key's bucket is empty, it returns the time until a token is
// available.
func (t *Throttle) Take(key string, now time.Time) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.bucket(key, now)
	if wait = t.timeUntilToken(b, now); wait == 0 {
		b.ReserveN(now, 1)
	}
	return wait
}

// RetryAfter returns the time until a token is available for key. It neither blocks nor uses a token.
func (t *Throttle) RetryAfter(key string, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.timeUntilToken(t.bucket(key, now), now)
}

// Spend charges n tokens for work that is already done, even if the bucket has fewer. The balance may go
// negative, but only so far that the wait for the next token does not exceed Burst × Every.
func (t *Throttle) Spend(key string, n int, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.bucket(key, now)
	// ReserveN takes at most Burst tokens at a time.
	for n = min(n, int(math.Floor(b.TokensAt(now)))+t.Burst-1); n > 0; n -= t.Burst {
		b.ReserveN(now, min(n, t.Burst))
	}
}

// Refund gives back one token, for an attempt that turned out to be legitimate. Other attempts under the
// same key stay counted.
func (t *Throttle) Refund(key string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if b := t.buckets[key]; b != nil {
		b.ReserveN(now, -1) // Reservation.Cancel refunds only reservations that are still waiting
	}
}

// Reset refills the key's bucket. It is used once the client has authenticated.
func (t *Throttle) Reset(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.buckets, key)
}

func (t *Throttle) timeUntilToken(b *rate.Limiter, now time.Time) time.Duration {
	return max(0, time.Duration(math.Round((1-b.TokensAt(now))*float64(t.Every))))
}

// bucket returns the key's bucket, or the shared one if there are too many keys.
func (t *Throttle) bucket(key string, now time.Time) *rate.Limiter {
	if t.buckets == nil {
		t.buckets = map[string]*rate.Limiter{}
	}
	if t.buckets[key] == nil && len(t.buckets) >= maxThrottleBuckets {
		if now.Sub(t.sweptAt).Abs() >= sweepEvery {
			t.sweptAt = now
			maps.DeleteFunc(t.buckets, func(_ string, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(t.Burst) })
		}
		if len(t.buckets) >= maxThrottleBuckets {
			key = ""
		}
	}
	if t.buckets[key] == nil {
		t.buckets[key] = rate.NewLimiter(rate.Every(t.Every), t.Burst)
	}
	return t.buckets[key]
}
