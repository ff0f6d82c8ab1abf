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
)

// filesWith returns the files under dir that contain text.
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

// After compactAndScrub, no bytes of old entries remain in the masters' logs, and a master that was
// offline catches up from a snapshot.
func TestRaftNode_ForgetErasesOldEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newRaftGroup(t, 3, func(_ int, c *raftNodeConfig) { c.Volatile = false })
		c := firstWriter()
		w.mustCreateTerritories(c, 3, "a")
		create := createOp(crm.EntityTerritory, map[crm.FieldID]crm.Value{crm.TerritoryCode: crm.TextValue("x"), crm.TerritoryName: crm.TextValue("Xylander")})
		w.mustPropose(c.push(c.mutation(create)))
		w.converge(1, 2, 3)
		offline := w.nodes[w.leader().n%3+1]
		w.kill(offline)
		cells := []crm.Input{{Field: crm.TerritoryName, Value: crm.TextValue("Y")}}
		rename := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityTerritory, Record: create.Record, Cells: cells}
		w.mustPropose(c.push(c.mutation(rename)))
		rev := w.leader().evaluated()
		for n, l := range w.nodes {
			if l == offline {
				continue
			}
			if filesWith(t, filepath.Join(l.dir, "raft"), "Xylander") == nil {
				t.Errorf("master %d never stored the name, so the test is ineffective", n)
			}
			if err := l.compactAndScrub(t.Context(), rev); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // let entries that are already in flight expire
		w.start(offline.n)
		w.mustCreateTerritories(c, 3, "b")
		w.mustAgree(1, 2, 3)
		if firstIndex, err := offline.log.FirstIndex(); err != nil || firstIndex == 1 {
			t.Errorf("the offline master received entries that should have been erased; error %v", err)
		}
		if err := offline.compactAndScrub(t.Context(), rev); err != nil {
			t.Fatal(err)
		}
		for n, l := range w.nodes {
			if found := filesWith(t, filepath.Join(l.dir, "raft"), "Xylander"); found != nil {
				t.Errorf("master %d has the entry with the name in %v", n, found)
			}
			if got := l.failures(); got != nil {
				t.Errorf("master %d: %v", n, got)
			}
		}
	})
}
