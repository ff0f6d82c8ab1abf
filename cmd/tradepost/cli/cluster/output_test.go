package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/wan"
)

// checkLines checks that the output has each line, ignoring the widths of columns.
func checkLines(t *testing.T, out *strings.Builder, want ...string) {
	t.Helper()
	lines := map[string]bool{}
	for line := range strings.Lines(out.String()) {
		lines[strings.Join(strings.Fields(line), " ")] = true
	}
	for _, line := range want {
		if !lines[line] {
			t.Errorf("missing %q in:\n%s", line, out)
		}
	}
}

func TestShowMatrix_MarksUnmeasuredPairs(t *testing.T) {
	var out strings.Builder
	showMatrix(&out, wan.Table{Locations: []string{"a", "b", "c"}, Cells: []wan.Cell{
		{From: "a", To: "b", Millis: 0.04, At: noon},
		{From: "b", To: "a", Millis: 12.34, Source: wan.Estimated, At: noon.Add(-72 * time.Hour)},
		{From: "b", To: "c", Millis: 80, Source: wan.Imported, At: noon.Add(-time.Hour)}}}, noon)
	checkLines(t, &out, "a <0.1 ?", "b ~12.3 i80.0", "c ? ?")
	if !strings.Contains(out.String(), "the oldest value is 3 days old") {
		t.Errorf("got %q, want an age of 3 days", &out)
	}
}

func TestPrintLinks_HidesOldValuesOfALinkThatIsDown(t *testing.T) {
	up := wan.Link{From: "here", To: "hq", ToNode: 2, Source: "tcp", Probed: noon, Loss: 0.05, Throughput: 250_000,
		Stats: wan.Stats{Min: 1, P50: 2, P95: 3, Jitter: 0.5}}
	down := up
	down.Loss, down.Error = 1, "refused"
	var out strings.Builder
	c := &cli.Env{Format: cli.FormatTable, Process: &cli.Process{Stdout: &out, Now: func() time.Time { return noon }}}
	must(t, printLinks(c, []wan.Link{up, down}))
	checkLines(t, &out, "Nov 21 12:00:00 here hq (2) tcp 1.0 2.0 3.0 0.5 5 % 2.00 Mbit/s",
		"Nov 21 12:00:00 here hq (2) tcp - - - - 100 % - refused")
}

func TestShowVerifyReport_ShowsDrift(t *testing.T) {
	var out strings.Builder
	showVerifyReport(&out, api.RolloutReport{Drift: []string{"hq is down"}, Routes: []api.RolloutRoute{
		{Client: "faro", Planned: "hq", Served: "porto", Before: new(90.0), Predicted: 10, Measured: new(30.0),
			Source: "tcp", At: noon.Add(time.Minute)}, // by a clock that is ahead
		{Client: "beja", Predicted: 5, Finding: api.Unmeasured}}}, nil, noon)
	checkLines(t, &out, "faro hq porto 90.0 ms 10.0 ms 30.0 ms tcp, 0s ago", "beja 5.0 ms unmeasured", "Drift: hq is down.")
	if strings.Contains(out.String(), "matches the plan") {
		t.Errorf("got %q despite the drift", &out)
	}
}

func TestShowRollouts(t *testing.T) {
	var out strings.Builder
	showRollouts(&out, []api.RolloutProgress{
		{Serial: 2, Reverses: 1, By: "ana", StartedAt: noon.Add(time.Hour), Done: 1, Steps: 3},
		{Serial: 1, Digest: "0123456789abcdef", By: "eva", StartedAt: noon, EndedAt: noon.Add(90 * time.Second), Done: 3, Steps: 3},
	}, time.FixedZone("", 2*3600))
	checkLines(t, &out, "2 rollback of 1 ana 2026-11-21 15:00:00 1/3", "1 0123456789ab eva 2026-11-21 14:00:00 1m30s 3/3")
}

func TestFormatCandidates_NearestFirst(t *testing.T) {
	got := formatCandidates([]api.CandidateStatus{{Address: "a"}, {Address: "b", RTTMillis: 1, Down: true},
		{Address: "c", RTTMillis: 80, InUse: true}, {Address: "d", RTTMillis: 9}})
	if want := "d 9.0 ms, c 80.0 ms (in use), a unmeasured, b unreachable"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFormatLastBackup_OverdueAfter36Hours(t *testing.T) {
	for hours, want := range map[time.Duration]string{36: "rev 7, created 36h0m0s ago", 37: "rev 7, created 37h0m0s ago (overdue)"} {
		if got := formatLastBackup(&api.MasterStatus{Backup: 7, BackupAt: noon}, noon.Add(hours*time.Hour)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWriteRecoveryList_SaysWhatNoBranchReturns(t *testing.T) {
	var waiting, empty strings.Builder
	writeRecoveryList(&waiting, api.RecoveryList{Unreported: []string{"lisbon"}})
	checkLines(t, &waiting, "If a branch's computer has failed, import its second copy, and then remove its node.")
	writeRecoveryList(&empty, api.RecoveryList{})
	checkLines(t, &empty, "Repeat head office's changes since the backup that no branch returned, such as prices, settings and reviews.")
}
