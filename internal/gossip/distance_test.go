package gossip

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDistance_PingedAndEstimated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNet(oneWayDelay)
		nodes, stop := runThree(t, n)
		defer stop()
		g := nodes[0]
		<-time.After(15 * time.Minute)
		if got, ok := g.EstimateRTT(2, 3); !ok || (got-2*oneWayDelay).Abs() > oneWayDelay/2 {
			t.Errorf("estimate between the two other nodes: %v, %v", got, ok)
		}
		if got, ok := g.EstimateRTT(2, 9); ok || g.Knows(9) {
			t.Errorf("estimate to an unknown node: %v", got)
		}
		if got, err := g.Ping(2); got != 2*oneWayDelay || err != nil {
			t.Errorf("ping: %v, %v", got, err)
		}
		n.setPartitioned(hostOf(2), true)
		if got, err := g.Ping(2); err == nil {
			t.Errorf("ping to a partitioned node succeeded: %v", got)
		}
		n.setPartitioned(hostOf(2), false)
		<-time.After(time.Minute)
	})
}
