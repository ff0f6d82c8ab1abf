package raftnode

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/edittest"
	"github.com/tradepost-crm/tradepost/test/fsmtest"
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

// After CompactAndScrub, no bytes of old entries remain in the masters' logs, and a master that was
// offline catches up from a snapshot.
func TestRaftNode_ForgetErasesOldEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRaftGroup(t, 3, func(_ int, c *Config) { c.Volatile = false })
		c := edittest.FirstWriter()
		g.mustCreateTerritories(c, 3, "a")
		create := edittest.CreateOp(crm.EntityTerritory, map[crm.FieldID]crm.Value{
			crm.TerritoryCode: crm.TextValue("x"),
			crm.TerritoryName: crm.TextValue("Xylander"),
		})
		g.mustPropose(fsmtest.Push(c, c.Mutation(create)))
		g.converge(1, 2, 3)
		offline := g.nodes[g.leader().n%3+1]
		g.kill(offline)
		cells := []crm.Input{{Field: crm.TerritoryName, Value: crm.TextValue("Y")}}
		rename := crm.Op{Kind: crm.OpPatch, Entity: crm.EntityTerritory, Record: create.Record, Cells: cells}
		g.mustPropose(fsmtest.Push(c, c.Mutation(rename)))
		rev := g.leader().Evaluated()
		for n, l := range g.nodes {
			if l == offline {
				continue
			}
			if filesWith(t, filepath.Join(l.dir, "raft"), "Xylander") == nil {
				t.Errorf("master %d never stored the name, so the test is ineffective", n)
			}
			if err := l.CompactAndScrub(t.Context(), rev); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute) // let entries that are already in flight expire
		g.start(offline.n)
		g.mustCreateTerritories(c, 3, "b")
		g.mustAgree(1, 2, 3)
		if firstIndex, err := offline.log.FirstIndex(); err != nil || firstIndex == 1 {
			t.Errorf("the offline master received entries that should have been erased; error %v", err)
		}
		if err := offline.CompactAndScrub(t.Context(), rev); err != nil {
			t.Fatal(err)
		}
		for n, l := range g.nodes {
			if found := filesWith(t, filepath.Join(l.dir, "raft"), "Xylander"); found != nil {
				t.Errorf("master %d has the entry with the name in %v", n, found)
			}
			if got := l.failures(); got != nil {
				t.Errorf("master %d: %v", n, got)
			}
		}
	})
}
