package gossip

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDistance_PingedAndEstimated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNet(delay)
		nodes, stop := runThree(t, n)
		defer stop()
		g := nodes[0]
		<-time.After(15 * time.Minute)
		if got, ok := g.Estimate(2, 3); !ok || (got-2*delay).Abs() > delay/2 {
			t.Errorf("between the two others: %v, %v", got, ok)
		}
		if got, ok := g.Estimate(2, 9); ok || g.Knows(9) {
			t.Errorf("to a node that never was: %v", got)
		}
		if got, err := g.Ping(2); got != 2*delay || err != nil {
			t.Errorf("ping: %v, %v", got, err)
		}
		n.setCut(hostOf(2), true)
		if got, err := g.Ping(2); err == nil {
			t.Errorf("ping over a cut line: %v", got)
		}
		n.setCut(hostOf(2), false)
		<-time.After(time.Minute)
	})
}
