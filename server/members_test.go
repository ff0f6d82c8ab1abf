package server

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/internal/gossip"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

func TestWithGossip_HidesNoCutOfTheSyncPort(t *testing.T) {
	cut := time.Unix(1000, 0)
	var g gossip.Member
	g.Node, g.State, g.Since = 4, gossip.Alive, cut.Add(time.Hour)
	if m := withGossip([]httpapi.Member{{Node: 4, Heard: cut}}, []gossip.Member{g})[4]; !m.Heard.Equal(cut) || m.State != "alive" {
		t.Errorf("%+v", m)
	}
}
