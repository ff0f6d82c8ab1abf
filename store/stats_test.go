package store

import (
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// Stats holds no transaction, so it must not touch the mapping that a growing file replaces.
func TestStats_WhileTheFileGrows(t *testing.T) {
	for range 10 {
		db, err := Open(filepath.Join(t.TempDir(), "b"), Options{NoSync: true, InitialMmap: 1})
		if err != nil {
			t.Fatal(err)
		}
		var done atomic.Bool
		var wg sync.WaitGroup
		wg.Go(func() {
			for !done.Load() {
				db.Stats()
			}
		})
		for i := range 100 {
			put(t, db, account(i+1, 16, crm.Rev(i+1), strings.Repeat("A", 30_000)))
		}
		done.Store(true)
		wg.Wait()
		if s := db.Stats(); s.Bytes < 3_000_000 {
			t.Errorf("got a file of %d bytes, want one that has outgrown several mappings", s.Bytes)
		}
		db.Close()
	}
}
