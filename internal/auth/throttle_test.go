package auth

import (
	"fmt"
	"testing"
	"time"
)

func TestThrottle(t *testing.T) {
	th := Throttle{Burst: 3, Every: 10 * time.Second}
	try := func(key string, after, want time.Duration) {
		t.Helper()
		if got := th.Take(key, epoch.Add(after)); got != want {
			t.Errorf("%s after %v: wait %v, want %v", key, after, got, want)
		}
	}
	for range 3 {
		try("ana", 0, 0)
	}
	try("ana", 0, 10*time.Second)
	try("ana", 4*time.Second, 6*time.Second)
	try("rui", 4*time.Second, 0)
	try("ana", 10*time.Second, 0)
	try("ana", 10*time.Second, 10*time.Second)
	th.Refund("ana", epoch.Add(10*time.Second))
	try("ana", 10*time.Second, 0)
	try("ana", 10*time.Second, 10*time.Second)
	th.Reset("ana")
	try("ana", 10*time.Second, 0)
	// A flood of new keys shares one bucket and does not affect known keys.
	for i := range 2 * maxThrottleBuckets {
		th.Take(fmt.Sprint("flood ", i), epoch.Add(11*time.Second))
	}
	if len(th.buckets) > maxThrottleBuckets+1 {
		t.Errorf("got %d buckets, want at most maxThrottleBuckets+1", len(th.buckets))
	}
	if th.Take("new", epoch.Add(11*time.Second)) == 0 {
		t.Error("a new key was not throttled during the flood")
	}
	try("rui", 11*time.Second, 0)
	try("new", time.Hour, 0)
}

func TestThrottle_Spend(t *testing.T) {
	th := Throttle{Burst: 100, Every: time.Second}
	for _, c := range []struct {
		spend       int
		after, want time.Duration
	}{
		{99, 0, 0}, {1, 0, time.Second}, {0, time.Second, 0},
		{50, time.Second, 50 * time.Second}, // Spend may charge more tokens than the bucket holds
		{1 << 40, time.Second, 100 * time.Second}, {0, 101 * time.Second, 0},
	} {
		th.Spend("ana", c.spend, epoch.Add(c.after))
		if got := th.RetryAfter("ana", epoch.Add(c.after)); got != c.want {
			t.Errorf("%d after %v: wait %v, want %v", c.spend, c.after, got, c.want)
		}
	}
	if wait := th.RetryAfter("rui", epoch); wait != 0 {
		t.Errorf("another key waits %v, want 0", wait)
	}
}

func TestThrottle_ReturnNeverExceedsBurst(t *testing.T) {
	th := Throttle{Burst: 1, Every: time.Second}
	th.Take("ana", epoch)
	later := epoch.Add(time.Minute)
	th.Refund("ana", later)
	if first, second := th.Take("ana", later), th.Take("ana", later); first != 0 || second != time.Second {
		t.Errorf("waits %v and %v, want 0 and 1s", first, second)
	}
}

func BenchmarkThrottle(b *testing.B) {
	th := Throttle{Burst: 3_000_000, Every: 20 * time.Microsecond}
	for i := range 1000 {
		th.Spend(fmt.Sprintf("user%d@example.com", i), 1, epoch)
	}
	for b.Loop() {
		if th.RetryAfter("user500@example.com", epoch) == 0 {
			th.Spend("user500@example.com", 1, epoch)
		}
	}
}
