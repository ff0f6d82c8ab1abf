package master

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A master that is not in the backup would be the only member of a cluster that rejects its edits.
func TestRestoration_RejectsNodeMissingFromBackup(t *testing.T) {
	b := newTestFSM(t)
	m := firstWriter()
	b.mustAccept(m, territoryOp("north"))
	if err := b.fsm.Flush(); err != nil {
		t.Fatal(err)
	}
	from := filepath.Join(t.TempDir(), "backup")
	out, err := os.Create(from)
	if err != nil {
		t.Fatal(err)
	}
	var size int64
	err = b.fsm.ViewCopy(func(tx *store.Tx) (err error) {
		size, err = tx.WriteTo(out)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	restore := func(n crm.NodeID) error {
		restoration := Restoration{
			From:          from,
			Size:          size,
			Dir:           t.TempDir(),
			Node:          n,
			RaftAddress:   "m9:7400",
			Now:           time.Now(),
			Rand:          rand.Reader,
			BackupTakenAt: time.Now(),
		}
		_, err := restoration.Run(t.Context())
		return err
	}
	err = restore(9)
	wantCode(t, err, crm.CodeForbidden)
	if !strings.Contains(err.Error(), "[1]") {
		t.Errorf("the error does not list the known masters: %v", err)
	}
	if err := restore(1); err != nil {
		t.Errorf("a master that the backup lists: %v", err)
	}
}

// A replica that is not past the backup receives only the cells that the restore changed. If it cannot
// rebuild the master's record from them, it reports a divergence.
func TestRestoration_ClearedAuditHeadReachesReplicas(t *testing.T) {
	const fork = 7
	old := &crm.Record{Entity: crm.EntityNode, Stamp: crm.Stamp{Rev: fork}, Entered: 1}
	setCells(old, map[crm.FieldID]crm.Value{crm.NodeSite: crm.TextValue("hq"), crm.NodeAuditHead: crm.TextValue("9:x")})
	restored := Restoration{Node: 1, Now: time.Now()}.updateSelf(old, fork+1)[0]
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
		restore := func() error { return Restoration{Node: 1, BackupTakenAt: now, Now: now}.skipNumbers(tx) }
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
