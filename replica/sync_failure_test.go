package replica

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// A faultyDisk fails fsync for one file while failing is set.
type faultyDisk struct {
	file    string
	failing atomic.Bool
}

func (d *faultyDisk) install(c *Config) {
	c.Store.Disk = &store.Disk{Sync: func(path string) error {
		if d.failing.Load() && strings.HasPrefix(filepath.Base(path), d.file) {
			return syscall.EIO
		}
		return nil
	}}
}

// While fsync fails, an edit is neither acknowledged nor sent to a master, and reads still work. When
// fsync succeeds again, the node recovers on its own.
func TestSyncFailure_JournalHoldsEditsUntilRecovery(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("acme", text(accTerritory, "north")))
		disk := &faultyDisk{file: "journal.db"}
		reg := prometheus.NewRegistry()
		b := start(t, m, t.TempDir(), disk.install, func(c *Config) { c.Metrics = NewMetrics(reg) })
		disk.failing.Store(true)
		last := b.Status().Seq
		b.wantRefused(crm.CodeUnsynced, account("doubtful", text(accTerritory, "north")))
		b.wantRefused(crm.CodeUnavailable, account("refused", text(accTerritory, "north")))
		b.want(b.field("acme", accName), "acme")
		b.want(b.field("doubtful", accName), "doubtful")
		b.want(b.field("refused", accName), "-")
		for range 300 { // the node tries to reconnect meanwhile
			time.Sleep(time.Second)
			synctest.Wait()
		}
		b.want(m.states[replicaNode].LastSeq, last)
		b.want(b.Status().Connected, false)
		b.want(counterValue(t, reg, "tradepost_store_sync_failures_total"), 1.0)
		b.want(gaugeValue(t, reg, "tradepost_store_sync_failed"), 1.0)

		disk.failing.Store(false)
		seq := b.commit(account("after", text(accTerritory, "north")))
		b.want(seq, last+2) // the edit whose fsync failed was kept as last+1
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		b.want(b.outcome(last+1), "accepted")
		b.want(b.outcome(seq), "accepted")
		b.want(gaugeValue(t, reg, "tradepost_store_sync_failed"), 0.0)
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// A failed fsync of the base ends the session. The node recovers at its next connection attempt, without
// needing an edit.
func TestSyncFailure_BaseRecoversBeforeNextSession(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		disk := &faultyDisk{file: "base.db"}
		b := start(t, m, t.TempDir(), disk.install)
		disk.failing.Store(true)
		m.edit(account("acme", text(accTerritory, "north")))
		synctest.Wait()
		b.want(b.Status().Connected, false)
		hellos := len(m.hellos)
		time.Sleep(5 * time.Minute)
		synctest.Wait()
		b.want(len(m.hellos), hellos)
		disk.failing.Store(false)
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		b.want(b.Status().Connected, true)
		b.want(b.field("acme", accName), "acme")
		b.want(b.Status().Cursor, m.head())
		b.wantSameAs(m)
		b.wantConsistent()
	})
}

// gaugeValue returns the sum of a gauge over its labels.
func gaugeValue(t *testing.T, reg *prometheus.Registry, name string) (sum float64) {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			for _, m := range f.GetMetric() {
				sum += m.GetGauge().GetValue()
			}
			return sum
		}
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}
