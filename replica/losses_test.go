package replica

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/store"
)

// A loss names its record by the ID that CLI commands accept, so that an admin can look it up.
func TestLoss_UsesCLIRecordID(t *testing.T) {
	m := newScriptedMaster(t)
	m.view(func(tx *store.Tx) {
		stamp := crm.Stamp{Rev: 9, Node: 1, Actor: "ana"}
		cells := []crm.Cell{{Field: accName, Value: crm.TextValue("Fjord"), Stamp: stamp}}
		old := &crm.Record{Entity: catalog.Account, ID: crm.RecordID{1, 15: 2}, Stamp: stamp, Cells: cells}
		l := &lossReport{Fork: 5}
		l.recordLoss(tx.Schema(), old, nil, func(crm.Stamp) bool { return false })
		if len(l.Losses) != 1 {
			t.Fatalf("got losses %+v, want exactly one", l.Losses)
		}
		line, err := json.Marshal(l.Losses[0])
		if want := `"record":"` + old.ID.String() + `"`; err != nil || !strings.Contains(string(line), want) {
			t.Errorf("%s does not contain %s (error: %v)", line, want, err)
		}
	})
}

// The leader renews the lease regularly, so counting it would report a loss after almost every restore.
func TestLoss_IgnoresRenewedLease(t *testing.T) {
	newScriptedMaster(t).view(func(tx *store.Tx) {
		stamp := crm.Stamp{Rev: 9, Node: 1, Actor: "cluster"}
		old := &crm.Record{Entity: crm.EntityNode, Stamp: stamp, Cells: []crm.Cell{{Field: crm.NodeLease, Value: crm.TextValue("signed"), Stamp: stamp}}}
		l := &lossReport{Fork: 5}
		l.recordLoss(tx.Schema(), old, &crm.Record{Entity: crm.EntityNode}, func(crm.Stamp) bool { return false })
		if l.Count != 0 {
			t.Errorf("got losses %+v, want none", l.Losses)
		}
	})
}

// No matter at which point of a timeline switch a branch crashes, it lists exactly the edits that it
// discarded, each once.
func TestLost_IsListedAfterAnyCrash(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("before", text(accTerritory, "north")))
		var disks []string // copies of the directory, one after each commit while recording
		var recording atomic.Bool
		dir := t.TempDir()
		b := start(t, m, dir, func(c *Config) {
			c.Store.Disk = &store.Disk{After: func(store.DiskOp, string) {
				if recording.Load() {
					to := filepath.Join(t.TempDir(), "disk")
					disks = append(disks, to)
					if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
						t.Error(err)
					}
				}
			}}
		})
		saved := b.backup(m)
		m.edit(account("lost", text(accTerritory, "north")))
		m.edit(account("lost as well", text(accTerritory, "north")))
		synctest.Wait()
		m.disconnect()
		synctest.Wait()
		b.restore(m, saved)
		listedIDs := func(b *branch) (ids []string) {
			list, err := os.ReadFile(LostPath(b.dir, 1))
			b.want(err, nil)
			for line := range strings.Lines(string(list)) {
				var l Loss
				b.want(json.Unmarshal([]byte(line), &l), nil)
				ids = append(ids, l.Record)
			}
			return ids
		}
		want := []string{id("lost").String(), id("lost as well").String()}
		recording.Store(true)
		m.set(func() { m.down = false })
		time.Sleep(time.Minute)
		synctest.Wait()
		recording.Store(false)
		b.want(listedIDs(b), want)
		b.stop()
		if len(disks) < 4 {
			t.Fatalf("recorded %d commits, want at least 4", len(disks))
		}
		for i, dir := range disks {
			node := saved.node
			m.set(func() { m.states[replicaNode] = &node })
			c := start(t, m, dir)
			if c.want(listedIDs(c), want); t.Failed() {
				t.Fatalf("wrong losses after a crash at commit %d of %d", i+1, len(disks))
			}
			c.stop()
		}
	})
}

// If the masters are restored again before a branch could write its first list of losses, both lists are
// written.
func TestLost_ListsBothRestores(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("before", text(accTerritory, "north")))
		dir := t.TempDir()
		b := start(t, m, dir)
		blockers := []string{LostPath(dir, 1) + ".new", LostPath(dir, 2) + ".new"}
		for timeline, blocker := range blockers {
			b.want(os.Mkdir(blocker, 0o700), nil)
			saved := b.backup(m)
			m.edit(account("lost by restore "+strconv.Itoa(timeline+1), text(accTerritory, "north")))
			synctest.Wait()
			m.disconnect()
			synctest.Wait()
			b.restore(m, saved)
			m.set(func() { m.down = false })
			time.Sleep(time.Minute)
			synctest.Wait()
		}
		for _, blocker := range blockers {
			b.want(os.Remove(blocker), nil)
		}
		m.disconnect()
		time.Sleep(time.Minute)
		m.set(func() { m.down = false })
		time.Sleep(time.Minute)
		synctest.Wait()
		for timeline := range blockers {
			list, err := os.ReadFile(LostPath(dir, uint64(timeline+1)))
			b.want(err, nil)
			if want := id("lost by restore " + strconv.Itoa(timeline+1)).String(); strings.Count(string(list), want) != 1 {
				t.Errorf("losses of timeline %d: got %s, want %s listed exactly once", timeline+1, list, want)
			}
		}
		b.stop()
	})
}

// All losses are counted, including those beyond the listing limit.
func TestLost_CountsAll(t *testing.T) {
	m := newScriptedMaster(t)
	b := open(t, m, t.TempDir())
	m.edit(account("acme", text(accTerritory, "north")))
	fork := m.head()
	err := m.db.Update(func(tx *store.Tx) error {
		acme, err := tx.Record(catalog.Account, id("acme"))
		if err != nil {
			return err
		}
		for i := range maxListedLosses + 5 {
			rec := acme.Clone()
			binary.BigEndian.PutUint64(rec.ID[:], uint64(i))
			rec.Stamp.Rev = fork + 1
			for c := range rec.Cells {
				rec.Cells[c].Stamp.Rev = fork + 1
			}
			if err := tx.Put(rec); err != nil {
				return err
			}
		}
		c := &change{applier: b.applier, tx: tx}
		p := position{timeline: 2, rev: fork, readPoint: readPoint{timeline: 1, rev: fork + 1}}
		if err := c.collectPostForkRecords(p); err != nil {
			return err
		}
		if _, err := tx.DropTerritory(acme.Territory); err != nil {
			return err
		}
		if err := c.saveLosses(p); err != nil {
			return err
		}
		if c.losses.Count != maxListedLosses+5 || len(c.losses.Losses) != maxListedLosses {
			t.Errorf("got %d counted and %d listed, want maxListedLosses+5 and maxListedLosses", c.losses.Count, len(c.losses.Losses))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
