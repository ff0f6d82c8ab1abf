package cluster

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/fleet/upgrade"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// sampleNodes returns a node in each state, as seen from a master.
func sampleNodes() []api.Node {
	at := noon
	const up, down = api.Reachable, api.Unreachable
	return withHealth([]api.Node{
		{Node: 1, Site: "hq", Role: "master", Status: "active", Reachability: up, Self: true},
		{Node: 2, Site: "hq2", Role: "master", Status: "active", Reachability: up, LastSeenSeconds: new(0.4), RTTMillis: 8},
		{Node: 3, Site: "hq3", Role: "master", Status: "active", Reachability: down},
		{Node: 4, Site: "lisbon", Role: "replica", Status: "active", Reachability: up, LastSeenSeconds: new(1.2), RTTMillis: 80.25},
		{Node: 5, Site: "porto", Role: "replica", Status: "active", Reachability: up, LastSeenSeconds: new(18.3)}, // behind a relay
		{Node: 6, Site: "faro", Role: "replica", Status: "active", Reachability: down, LastSeenSeconds: new(86400.0 * 9)},
		{Node: 7, Site: "evora", Role: "replica", Status: "active", Reachability: down},
		{Node: 8, Site: "braga", Role: "replica", Status: "removed", Reachability: down, LastSeenSeconds: new(7000.0)},
		{Node: 9, Site: "beja", Role: "replica", Status: "active", Reachability: up, LastSeenSeconds: new(3.0), FrozenReason: "two disks", FrozenSince: &at},
		{Node: 10, Site: "lagos", Role: "replica", Status: "active", Reachability: down, LastSeenSeconds: new(300.0), ThawedAt: &at},
	})
}

func withHealth(nodes []api.Node) []api.Node {
	for i, n := range nodes {
		nodes[i].Voter = n.Role == "master"
		nodes[i].Health = health.OfPeer(health.Peer{Reachability: n.Reachability, Frozen: n.FrozenReason != "", Report: &api.NodeReport{}})
	}
	return nodes
}

// offlineView returns the first five of sampleNodes, as seen from a replica that is offline.
func offlineView() []api.Node {
	nodes := sampleNodes()[:5]
	for i := range nodes {
		nodes[i].Self, nodes[i].Reachability = false, api.ReachabilityUnknown
	}
	nodes[3].Self, nodes[3].Reachability = true, api.Reachable
	nodes[3].SyncStatus = &api.SyncStatus{State: api.SyncOffline}
	withHealth(nodes)[3].Health = health.OfSelf(health.Self{Sync: *nodes[3].SyncStatus})
	return nodes
}

// TestNodeList checks the node table for each node state, as seen from a master and from an offline replica.
func TestNodeList(t *testing.T) {
	var got bytes.Buffer
	for _, nodes := range [][]api.Node{sampleNodes(), offlineView()} {
		nodeGrid(nodes).Render(&got)
		got.WriteString(strings.Join(nodeNotes(nodes), "\n") + "\n\n")
	}
	checkGolden(t, "node-list.txt", got.String())
}

// A node that has not reported its version yet is not described as outdated.
func TestNewNodeIsNotOutdated(t *testing.T) {
	for protocol, outdated := range map[uint16]bool{0: false, 1: true, 2: false} {
		notes := nodeNotes([]api.Node{{Node: 1, Protocol: 2}, {Node: 2, Protocol: protocol}})
		step := nextUpgradeStep(upgrade.Status{Active: 2, Nodes: []upgrade.Node{{Node: 1, Master: true, MaxProtocol: 2}, {Node: 2, MaxProtocol: protocol}}})
		if (len(notes) > 0) != outdated || (step != "") != outdated {
			t.Errorf("protocol %d: got notes %q and next step %q; want outdated = %v", protocol, notes, step, outdated)
		}
	}
}

// TestStatusPage compares the status output of a master and a replica with golden files.
func TestStatusPage(t *testing.T) {
	common := api.Status{
		Node:            2,
		Site:            "hq",
		City:            "London",
		Cluster:         "tp-1",
		Version:         "v1",
		Health:          api.Healthy,
		FieldEncryption: true,
		Revision:        587,
		AsOf:            noon,
		LagSeconds:      1.25,
		Seq:             9,
	}
	m, r := common, common
	m.Role, r.Role = "master", "replica"
	frozen := api.FrozenNode{Node: 7, Site: "lisbon", Reason: syncserver.FrozenAdvice(7), Since: noon.Add(-2 * time.Hour)}
	m.MasterStatus = &api.MasterStatus{Leader: 1, Sessions: 3, Frozen: []api.FrozenNode{frozen},
		Raft:  api.RaftStatus{State: "Follower", Term: "2", Last: "105", Applied: "104", LastContact: "19ms"},
		Store: api.StoreStatus{Bytes: 34263040, Commits: 87, MeanCommitMillis: 32.6, MaxCommitMillis: 361.7}}
	r.FieldEncryption = false
	r.SetHealth(health.OfSelf(health.Self{NotReady: errors.New("the base is empty")}))
	r.ReplicaStatus = &api.ReplicaStatus{Sync: api.SyncStatus{State: api.SyncOffline},
		Traffic: []api.TrafficDay{{Date: "2026-11-20", Received: 3 << 20}, {Date: "2026-11-21", Sent: 1 << 20}},
		Master:  "hq1:7400", LastError: "session with hq1:7400: connection refused, and a long story of what was tried after that", Code: crm.CodeUnavailable,
		Cursor: 500, Verified: 480, Outbox: api.OutboxStatus{Entries: 2, Bytes: 2048, Oldest: noon.Add(-3 * time.Minute)}}
	diverged := r
	diverged.ReplicaStatus = &api.ReplicaStatus{Sync: api.SyncStatus{State: api.SyncCatchingUp, Records: 40},
		Connected: true, Master: "hq1:7400", Cursor: 500, Verified: 480, Diverged: []crm.TerritoryID{1, 17},
		DivergedSince: noon.Add(-90 * time.Second), DivergedBuckets: 3, RepairStuck: true,
		Repaired: 2, RepairedRecords: 5, DiscardedCorruptRecords: 3, Abandoned: 2, Corruption: "scrub: outbox: 0000000000000007: checksum does not match"}
	for name, s := range map[string]clusterStatus{
		"status-master.txt":   {Status: m, Nodes: withoutRemoved(sampleNodes())},
		"status-replica.txt":  {Status: r, NodesError: "the base is empty"},
		"status-diverged.txt": {Status: diverged, Nodes: offlineView()},
	} {
		var got bytes.Buffer
		statusGrid(s, noon).Render(&got)
		checkGolden(t, name, got.String())
	}
}

// checkGolden compares got with the named file in testdata.
func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		must(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	must(t, err)
	if got != string(want) {
		t.Errorf("%s (go test -run %s -update):\n%s", name, t.Name(), got)
	}
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

var (
	update = flag.Bool("update", false, "rewrite the golden files")
	noon   = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
)

func TestStatusShowsJobQueueProblems(t *testing.T) {
	for _, q := range []api.QueueStatus{{Waiting: 5}, {Paused: "restored"}, {Failed: 2}} {
		var b strings.Builder
		statusGrid(clusterStatus{JobQueue: &q}, time.Time{}).Render(&b)
		if strings.Contains(b.String(), "paused") != (q.Paused != "") || strings.Contains(b.String(), "2 jobs failed") != (q.Failed > 0) {
			t.Errorf("for %+v, got:\n%s", q, &b)
		}
	}
}
