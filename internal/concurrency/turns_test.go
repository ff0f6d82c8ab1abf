package concurrency

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := NewTurns(1, time.Second)
		takeAfter := func(want time.Duration) (end func()) {
			t.Helper()
			start := time.Now()
			end, err := turns.Take(t.Context())
			if waited := time.Since(start); err != nil || waited != want {
				t.Fatalf("waited %v, want %v; error %v", waited, want, err)
			}
			return end
		}
		takeAfter(0)()
		endSlow := takeAfter(0)
		defer takeAfter(time.Second)()
		endSlow() // its turn has already passed to the next
		takeAfter(time.Second)()
	})
}

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pace Pace
		const ms = time.Millisecond
		for _, step := range []struct{ worked, rest time.Duration }{{3 * ms, 0}, {3 * ms, 30 * ms}, {ms, 0}, {time.Hour, time.Second}} {
			start := time.Now()
			if pace.Rest(t.Context(), step.worked); time.Since(start) != step.rest {
				t.Errorf("rested %v after %v, want %v", time.Since(start), step.worked, step.rest)
			}
		}
	})
}
