package server_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestStart_OnlyMasterWaitsForNoTimer(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		start := time.Now()
		servertest.InitMaster(t).Restart(t)
		if took := time.Since(start); took >= time.Second {
			t.Errorf("creating a cluster with its keys and restarting it took %v, want less than a second", took)
		}
	})
}

func TestStart_DisconnectedBranchKeepsItsEdits(t *testing.T) {
	t.Parallel()
	hq, branch := servertest.NewPair(t)
	branch.Disconnect(t)
	branch.Create(t, "account", api.Fields{"name": "Before"})
	branch.Restart(t)
	branch.Create(t, "account", api.Fields{"name": "After"})
	hq.WantCount(t, "account", "", 0)
	branch.Reconnect(t)
	branch.Sync(t, hq)
	hq.WantColumn(t, "account", "", "name", "Before", "After")
}
