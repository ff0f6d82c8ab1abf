package gossip

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestGossip_ExchangesKeys: while all exchange their key nobody is suspected; who is not given the new
// one is not heard any more, and joins again once he has it.
func TestGossip_ExchangesKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, stop := runThree(t, newFakeNet(delay))
		defer stop()
		use := func(of []*Gossip, keys ...[]byte) {
			t.Helper()
			for _, g := range of {
				if err := g.UseKeys(keys...); err != nil {
					t.Fatal(err)
				}
				time.Sleep(20 * time.Second) // the others go on meanwhile
			}
		}
		use(nodes, testKey, otherKey)
		use(nodes, otherKey, testKey)
		use(nodes[:2], otherKey)
		for _, g := range nodes[:2] {
			if s := g.Stats(); s.DecryptFailures > 0 || states(g) != "1 alive, 2 alive, 3 alive" {
				t.Errorf("%s sees %s, and %+v", g.Address(), states(g), s)
			}
		}
		use(nodes[2:], testKey) // as if it had been away
		waitFor(t, nodes[0], 10*time.Minute, func() bool { return states(nodes[0]) == "1 alive, 2 alive, 3 dead" })
		if nodes[0].Stats().DecryptFailures == 0 {
			t.Error("nothing was refused")
		}
		use(nodes[2:], otherKey)
		for _, g := range nodes {
			waitFor(t, g, 10*time.Minute, func() bool { return states(g) == "1 alive, 2 alive, 3 alive" })
		}
		if err := nodes[0].UseKeys([]byte("short")); err == nil {
			t.Error("a short key is used")
		}
	})
}
