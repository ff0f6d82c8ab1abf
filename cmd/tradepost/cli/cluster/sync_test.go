package cluster

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestFormatSync(t *testing.T) {
	s := api.SyncStatus{State: api.SyncCatchingUp, Records: 900, Edits: 1, Uploads: api.FileBacklog{Files: 2, Bytes: 3 << 20},
		BytesPerSecond: 8000, RemainingSeconds: 400}
	want := "catching up: 900 records to receive, 1 edit and 2 files (3.0 MiB) to send, 64.0 kbit/s, about 6m40s left"
	if got := formatSync(s); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
