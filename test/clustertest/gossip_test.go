package clustertest

import (
	"slices"
	"testing"
)

// A key that an admin has made at a follower is everywhere before anybody seals with it, and the only one in the end.
func TestGossip_RotationByHand(t *testing.T) {
	onStage(t, func(s theatre) {
		s.do("cluster branches=lisbon rtt=80ms", "wait 3m") // the cluster's first key is the primary by then
		leader, err := s.c.Leader(s.ctx)
		s.must(err)
		masters := s.c.Masters()
		follower, err := s.client(s.ctx, masters[(slices.Index(masters, leader)+1)%len(masters)].Name)
		s.must(err)
		s.must(follower.RotateGossipKey(s.ctx))
		g, err := follower.Gossip(s.ctx)
		s.must(err)
		made := g.Keys[len(g.Keys)-1].ID
		for _, step := range []struct {
			wait, state string
			alone       bool
		}{{"wait 110s", "installed", false}, {"wait 20s", "primary", false}, {"wait 5m", "primary", true}} {
			s.do(step.wait)
			for _, m := range s.c.Members() {
				api, err := s.client(s.ctx, m.Name)
				s.must(err)
				g, err := api.Gossip(s.ctx)
				s.must(err)
				if newest := g.Keys[len(g.Keys)-1]; newest.ID != made || newest.State != step.state || step.alone != (len(g.Keys) == 1) {
					s.t.Errorf("after %q, %s has %+v; want %s as %s", step.wait, m.Name, g.Keys, made, step.state)
				}
			}
		}
	})
}
