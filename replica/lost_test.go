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

// A person looks the records up that a list of losses names: by the id that the
// commands take.
func TestLoss_NamesTheRecordAsCommandsDo(t *testing.T) {
	m := newScripted(t)
	m.view(func(tx *store.Tx) {
		stamp := crm.Stamp{Rev: 9, Node: 1, Actor: "ana"}
		old := &crm.Record{Entity: catalog.Account, ID: crm.RecordID{1, 15: 2}, Stamp: stamp, Cells: []crm.Cell{{Field: accName, Value: crm.TextValue("Fjord"), Stamp: stamp}}}
		l := &lost{Fork: 5}
		l.compare(tx.Schema(), old, nil, func(crm.Stamp) bool { return false })
		if len(l.Losses) != 1 {
			t.Fatalf("losses: %+v", l.Losses)
		}
		line, err := json.Marshal(l.Losses[0])
		if want := `"record":"` + old.ID.String() + `"`; err != nil || !strings.Contains(string(line), want) {
			t.Errorf("%s does not hold %s: %v", line, want, err)
		}
	})
}

// Whenever a branch dies on its way to the restored masters, what it lets go of is
// listed once it is there: all of it, once, and nothing else.
func TestLost_IsListedAfterAnyCrash(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		m.edit(account("before", text(accTerritory, "north")))
		var disks []string // copies of the directory, one after each commit while watched
		var watched atomic.Bool
		dir := t.TempDir()
		b := start(t, m, dir, func(c *Config) {
			c.Store.Disk = &store.Disk{After: func(store.DiskOp, string) {
				if watched.Load() {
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
		m.cut()
		synctest.Wait()
		b.restore(m, saved)
		listed := func(b *branch) (ids []string) {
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
		watched.Store(true)
		m.set(func() { m.down = false })
		time.Sleep(time.Minute)
		synctest.Wait()
		watched.Store(false)
		b.want(listed(b), want)
		b.stop()
		if len(disks) < 4 {
			t.Fatalf("%d commits were seen", len(disks))
		}
		for i, dir := range disks {
			node := saved.node
			m.set(func() { m.states[replicaN] = &node })
			c := start(t, m, dir)
			if c.want(listed(c), want); t.Failed() {
				t.Fatalf("after commit %d of %d", i+1, len(disks))
			}
			c.stop()
		}
	})
}

// Masters that are restored again before a branch could write its list of the first
// time do not make it forget that.
func TestLost_OfTwoRestores(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScripted(t)
		m.edit(account("before", text(accTerritory, "north")))
		dir := t.TempDir()
		b := start(t, m, dir)
		blocks := []string{LostPath(dir, 1) + ".new", LostPath(dir, 2) + ".new"}
		for timeline, block := range blocks {
			b.want(os.Mkdir(block, 0o700), nil)
			saved := b.backup(m)
			m.edit(account("lost by restore "+strconv.Itoa(timeline+1), text(accTerritory, "north")))
			synctest.Wait()
			m.cut()
			synctest.Wait()
			b.restore(m, saved)
			m.set(func() { m.down = false })
			time.Sleep(time.Minute)
			synctest.Wait()
		}
		for _, block := range blocks {
			b.want(os.Remove(block), nil)
		}
		m.cut()
		time.Sleep(time.Minute)
		m.set(func() { m.down = false })
		time.Sleep(time.Minute)
		synctest.Wait()
		for timeline := range blocks {
			list, err := os.ReadFile(LostPath(dir, uint64(timeline+1)))
			b.want(err, nil)
			if want := id("lost by restore " + strconv.Itoa(timeline+1)).String(); strings.Count(string(list), want) != 1 {
				t.Errorf("left timeline %d: %s does not name %s once", timeline+1, list, want)
			}
		}
		b.stop()
	})
}

// All losses are counted, also those that are not listed one by one.
func TestLost_CountsAll(t *testing.T) {
	m := newScripted(t)
	b := open(t, m, t.TempDir())
	m.edit(account("acme", text(accTerritory, "north")))
	fork := m.head()
	err := m.db.Update(func(tx *store.Tx) error {
		acme, err := tx.Record(catalog.Account, id("acme"))
		if err != nil {
			return err
		}
		for i := range maxLost + 5 {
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
		c := &change{r: b.Replica, tx: tx}
		p := position{timeline: 2, rev: fork, shown: shown{timeline: 1, rev: fork + 1}}
		if err := c.noteLost(p); err != nil {
			return err
		}
		if _, err := tx.DropTerritory(acme.Territory); err != nil {
			return err
		}
		if err := c.judgeLost(p); err != nil {
			return err
		}
		if c.lost.Count != maxLost+5 || len(c.lost.Losses) != maxLost {
			t.Errorf("%d are counted and %d listed", c.lost.Count, len(c.lost.Losses))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
