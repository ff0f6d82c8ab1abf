package master

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/master/raftlog"
)

// filesWith returns the files below dir that have the text.
func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		raw, err := os.ReadFile(path)
		if bytes.Contains(raw, []byte(text)) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestLedger_Forget: masters leave no byte of old entries in their logs, and one that was away meanwhile
// catches up by a snapshot.
func TestLedger_Forget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newLab(t, 3, func(_ int, c *ledgerConfig) { c.Log = raftlog.WAL })
		c := first()
		w.mustDecide(c, 3, "a")
		made := createOp(crm.EntityTerritory, map[crm.FieldID]crm.Value{crm.TerritoryCode: crm.TextValue("x"), crm.TerritoryName: crm.TextValue("Xylander")})
		w.mustPropose(c.push(c.mutation(made)))
		w.settle(1, 2, 3)
		away := w.ledgers[w.leader().n%3+1]
		w.kill(away)
		w.mustPropose(c.push(c.mutation(crm.Op{Kind: crm.OpPatch, Entity: crm.EntityTerritory, Record: made.Record, Cells: []crm.Input{{Field: crm.TerritoryName, Value: crm.TextValue("Y")}}})))
		rev := w.leader().evaluated()
		for n, l := range w.ledgers {
			if l == away {
				continue
			}
			if filesWith(t, filepath.Join(l.dir, "raft"), "Xylander") == nil {
				t.Errorf("master %d has never had the name, so this shows nothing", n)
			}
			if err := l.forget(t.Context(), rev); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // no entry that was read before is under way any more
		w.start(away.n)
		w.mustDecide(c, 3, "b")
		w.mustAgree(1, 2, 3)
		if begins, err := away.log.FirstIndex(); err != nil || begins == 1 {
			t.Errorf("it was sent entries that the others should not have any more; %v", err)
		}
		if err := away.forget(t.Context(), rev); err != nil {
			t.Fatal(err)
		}
		for n, l := range w.ledgers {
			if found := filesWith(t, filepath.Join(l.dir, "raft"), "Xylander"); found != nil {
				t.Errorf("master %d has the entry with the name in %v", n, found)
			}
			if got := l.failures(); got != nil {
				t.Errorf("master %d: %v", n, got)
			}
		}
	})
}
