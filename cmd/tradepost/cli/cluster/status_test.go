package cluster

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// TestNodeList checks the node table for each node state, as seen from a master and from a replica.
func TestNodeList(t *testing.T) {
	seconds := func(s float64) *float64 { return &s }
	at := noon
	nodes := []api.Node{
		{Node: 1, Site: "hq", Role: "master", Status: "active", Self: true},
		{Node: 2, Site: "hq2", Role: "master", Status: "active", LastSeenSeconds: seconds(0.4), RTTMillis: 8},
		{Node: 3, Site: "hq3", Role: "master", Status: "active"},
		{Node: 4, Site: "lisbon", Role: "replica", Status: "active", LastSeenSeconds: seconds(1.2), RTTMillis: 80.25},
		{Node: 5, Site: "porto", Role: "replica", Status: "active", LastSeenSeconds: seconds(41.3)}, // behind a relay
		{Node: 6, Site: "faro", Role: "replica", Status: "active", LastSeenSeconds: seconds(86400 * 9)},
		{Node: 7, Site: "evora", Role: "replica", Status: "active"},
		{Node: 8, Site: "braga", Role: "replica", Status: "removed", LastSeenSeconds: seconds(7000)},
		{Node: 9, Site: "beja", Role: "replica", Status: "active", LastSeenSeconds: seconds(3), FrozenReason: "two disks", FrozenSince: &at},
		{Node: 10, Site: "lagos", Role: "replica", Status: "active", LastSeenSeconds: seconds(300), ThawedAt: &at},
	}
	var got bytes.Buffer
	nodeGrid(nodes).Render(&got)
	replicaView := slices.Clone(nodes)
	replicaView[0].Self, replicaView[3].Self = false, true
	got.WriteString("\n")
	nodeGrid(replicaView).Render(&got)
	checkGolden(t, "node-list.txt", got.String())
}

// TestStatusPage compares the status output of a master and a replica with golden files.
func TestStatusPage(t *testing.T) {
	common := api.Status{Node: 2, Site: "hq", City: "London", Cluster: "tp-1", Version: "v1", Ready: true, FieldEncryption: true, Revision: 587, AsOf: noon, LagSeconds: 1.25, Seq: 9}
	m, r := common, common
	m.Role, r.Role = "master", "replica"
	m.MasterStatus = &api.MasterStatus{Leader: 1, Sessions: 3, Frozen: []api.FrozenNode{{Node: 7, Site: "lisbon", Reason: syncserver.FrozenAdvice(7), Since: noon.Add(-2 * time.Hour)}},
		Raft:  api.RaftStatus{State: "Follower", Term: "2", Last: "105", Applied: "104", LastContact: "19ms"},
		Store: api.StoreStatus{Bytes: 34263040, Commits: 87, MeanCommitMillis: 32.6, MaxCommitMillis: 361.7}}
	r.Ready, r.FieldEncryption, r.NotReady = false, false, "the base is empty"
	r.ReplicaStatus = &api.ReplicaStatus{Master: "hq1:7400", LastError: "session with hq1:7400: connection refused, and a long story of what was tried after that", Code: crm.CodeUnavailable,
		Cursor: 500, Verified: 480, Outbox: api.OutboxStatus{Entries: 2, Bytes: 2048, Oldest: noon.Add(-3 * time.Minute)}}
	diverged := r
	diverged.ReplicaStatus = &api.ReplicaStatus{Connected: true, Master: "hq1:7400", Cursor: 500, Verified: 480, Diverged: []crm.TerritoryID{1, 17}, DivergedSince: noon.Add(-90 * time.Second), DivergedBuckets: 3, RepairStuck: true,
		Repaired: 2, RepairedRecords: 5, DiscardedCorruptRecords: 3, Abandoned: 2, Corruption: "scrub: outbox: 0000000000000007: checksum does not match"}
	for name, s := range map[string]api.Status{"status-master.txt": m, "status-replica.txt": r, "status-diverged.txt": diverged} {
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
