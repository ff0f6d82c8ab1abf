package server_test

import (
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestNodeList_CountsRecordsWithoutQuorum(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		trio := servertest.NewTrio(t)
		i := trio.Leader()
		trio.Nodes[i].Create(t, "account", api.Fields{"name": "Acme"})
		trio.Kill((i + 1) % 3)
		trio.Kill((i + 2) % 3)
		time.Sleep(15 * time.Second)
		nodes, err := trio.Nodes[i].Client.Nodes().List(t.Context())
		must(t, err)
		if self := nodes[i]; !self.Self || self.Report.Records == 0 {
			t.Errorf("got %+v, want the survivor's report with a record count", self.Report)
		}
	})
}

func TestNodeList_HasOneLeaderAfterFailover(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		trio := servertest.NewTrio(t)
		time.Sleep(time.Minute) // the masters exchange reports
		old := trio.Leader()
		trio.Kill(old)
		time.Sleep(8 * time.Second)
		survivor := trio.Nodes[(old+1)%3]
		nodes, err := survivor.Client.Nodes().List(t.Context())
		must(t, err)
		for _, n := range nodes {
			if got, want := n.Report != nil && n.Report.IsLeader, n.Node == survivor.Master().Status().Leader; got != want {
				t.Errorf("node %d: leader = %v, want %v", n.Node, got, want)
			}
		}
	})
}
