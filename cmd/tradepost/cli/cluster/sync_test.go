package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/preflight"
)

func TestFormatSync(t *testing.T) {
	s := api.SyncStatus{State: api.SyncCatchingUp, Records: 900, Edits: 1, Uploads: api.FileBacklog{Files: 2, Bytes: 3 << 20},
		BytesPerSecond: 8000, RemainingSeconds: 400}
	want := "catching up: 900 records to receive, 1 edit and 2 files (3.0 MiB) to send, 64.0 kbit/s, about 6m40s left"
	if got := formatSync(s); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFindings_ReportAStall(t *testing.T) {
	stalled := api.SyncStatus{State: api.SyncStalled, Stalled: []string{"uploads"}}
	own := StatusFindings(api.Status{Ready: true, ReplicaStatus: &api.ReplicaStatus{Connected: true, Sync: stalled}}, time.Now())
	if !slices.Contains(own, preflight.Finding{Check: "sync", Severity: preflight.Failure, Detail: "stalled (uploads)", Remedy: stallRemedy}) {
		t.Errorf("at the replica: %+v", own)
	}
	others := StallFindings([]api.Node{{Node: 1}, {Node: 4, Site: "lagos", SyncStatus: &stalled}})
	if len(others) != 1 || others[0].Check != "sync of node 4 at lagos" {
		t.Errorf("at a master: %+v", others)
	}
}
