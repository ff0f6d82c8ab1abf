package upstream

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// newTestSelector returns a Selector of the candidates far and near. A dial takes the time in rtts, and fails if that
// is 0.
func newTestSelector(rtts map[string]time.Duration) *Selector {
	return NewSelector(Config{
		Addresses: func() []string { return []string{"far", "near"} },
		Now:       time.Now,
		Jitter:    func(limit time.Duration) time.Duration { return limit / 2 },
		Dial: func(_ context.Context, addr string) (net.Conn, error) {
			if rtts[addr] == 0 {
				return nil, errors.New("network is unreachable")
			}
			time.Sleep(rtts[addr])
			c, _ := net.Pipe()
			return c, nil
		},
	})
}

func TestSelector_RanksByProbesAndSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTestSelector(map[string]time.Duration{"far": 30 * ms, "near": 20 * ms})
		wantFirst := func(step, want string) {
			t.Helper()
			if got := s.Ranked(t.Context()); got[0] != want {
				t.Errorf("%s: got %v, want %s first", step, got, want)
			}
		}
		endSession := func(e Ending) {
			s.SessionStarted("far", 30*ms)
			s.SessionEnded("far", e)
		}
		wantFirst("after the first probes", "near")
		endSession(Ending{ConnectionLost: true})
		wantFirst("after a lost connection", "far")
		endSession(Ending{})
		wantFirst("after an orderly end", "near")
		endSession(Ending{ConnectionLost: true, Unhealthy: true})
		wantFirst("after a timeout", "near")
		s.Avoid("near")
		wantFirst("after a failed repair", "far")
	})
}

func TestSelector_IsolationProbesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rtts := map[string]time.Duration{"far": 30 * ms}
		s := newTestSelector(rtts)
		s.SessionStarted(s.Ranked(t.Context())[0], 30*ms)
		time.Sleep(2 * isolatedAfter)
		rtts["near"] = 20 * ms
		if s.ShouldLeave(time.Hour) {
			t.Error("left for a candidate whose last probe failed")
		}
		start := time.Now()
		s.ProbeNext(t.Context())
		if took, leave := time.Since(start), s.ShouldLeave(time.Hour); took != 20*ms || !leave {
			t.Errorf("got leave %t after %v, want true after one probe", leave, took)
		}
	})
}
