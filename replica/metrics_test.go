package replica

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// The age gauges of an offline branch keep growing although no event updates them. After a restart the
// gauges report the stored state and an unknown lag.
func TestMetrics_AgesGrowWhileOffline(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		reg := prometheus.NewRegistry()
		b := start(t, m, t.TempDir(), func(c *Config) { c.Metrics = NewMetrics(reg) })
		m.disconnect()
		synctest.Wait()
		b.commit(account("offline", text(accTerritory, "north")))
		time.Sleep(time.Hour)
		for _, name := range []string{"tradepost_outbox_oldest_age_seconds", "tradepost_replication_lag_seconds"} {
			if got := gaugeValue(t, reg, name); got < 3600 || got > 3700 {
				t.Errorf("%s is %v after an hour offline, want about 3600", name, got)
			}
		}
		dir := copyFiles(t, b.dir)
		b.stop()

		reg = prometheus.NewRegistry()
		c := open(t, m, dir, func(c *Config) { c.Metrics = NewMetrics(reg) })
		c.want(gaugeValue(t, reg, "tradepost_replication_applied_index"), float64(c.Status().Cursor))
		c.want(gaugeValue(t, reg, "tradepost_outbox_depth"), 1.0)
		c.want(gaugeValue(t, reg, "tradepost_replication_lag_seconds"), math.Inf(1))
	})
}

// The PeerRefused alert looks for an increase. Prometheus would miss the first refusal if the series did
// not already exist with value 0.
func TestMetrics_RefusalsBeginAtZero(t *testing.T) {
	if n := testutil.CollectAndCount(NewMetrics(prometheus.NewRegistry()).rejectedFrames); n != 2 {
		t.Errorf("got %d series before the first refusal, want 2", n)
	}
}
