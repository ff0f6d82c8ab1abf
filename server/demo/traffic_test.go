package demo

import (
	"flag"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/internal/probe"
	"github.com/tradepost-crm/tradepost/server/config"
)

var idleFor = flag.Duration("idle", time.Hour, "virtual time over which TestTraffic_IdleBranch measures")

// The first hours have more probes and reports than later ones, so a shorter time overestimates a day.
func TestTraffic_IdleBranch(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: runs six nodes for an hour of virtual time")
	}
	synctest.Test(t, func(t *testing.T) {
		o := Options{Dir: t.TempDir(), Virtual: true, ProbeInterval: probe.DefaultEvery}
		c, err := New(t.Context(), o, config.Env{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		time.Sleep(15 * time.Minute) // virtual time, for the exchanges that follow a start
		bytes, err := c.MeasureTraffic(t.Context(), *idleFor)
		if err != nil {
			t.Fatal(err)
		}
		perDay := float64(bytes) * 24 / idleFor.Hours() / 1e6
		if t.Logf("%d bytes in %s: %.2f MB a day", bytes, *idleFor, perDay); perDay == 0 || perDay > 4 {
			t.Error("want at most 4 MB a day")
		}
	})
}
