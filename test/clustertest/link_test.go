package clustertest

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func runTrial(t *testing.T, trial LinkTrial) (results []Transfer) {
	dir := t.TempDir()
	inBubble(t, func(t *testing.T, ctx context.Context) {
		var err error
		results, err = trial.Run(ctx, dir)
		for _, r := range results {
			t.Logf("%+v", r)
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	return results
}

// A connection carries about 60 kB, and each transfer needs several.
var resettingLink = Link{Kbps: 16, Resets: true}

func TestProgress_LinkWithResets(t *testing.T) {
	t.Parallel()
	trial := LinkTrial{Link: resettingLink, Records: 2000, Edits: 1500, FileBytes: 200_000, Limit: 6 * time.Minute}
	if testing.Short() { // shorter connections, so that smaller transfers still need more than one
		trial.ConnBytes, trial.Records, trial.Edits, trial.FileBytes = 34_000, 700, 700, 70_000
	}
	runTrial(t, trial)
}

func TestProgress_OverHTTPS(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, trial := range map[string]LinkTrial{
		"resets and failures":  {Link: resettingLink, Failures: true, Edits: 700},
		"slowest link":         {Link: Link{Kbps: 2.4}, Edits: 2, EditBytes: 32_000},
		"shortest connections": {Link: Link{Kbps: 2.4, ConnBytes: 34_000}, Edits: 700},
	} {
		trial.HTTPS, trial.Records, trial.FileBytes, trial.Limit = true, 1000, 100_000, 45*time.Minute
		t.Run(name, func(t *testing.T) { runTrial(t, trial) })
	}
}

// Each edit takes the link for longer than any timeout.
func TestProgress_SlowestLink(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, relay := range []bool{false, true} {
		runTrial(t, LinkTrial{Link: Link{Kbps: 2.4}, Relay: relay, Records: 1000, Edits: 2, EditBytes: 32_000,
			FileBytes: 100_000, Limit: 30 * time.Minute})
	}
}

// Each connection carries the minimum of guarantee P14. On a fast link, it ends within a few round trips.
func TestProgress_ShortestConnections(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, kbps := range []float64{2.4, 2000} {
		for _, relay := range []bool{false, true} {
			t.Run(fmt.Sprintf("%g kbps, relay %t", kbps, relay), func(t *testing.T) {
				runTrial(t, LinkTrial{Link: Link{Kbps: kbps, ConnBytes: 34_000}, Relay: relay, Records: 1000, Edits: 700,
					FileBytes: 100_000, Limit: 45 * time.Minute})
			})
		}
	}
}

// Every transfer finishes although the faults never end. With an even seed, the branch is behind a relay.
func TestHistories_LastingFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: make sim runs these")
	}
	for i := range max(2, *seeds/3) {
		n := *seed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", n), func(t *testing.T) {
			t.Parallel()
			runTrial(t, LinkTrial{Link: resettingLink, Seed: n, Relay: n%2 == 0, Failures: true,
				Records: 4000, Edits: 2000, FileBytes: 400_000, Limit: 45 * time.Minute})
		})
	}
}
