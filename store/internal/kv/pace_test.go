package kv

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBackgroundCheckpoint_Pauses(t *testing.T) {
	const batches, batchBytes = 100, 1000
	for name, c := range map[string]struct {
		logGrowth int64 // bytes committed for each batch of the checkpoint
		awaited   bool
		want      time.Duration
	}{
		"ahead of the commits": {logGrowth: batchBytes / 2, want: batches * checkpointPause},
		"behind the commits":   {logGrowth: batchBytes},
		"without commits":      {want: maxIdlePauses * checkpointPause},
		"while a caller waits": {logGrowth: batchBytes / 2, awaited: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				checkpoint := &backgroundCheckpoint{wal: new(wal), awaited: make(chan struct{}), ended: make(chan struct{})}
				start := time.Now()
				go func() {
					defer close(checkpoint.ended)
					for i := range int64(batches) {
						checkpoint.wal.current.Store(&snapshot{activeBytes: (i + 1) * c.logGrowth})
						checkpoint.pace(batchBytes)
					}
				}()
				if c.awaited {
					checkpoint.wait()
				}
				<-checkpoint.ended
				if got := time.Since(start); got != c.want {
					t.Errorf("the checkpoint paused for %v, want %v", got, c.want)
				}
			})
		})
	}
}
