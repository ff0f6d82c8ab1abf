package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

// Both branches joined after the backup. The admin approves Lisbon, removes Porto, and recovers Lisbon's copy.
func TestRecovery_ApproveRemoveAndFinish(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		hq := servertest.NewMaster(t)
		command := func(format string, args ...any) string {
			t.Helper()
			return mustRun(t, targetOf(hq), strings.Fields(fmt.Sprintf(format, args...))...)
		}
		command("territory add iberia")
		command("site add lisbon --territories iberia")
		command("site add porto --territories iberia")
		snapshot := hq.SaveSnapshot(t)
		lisbon := hq.Join(t, "lisbon", "replica")
		hq.Join(t, "porto", "replica").Sync(t, hq)
		hq.Create(t, "account", api.Fields{"name": "Nova", "territory": "iberia"})
		lisbon.Sync(t, hq)
		hq.Stop()
		_, err := recovery.Restore(t.Context(), hq.Settings, snapshot, servertest.Env())
		must(t, err)
		hq.Restart(t)
		servertest.PassTime(2 * time.Minute) // in which both try to connect

		wantContains(t, command("operator recovery list"), "node approve 2", "node remove 3")
		r := tradepost(t, targetOf(hq), "", "node", "approve", "2")
		if r.code != cli.ExitUsage || !strings.Contains(r.stderr, "readmit node 2") {
			t.Errorf("got %+v, want a request to confirm", r)
		}
		command("node approve 2 --yes")
		wantContains(t, command("node remove 3 --yes"), "Removed node 3")
		servertest.PassTime(5 * time.Minute) // in which Lisbon syncs and offers its copy

		var list api.RecoveryList
		must(t, json.Unmarshal([]byte(command("operator recovery list -o json")), &list))
		out := command("operator recovery confirm --finish --list %s", list.ID)
		wantContains(t, out, "Recovered 1 record", "The recovery is finished.")
		hq.WantCount(t, "account", `name == "Nova"`, 1)
	})
}
