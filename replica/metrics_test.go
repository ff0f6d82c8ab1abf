package replica

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// A branch that is cut off does nothing by which its gauges could be set, and its
// ages go on. After a restart it says what it holds, and that it has heard nobody.
func TestMetrics_AgesGoOnWhileNothingHappens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		m.edit(account("acme", text(accTerritory, "north")))
		reg := prometheus.NewRegistry()
		b := start(t, m, t.TempDir(), func(c *Config) { c.Metrics = NewMetrics(reg) })
		m.cut()
		synctest.Wait()
		b.commit(account("offline", text(accTerritory, "north")))
		time.Sleep(time.Hour)
		for _, name := range []string{"tradepost_outbox_oldest_age_seconds", "tradepost_replication_lag_seconds"} {
			if got := gaugeOf(t, reg, name); got < 3600 || got > 3700 {
				t.Errorf("%s is %v an hour after the cut", name, got)
			}
		}
		dir := copyFiles(t, b.dir)
		b.stop()

		reg = prometheus.NewRegistry()
		c := open(t, m, dir, func(c *Config) { c.Metrics = NewMetrics(reg) })
		c.want(gaugeOf(t, reg, "tradepost_replication_applied_index"), float64(c.Status().Cursor))
		c.want(gaugeOf(t, reg, "tradepost_outbox_depth"), 1.0)
		c.want(gaugeOf(t, reg, "tradepost_replication_lag_seconds"), math.Inf(1))
	})
}

// PeerRefused asks for an increase, and Prometheus sees none in a counter that begins at 1.
func TestMetrics_RefusalsBeginAtZero(t *testing.T) {
	if n := testutil.CollectAndCount(NewMetrics(prometheus.NewRegistry()).refused); n != 2 {
		t.Errorf("%d series before the first refusal", n)
	}
}
