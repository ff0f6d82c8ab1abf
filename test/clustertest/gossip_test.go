package clustertest

import (
	"slices"
	"testing"
)

// A key created at a follower reaches every node before any node encrypts with it, and eventually becomes
// the only key.
func TestGossip_ManualKeyRotation(t *testing.T) {
	withFixture(t, func(s fixture) {
		s.do("cluster branches=lisbon rtt=80ms", "wait 3m") // the cluster's first key is the primary by then
		leader, err := s.cluster.Leader(s.ctx)
		s.must(err)
		masters := s.cluster.Masters()
		follower, err := s.client(s.ctx, masters[(slices.Index(masters, leader)+1)%len(masters)].Name)
		s.must(err)
		s.must(follower.Gossip().RotateKey(s.ctx))
		g, err := follower.Gossip().Status(s.ctx)
		s.must(err)
		newKeyID := g.Keys[len(g.Keys)-1].ID
		for _, step := range []struct {
			wait, state string
			onlyKey     bool
		}{{"wait 110s", "installed", false}, {"wait 20s", "primary", false}, {"wait 5m", "primary", true}} {
			s.do(step.wait)
			for _, m := range s.cluster.Members() {
				api, err := s.client(s.ctx, m.Name)
				s.must(err)
				g, err := api.Gossip().Status(s.ctx)
				s.must(err)
				if newest := g.Keys[len(g.Keys)-1]; newest.ID != newKeyID || newest.State != step.state || step.onlyKey != (len(g.Keys) == 1) {
					s.t.Errorf("after %q, %s has %+v; want %s as %s", step.wait, m.Name, g.Keys, newKeyID, step.state)
				}
			}
		}
	})
}
