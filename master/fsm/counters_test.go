package fsm

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func TestReadCounters_SkipsCorruptPage(t *testing.T) {
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "master.db")
	db, err := store.Open(path, store.Options{})
	check(err)
	check(db.Update(func(tx *store.Tx) error {
		for n := range crm.NodeID(500) { // enough for the bucket to have its own pages
			check(tx.SetNode(store.NodeState{Node: n + 1}))
		}
		check(tx.SkipNumbers(crm.EntityTerritory, 1000))
		return tx.SetMeta(metaSkippedNumbers, binary.BigEndian.AppendUint64(nil, 7))
	}), db.Close())

	// Open refuses a file with a corrupt page, so the damage comes afterward.
	db, err = store.Open(path, store.Options{ReadOnly: true})
	check(err)
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	check(err)
	raw, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
	check(err)
	check(raw.View(func(tx *bolt.Tx) error {
		page, size := int(tx.Bucket([]byte("node")).Root()), raw.Info().PageSize
		_, err := file.WriteAt(make([]byte, size), int64(page*size))
		return err
	}), raw.Close(), file.Close())

	c, err := ReadCounters(db, 1)
	check(db.Close())
	if crm.CodeOf(err) != crm.CodeCorrupt || c.skipped != 7 || c.next[crm.EntityTerritory] < 1000 {
		t.Errorf("got %+v, %v; want the other counters and code corrupt", c, err)
	}
}
