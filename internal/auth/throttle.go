package auth

import (
	"maps"
	"sync"
	"time"
)

// A Throttle bounds how much somebody may do: Burst units at once, and then one in Every. What is done
// is counted by a key, such as an address or a user. It may be used by several goroutines at once.
type Throttle struct {
	Burst int
	Every time.Duration

	mu    sync.Mutex
	free  map[string]time.Time // when all units are free again; gone some time after
	swept time.Time
}

// maxThrottled bounds the keys that are told apart. Those that come when it is full share one.
const maxThrottled = 10_000

// sweepEvery is the least time between two looks for keys that nobody needs: a flood of new ones must
// not make each of them dear.
const sweepEvery = time.Second

// Take counts a try, or returns how long the next one has to wait.
func (t *Throttle) Take(key string, now time.Time) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key, at := t.find(key, now)
	if wait = t.wait(at, now); wait == 0 {
		t.free[key] = at.Add(t.Every)
	}
	return wait
}

// Wait returns how long it takes until a unit is free.
func (t *Throttle) Wait(key string, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, at := t.find(key, now)
	return t.wait(at, now)
}

// Spend counts n units that were used already, free or not. Nobody waits for longer than Burst units take to
// become free, whatever he has used.
func (t *Throttle) Spend(key string, n int, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key, at := t.find(key, now)
	most := now.Add(time.Duration(2*t.Burst-1) * t.Every)
	if at = at.Add(time.Duration(min(n, 2*t.Burst)) * t.Every); at.After(most) {
		at = most
	}
	t.free[key] = at
}

func (t *Throttle) wait(at, now time.Time) time.Duration {
	return max(0, at.Sub(now)-time.Duration(t.Burst-1)*t.Every)
}

// find returns the key that counts, and when all its units are free, from now on.
func (t *Throttle) find(key string, now time.Time) (string, time.Time) {
	if t.free == nil {
		t.free = map[string]time.Time{}
	}
	if _, known := t.free[key]; !known && len(t.free) >= maxThrottled {
		if now.Sub(t.swept).Abs() >= sweepEvery {
			t.swept = now
			maps.DeleteFunc(t.free, func(_ string, at time.Time) bool { return !at.After(now) })
		}
		if len(t.free) >= maxThrottled {
			key = ""
		}
	}
	at := t.free[key]
	if at.Before(now) {
		at = now
	}
	return key, at
}

// Return gives the key one try back, because it was no guess. What others have guessed under the
// same key stays counted.
func (t *Throttle) Return(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at, ok := t.free[key]; ok {
		t.free[key] = at.Add(-t.Every)
	}
}

// Forget gives the key all its tries back, because who tried has shown who he is.
func (t *Throttle) Forget(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.free, key)
}
