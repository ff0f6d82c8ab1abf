package flow_test

import (
	"errors"
	"io"
	"math"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/internal/flow"
)

// transfer sends size bytes through w over a link with a first-in, first-out queue. It returns when the last
// acknowledgment arrives, and the longest time that other traffic would have waited in the queue.
func transfer(w *flow.Window, now time.Time, size, rate int, rtt time.Duration) (end time.Time, queue time.Duration) {
	type ack struct {
		n  int
		at time.Time
	}
	var acks []ack
	idleAt := now
	for size > 0 || len(acks) > 0 {
		for size > 0 && w.Open() {
			n := min(size, w.ChunkSize())
			w.Sent(n, now)
			idleAt = now.Add(max(idleAt.Sub(now), 0) + time.Duration(n)*time.Second/time.Duration(rate))
			size, queue, acks = size-n, max(queue, idleAt.Sub(now)), append(acks, ack{n, idleAt.Add(rtt)})
		}
		now = acks[0].at
		w.Acked(acks[0].n, now)
		acks = acks[1:]
	}
	return now, queue
}

func newWindow() *flow.Window {
	return &flow.Window{Delay: 400 * time.Millisecond, MinChunk: 1 << 10, MaxChunk: 256 << 10}
}

func TestWindow_FillsTheLinkWithAShortQueue(t *testing.T) {
	const size, rtt = 10_000_000, 700 * time.Millisecond
	for _, rate := range []int{300, 2000, 8000, 32_000, 250_000} {
		start := time.Unix(1e9, 0)
		end, queue := transfer(newWindow(), start, size, rate, rtt)
		if took, ideal := end.Sub(start).Seconds(), size/float64(rate); took > 1.02*ideal+5*rtt.Seconds() {
			t.Errorf("%d B/s: took %.1f s for %.1f s of data", rate, took, ideal)
		}
		if limit := 1 + 5000/float64(rate); queue.Seconds() > limit {
			t.Errorf("%d B/s: a queue of %v, want at most %.1f s", rate, queue, limit)
		}
	}
}

func TestWindow_FollowsAChangeOfTheLink(t *testing.T) {
	const size, rate, rtt = 10_000_000, 8000, 2 * time.Second
	w := newWindow()
	now, _ := transfer(w, time.Unix(1e9, 0), size, 1_000_000, time.Millisecond)
	now, _ = transfer(w, now, size, rate, rtt)
	end, queue := transfer(w, now, size, rate, rtt)
	if took := end.Sub(now).Seconds(); took > 1.05*size/rate || queue > 2*rtt {
		t.Errorf("took %.0f s for %d s of data, with a queue of %v", took, size/rate, queue)
	}
}

func TestConn_TimeoutCountsBytes(t *testing.T) {
	for name, tc := range map[string]struct {
		perSecond int
		want      error
	}{"slow": {2 * flow.MinRate, nil}, "trickling": {1, flow.ErrStalled}, "silent": {0, flow.ErrStalled}} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			var peer sync.WaitGroup
			defer peer.Wait()
			defer near.Close()
			peer.Go(func() {
				for range time.Tick(time.Second) {
					if _, err := far.Write(make([]byte, tc.perSecond)); err != nil {
						return
					}
				}
			})
			c := flow.Watch(near, 10*time.Second)
			<-time.After(time.Minute) // time outside Read and Write does not count
			start := time.Now()
			_, err := io.ReadFull(c, make([]byte, 100_000))
			if took := time.Since(start); !errors.Is(err, tc.want) || err != nil && took.Round(time.Second) != 10*time.Second {
				t.Errorf("%s peer: error %v after %v, want %v", name, err, took, tc.want)
			}
		})
	}
}

func TestMeter_FollowsTheRate(t *testing.T) {
	var m flow.Meter
	now := time.Unix(1e9, 0)
	m.Add(0, now)
	for _, step := range []struct{ seconds, rate int64 }{{5, 1000}, {600, 50}} {
		for range step.seconds {
			now = now.Add(time.Second)
			m.Add(step.rate, now)
		}
		if got := m.Rate(now); math.Abs(got/float64(step.rate)-1) > 0.02 {
			t.Errorf("rate %.1f, want %d", got, step.rate)
		}
	}
}
