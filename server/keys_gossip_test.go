package server_test

import (
	"errors"
	"testing"

	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// The leader replaces the cluster's initial gossip key.
func TestGossipKeys_LeaderRotates(t *testing.T) {
	servertest.InVirtualTime(t, testGossipKeysLeaderRotates)
}

func testGossipKeysLeaderRotates(t *testing.T) {
	s := servertest.Settings(t)
	_, err := server.Init(t.Context(), server.InitOptions{Settings: s, Site: "hq"}, servertest.Env())
	must(t, err)
	m := servertest.Start(t, s)
	servertest.Eventually(t, func() error {
		if m.Master().Ready() != nil || !m.Master().Status().IsLeader || m.Keys().Ring().Empty() {
			return errors.New("the master has not created its keys yet")
		}
		return nil
	})
	if got := len(m.GossipKeys().Ring().Roots()); got != 1 {
		t.Errorf("gossip has %d new keys, want 1", got)
	}
}
