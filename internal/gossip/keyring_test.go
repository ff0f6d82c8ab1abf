package gossip

import (
	"testing"
	"testing/synctest"
	"time"
)

// No node is suspected during a key rotation. A node without the new key is declared dead, and rejoins
// once it has the key.
func TestGossip_RotatesKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, stop := runThree(t, newFakeNet(oneWayDelay))
		defer stop()
		useKeys := func(members []*Gossip, keys ...[]byte) {
			t.Helper()
			for _, g := range members {
				if err := g.SetKeys(keys...); err != nil {
					t.Fatal(err)
				}
				time.Sleep(20 * time.Second) // the other nodes keep gossiping
			}
		}
		useKeys(nodes, testKey, otherKey)
		useKeys(nodes, otherKey, testKey)
		useKeys(nodes[:2], otherKey)
		for _, g := range nodes[:2] {
			if s := g.Stats(); s.DecryptFailures > 0 || states(g) != "1 alive, 2 alive, 3 alive" {
				t.Errorf("%s: got members %s and stats %+v, want all alive and no decrypt failures", g.Address(), states(g), s)
			}
		}
		useKeys(nodes[2:], testKey) // as if it had missed the rotation
		waitFor(t, nodes[0], 10*time.Minute, func() bool { return states(nodes[0]) == "1 alive, 2 alive, 3 dead" })
		if nodes[0].Stats().DecryptFailures == 0 {
			t.Error("got no decrypt failures, want some")
		}
		useKeys(nodes[2:], otherKey)
		for _, g := range nodes {
			waitFor(t, g, 10*time.Minute, func() bool { return states(g) == "1 alive, 2 alive, 3 alive" })
		}
		if err := nodes[0].SetKeys([]byte("short")); err == nil {
			t.Error("SetKeys accepted a short key")
		}
	})
}
