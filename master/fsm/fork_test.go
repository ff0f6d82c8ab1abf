package fsm

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A replica that is not past the backup receives only the cells that the restore changed. If it cannot
// rebuild the master's record from them, it reports a divergence.
func TestRestoration_ClearedAuditHeadReachesReplicas(t *testing.T) {
	const fork = 7
	old := &crm.Record{Entity: crm.EntityNode, Stamp: crm.Stamp{Rev: fork}, Entered: 1}
	setCells(old, map[crm.FieldID]crm.Value{crm.NodeSite: crm.TextValue("hq"), crm.NodeAuditHead: crm.TextValue("9:x")})
	restored := Fork{Node: 1, Now: time.Now()}.updateSelf(old, fork+1)[0]
	delta, _ := syncproto.Delta(restored, fork)
	got := syncproto.MergePartial(old, delta)
	if !got.Value(crm.NodeAuditHead).IsNull() || !bytes.Equal(crm.AppendRecord(nil, got), crm.AppendRecord(nil, restored)) {
		t.Errorf("the replica has %+v, want %+v", got.Cells, restored.Cells)
	}
}

// Each restore advances every series, including one that was unused since the previous restore.
func TestRestoration_SkipsDocumentNumbers(t *testing.T) {
	db, err := store.Open(filepath.Join(t.TempDir(), "data.db"), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	now := time.Now()
	err = db.Update(func(tx *store.Tx) error {
		restore := func() error { return Fork{Node: 1, BackupTakenAt: now, Now: now}.skipNumbers(tx) }
		err := errors.Join(
			putNumbers(tx, map[string]int64{"ORD": 7, "INV": 3}),
			restore(),
			putNumbers(tx, map[string]int64{"ORD": minSkippedNumbers + 9}),
			restore(),
		)
		for series, want := range map[string]int64{"ORD": 2*minSkippedNumbers + 9, "INV": 2*minSkippedNumbers + 3, "NEW": 2 * minSkippedNumbers} {
			if got, err := lastNumber(tx, &crm.Entity{ID: 18}, &crm.Field{Series: series}); got != want || err != nil {
				t.Errorf("last number of %s is %d, %v; want %d", series, got, err, want)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
