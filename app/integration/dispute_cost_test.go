//go:build unix

package integration

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func processCPU(t *testing.T) time.Duration {
	var usage syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// disputeCost returns the CPU time that both nodes need for a dispute, from the first save to its resolution. change is
// head office's concurrent edit.
func disputeCost(t *testing.T, saves int, change api.Fields, action string) (total time.Duration) {
	hq, branch := servertest.NewPair(t)
	defer hq.Stop()
	defer branch.Stop()
	_, err := hq.Client.Territories().Add(t.Context(), "north", "North", 0)
	must(t, err)
	clerk := addColleague(t, hq, branch, "ana", "sales")
	account := clerk.add(t, "account", api.Fields{"name": "Marram"})
	branch.Sync(t, hq)
	branch.Disconnect(t)
	measure := func(step string, run func()) {
		start := processCPU(t)
		run()
		used := processCPU(t) - start
		total += used
		t.Logf("%d saves: %s took %v", saves, step, used.Round(time.Millisecond))
	}
	measure("saving", func() {
		for i := range saves {
			must(t, clerk.patch(t, "account", account, api.Fields{"description": fmt.Sprint("Draft ", i)}))
		}
	})
	hq.Patch(t, "account", account, change)
	measure("syncing", func() {
		branch.Reconnect(t)
		branch.Sync(t, hq)
	})
	measure("reviewing", func() {
		_, err := hq.Client.Records().History(t.Context(), "account", account)
		must(t, err)
		must(t, decideDispute(t, hq.Client, openDisputes(t, hq.Client, 1)[0], action))
		branch.Sync(t, hq)
		openDisputes(t, hq.Client, 0)
	})
	return total
}

// The test is not parallel, because it measures the whole process.
func TestDispute_CostIsLinear(t *testing.T) {
	if testing.Short() {
		t.Skip("measures the CPU time of 20,000 edits")
	}
	for action, change := range map[string]api.Fields{"use_other": {"description": "Reviewed"}, "apply": {"territory": "north"}} {
		t.Run(action, func(t *testing.T) {
			small, large := disputeCost(t, 2000, change, action), disputeCost(t, 8000, change, action)
			ratio := float64(large) / float64(small)
			t.Logf("8,000 saves cost %.1f times as much as 2,000", ratio)
			if ratio > 5 {
				t.Error("want at most 5 times")
			}
		})
	}
}
