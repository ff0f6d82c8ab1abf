package concurrency

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitIdle_WaitsForOtherWorkUpToALimit(t *testing.T) {
	const work = 10 * time.Millisecond
	for busyYields, want := range map[int]time.Duration{0: 0, 2: 2 * (work + idleRetry), 100: maxIdleWait} {
		synctest.Test(t, func(t *testing.T) {
			start, yields := time.Now(), 0
			awaitIdle(t.Context(), func() {
				if yields++; yields <= busyYields {
					Sleep(t.Context(), work) // virtual time
				}
			})
			if got := time.Since(start); got != want {
				t.Errorf("%d busy yields: waited %v, want %v", busyYields, got, want)
			}
		})
	}
}
