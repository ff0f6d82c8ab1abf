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
	th.Return("ana", epoch.Add(10*time.Second))
	try("ana", 10*time.Second, 0)
	try("ana", 10*time.Second, 10*time.Second)
	th.Forget("ana")
	try("ana", 10*time.Second, 0)
	// A flood of names shares one count, and takes nothing from those that are known.
	for i := range 2 * maxThrottled {
		th.Take(fmt.Sprint("flood ", i), epoch.Add(11*time.Second))
	}
	if len(th.buckets) > maxThrottled+1 {
		t.Errorf("%d keys are kept", len(th.buckets))
	}
	if th.Take("new", epoch.Add(11*time.Second)) == 0 {
		t.Error("one more of the flood did not wait")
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
		{50, time.Second, 50 * time.Second}, // nobody knows before how much it will be
		{1 << 40, time.Second, 100 * time.Second}, {0, 101 * time.Second, 0},
	} {
		th.Spend("ana", c.spend, epoch.Add(c.after))
		if got := th.Wait("ana", epoch.Add(c.after)); got != c.want {
			t.Errorf("%d after %v: wait %v, want %v", c.spend, c.after, got, c.want)
		}
	}
	if wait := th.Wait("rui", epoch); wait != 0 {
		t.Errorf("somebody else waits %v", wait)
	}
}

func TestThrottle_ReturnNeverExceedsBurst(t *testing.T) {
	th := Throttle{Burst: 1, Every: time.Second}
	th.Take("ana", epoch)
	later := epoch.Add(time.Minute)
	th.Return("ana", later)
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
		if th.Wait("user500@example.com", epoch) == 0 {
			th.Spend("user500@example.com", 1, epoch)
		}
	}
}
