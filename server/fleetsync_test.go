package server_test

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/monitor"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// The master and the replica each show the other's health.
func TestFleet_BothNodesReport(t *testing.T) { servertest.InVirtualTime(t, testFleetBothNodesReport) }

func testFleetBothNodesReport(t *testing.T) {
	hq, lisbon := newPair(t)
	for _, at := range []*servertest.Node{hq, lisbon} {
		servertest.Eventually(t, func() error {
			nodes, err := at.Client.Nodes().List(t.Context())
			if err != nil {
				return err
			}
			isIncomplete := func(n api.Node) bool {
				h := n.Report
				if h == nil || n.LastReportSeconds == nil || n.Reachability != api.Reachable {
					return true
				}
				lacksValues := h.Records == 0 || h.DiskUsed == 0 || h.CertificateExpiresAt.IsZero() || h.Clock.IsZero()
				return lacksValues || n.Role == "replica" && !h.Connected
			}
			if len(nodes) != 2 || slices.ContainsFunc(nodes, isIncomplete) {
				b, _ := json.Marshal(nodes)
				return errors.New("not every node is known: " + string(b))
			}
			return nil
		})
	}
}

// An idle replica receives the other nodes' reports only when a client lists the nodes.
func TestFleet_ReplicaFetchesReportsOnDemand(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, lisbon := newPair(t, withIdleQueue)
		time.Sleep(3*monitor.MaxReportInterval + 2*time.Minute) // virtual time
		if list := lisbon.ReportTimes(); len(list) > 0 {
			t.Errorf("the idle replica has the reports %+v, want none", list)
		}
		members, err := lisbon.Members(t.Context())
		must(t, err)
		for _, m := range members {
			if age := time.Since(m.LastReport); age > time.Second {
				t.Errorf("the report of node %d is %s old", m.Node, age)
			}
		}
	})
}
