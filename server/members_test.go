package server

import (
	appfleet "github.com/tradepost-crm/tradepost/app/fleet"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/internal/gossip"
)

func TestWithGossip_HidesNoCutOfTheSyncPort(t *testing.T) {
	cut := time.Unix(1000, 0)
	var g gossip.Member
	g.Node, g.State, g.Since = 4, gossip.Alive, cut.Add(time.Hour)
	if m := withGossip([]appfleet.Member{{Node: 4, Heard: cut}}, []gossip.Member{g})[4]; !m.Heard.Equal(cut) || m.State != "alive" {
		t.Errorf("%+v", m)
	}
}
