package server

import (
	"testing"
	"time"

	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"github.com/tradepost-crm/tradepost/internal/gossip"
)

func TestWithGossip_DoesNotUpdateLastSeen(t *testing.T) {
	lastSeen := time.Unix(1000, 0)
	var g gossip.Member
	g.Node, g.State, g.Since = 4, gossip.Alive, lastSeen.Add(time.Hour)
	if m := withGossip([]appfleet.Member{{Node: 4, LastSeen: lastSeen}}, []gossip.Member{g})[4]; !m.LastSeen.Equal(lastSeen) || m.State != "alive" {
		t.Errorf("got member %+v, want state alive and LastSeen unchanged", m)
	}
}
