package integrity

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/store"
)

// A scrubFixture is a scrubber of a fake file that takes ten steps per round.
type scrubFixture struct {
	scrubber
	stepPositions []byte // the position at which each step began
	stepTimes     []time.Time
	commits       func(time.Time) uint64
}

func newScrubFixture(t *testing.T, size int64) *scrubFixture {
	f := &scrubFixture{commits: func(time.Time) uint64 { return 7 }}
	f.scrubber = scrubber{
		fileName:          "base",
		roundDuration:     10 * time.Hour,
		maxBytesPerSecond: 1 << 20,
		positionFile:      filepath.Join(t.TempDir(), "base.scrub"),
		log:               slog.New(slog.DiscardHandler),
		roundEndGauge:     prometheus.NewGauge(prometheus.GaugeOpts{Name: "test"}),
		stats:             func() store.Stats { return store.Stats{Bytes: size, Commits: f.commits(time.Now())} },
		step: func(_ context.Context, from []byte, _ int) ([]byte, int, error) {
			position := byte(0)
			if len(from) > 0 {
				position = from[0]
			}
			f.stepPositions, f.stepTimes = append(f.stepPositions, position), append(f.stepTimes, time.Now())
			if position == 9 {
				return nil, 0, nil
			}
			return []byte{position + 1}, 0, nil
		}}
	return f
}

// runFor runs the scrubber for d of virtual time.
func (f *scrubFixture) runFor(t *testing.T, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	if err := f.Run(ctx); err != nil {
		t.Error(err)
	}
}

// Once the number of steps is known, a round takes the configured time.
func TestScrub_SpreadsARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newScrubFixture(t, 20*scrubEntriesPerStep*estimatedEntryBytes) // the first estimate is 20 steps
		f.runFor(t, 40*time.Hour)
		first, second := f.stepTimes[9].Sub(f.stepTimes[0]), f.stepTimes[19].Sub(f.stepTimes[10])
		if first != 9*30*time.Minute || second != 9*time.Hour {
			t.Errorf("nine steps took %v in the first round and %v in the second, want 4h30m and 9h", first, second)
		}
	})
}

// The rate limit applies to a large file even if that makes the round longer.
func TestScrub_RespectsRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newScrubFixture(t, 100<<30)
		f.runFor(t, 30*24*time.Hour)
		perStep := float64(100<<30) / 10 / float64(1<<20)
		if got := f.stepTimes[19].Sub(f.stepTimes[18]).Seconds(); got < perStep-1 || got > perStep+1 {
			t.Errorf("got one step every %v s, want %v", got, perStep)
		}
	})
}

// A busy node postpones a step for at most an hour.
func TestScrub_WaitsWhileBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newScrubFixture(t, 10*scrubEntriesPerStep*estimatedEntryBytes)
		start := time.Now()
		f.commits = func(now time.Time) uint64 {
			if now.Sub(start) < 90*time.Minute {
				return uint64(now.Sub(start).Milliseconds()) // 1,000 commits per second
			}
			return 0
		}
		f.runFor(t, 100*time.Hour)
		if got := f.stepTimes[0].Sub(start); got < 90*time.Minute || got > 91*time.Minute {
			t.Errorf("the first step came after %v, want 90m", got)
		}
		f = newScrubFixture(t, 10*scrubEntriesPerStep*estimatedEntryBytes)
		start = time.Now()
		f.commits = func(now time.Time) uint64 { return uint64(now.Sub(start).Milliseconds()) }
		f.runFor(t, 100*time.Hour)
		if got := f.stepTimes[0].Sub(start); got < 2*time.Hour || got > 2*time.Hour+2*time.Second {
			t.Errorf("under constant load the first step came after %v, want 2h", got)
		}
	})
}

// A node that is shut down every night still completes its rounds.
func TestScrub_ResumesAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newScrubFixture(t, 10*scrubEntriesPerStep*estimatedEntryBytes)
		for range 4 {
			f.runFor(t, 3*time.Hour+time.Minute)
		}
		if want := []byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 0, 1}; !slices.Equal(f.stepPositions, want) {
			t.Errorf("steps began at %v, want %v", f.stepPositions, want)
		}
	})
}
