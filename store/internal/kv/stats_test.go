package kv

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Stats holds no transaction, so it must not touch the mapping that a growing file replaces.
func TestStats_WhileTheFileGrows(t *testing.T) {
	for range 10 {
		f, err := Open(tempPath(t), testFormat, Options{NoSync: true, InitialMmap: 1})
		if err != nil {
			t.Fatal(err)
		}
		var done atomic.Bool
		var wg sync.WaitGroup
		wg.Go(func() {
			for !done.Load() {
				f.Stats()
			}
		})
		for i := range 100 {
			must(t, update(f, func(tx *Tx) error { return putEntry(tx, i, make([]byte, 30_000)) }))
		}
		done.Store(true)
		wg.Wait()
		if s := f.Stats(); s.Bytes < 3_000_000 {
			t.Errorf("got a file of %d bytes, want one that has outgrown several mappings", s.Bytes)
		}
		f.Close()
	}
}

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
