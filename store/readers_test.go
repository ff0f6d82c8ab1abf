package store

import (
	"testing"
	"time"
)

func TestReaders_Oldest(t *testing.T) {
	var r readTxTracker
	want := func(at int64, age time.Duration) {
		t.Helper()
		if got := r.oldestAge(time.Unix(at, 0)); got != age {
			t.Errorf("at %d s: %v, want %v", at, got, age)
		}
	}
	long := r.enter()
	want(10, 0)
	short := r.enter()
	want(25, 15*time.Second)
	long.Add(-1)
	want(40, 0)
	r.enter() // overlapping short readers must not look like one long reader
	short.Add(-1)
	want(55, 0)
}
