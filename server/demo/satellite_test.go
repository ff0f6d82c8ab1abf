package demo

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
)

// idleQueueEnv saves CPU time in a test that awaits no queued job and lets much virtual time pass.
var idleQueueEnv = config.Env{Logger: slog.New(slog.DiscardHandler), QueuePollInterval: time.Minute}

func TestSatellite_BranchCatchesUpAcrossResets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		ctx := t.Context()
		c, err := New(ctx, Options{Masters: 1, Cities: []string{"Tokyo"}, Dir: t.TempDir(), Virtual: true}, idleQueueEnv)
		check(err)
		defer func() { check(c.Close()) }()
		workstation := c.NewWorkstation(c.Masters()[0])
		defer workstation.Close()
		hq, err := workstation.Client(c.Masters()[0])
		check(err)
		branch, err := c.Branches()[0].Node()
		check(err)
		status := func() api.Status {
			s, err := branch.Status(ctx)
			check(err)
			return s
		}

		check(c.Branches()[0].setOnline(false))
		for range 400 { // at least 800 kB, or 100 s of the link
			text := make([]byte, 2000)
			rand.Read(text)
			_, err := hq.Records().Create(ctx, "account", api.Fields{
				"name": rand.Text(), "territory": KeyAccountsTerritory, "description": hex.EncodeToString(text),
			}, 0)
			check(err)
		}
		check(hq.SimulatedWAN().Satellite(ctx, "tokyo"))
		for !status().Connected {
			time.Sleep(time.Second) // virtual time
		}

		var seconds, disconnected, estimate int64
		for s := status(); s.Sync.State != api.SyncUpToDate; s = status() {
			if s.Sync.State != api.SyncCatchingUp || seconds > 600 {
				t.Fatalf("after %d s: %+v", seconds, s.Sync)
			}
			if !s.Connected {
				disconnected++
			}
			if seconds == 60 {
				estimate = seconds + s.Sync.RemainingSeconds
				nodes, err := hq.Nodes().List(ctx)
				check(err)
				for _, got := range []*api.SyncStatus{&s.Sync, nodes[1].SyncStatus} {
					if got == nil || got.State != api.SyncCatchingUp || got.Records == 0 || got.BytesPerSecond < 4000 || got.BytesPerSecond > 9000 {
						t.Errorf("after a minute: %+v", got)
					}
				}
			}
			seconds++
			time.Sleep(time.Second) // virtual time
		}
		t.Logf("took %d s, estimated %d s, disconnected for %d s", seconds, estimate, disconnected)
		if seconds < 100 || disconnected == 0 || estimate < seconds*3/4 || estimate > seconds*5/4 {
			t.Error("want a slow link that resets, and an estimate within 25%")
		}
		check(hq.SimulatedWAN().Heal(ctx, "tokyo"))
		if l := c.links()[0]; l.Satellite || l.RTTMillis >= 700 {
			t.Errorf("after healing: %+v", l)
		}
	})
}

// Another master would cost new key and health exchanges, and would not have the branch's partial uploads.
func TestSatellite_BranchKeepsItsUpstream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := New(t.Context(), Options{Cities: []string{"Tokyo"}, Dir: t.TempDir(), Virtual: true}, idleQueueEnv)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		branch, err := c.Branches()[0].Node()
		if err := errors.Join(err, c.Satellite("tokyo")); err != nil {
			t.Fatal(err)
		}
		first := branch.Replica().Status().Master
		for range 9 {
			time.Sleep(10 * time.Second) // virtual time
			if got := branch.Replica().Status().Master; got != first {
				t.Fatalf("the branch went from %s to %s", first, got)
			}
		}
	})
}
