package replica

import (
	"cmp"
	"errors"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
	serving "github.com/tradepost-crm/tradepost/syncproto/syncserver"
)

// A record's state and its moves out of territories are staged separately and read back unchanged.
func TestStage_StoresMoveOutsSeparately(t *testing.T) {
	r := open(t, newScriptedMaster(t), t.TempDir())
	id := crm.RecordID{1, 15: 2}
	items := []syncproto.Item{
		{Kind: syncproto.ItemLeft, Entity: 20, ID: id, Rev: 3},
		{Kind: syncproto.ItemLeft, Entity: 20, ID: id, Rev: 5, Territory: 16},
		{Kind: syncproto.ItemRecord, Partial: true, Entity: 20, ID: id, Body: []byte{1, 2}},
		{Kind: syncproto.ItemLeft, Entity: 20, ID: id, Rev: 7, Territory: 17},
		{Kind: syncproto.ItemLeft, Entity: 20, ID: id, Rev: 9, Territory: 16},
	}
	want := []syncproto.Item{items[2], items[4], items[3]}
	var got []syncproto.Item
	err := r.files.base.Update(func(tx *store.Tx) error {
		for i := range items {
			if err := stageItem(tx, &items[i]); err != nil {
				return err
			}
		}
		for s, err := range tx.Staged() {
			if err != nil {
				return err
			}
			it, err := decodeStagedItem(s)
			if err != nil {
				return err
			}
			got = append(got, it)
		}
		return errRollback
	})
	if !errors.Is(err, errRollback) {
		t.Fatal(err)
	}
	if len(got) != len(want) {
		t.Fatalf("got staged items %+v, want %+v", got, want)
	}
	for i := range got {
		g, w := got[i], want[i]
		sameContent := string(g.Body) == string(w.Body) && g.Kind == w.Kind && g.Partial == w.Partial
		if !sameContent || g.Rev != w.Rev || g.Territory != w.Territory || g.ID != id {
			t.Errorf("item %d is %+v, want %+v", i, got[i], want[i])
		}
	}
}

// A node detects that it became a relay in the batch that says so, even if AnnounceRelayAddress has just
// cached the old membership.
func TestDownstream_BecameRelayBypassesCache(t *testing.T) {
	r := open(t, newScriptedMaster(t), t.TempDir())
	putNode := func(rev crm.Rev, sync string) func(*store.Tx) error {
		return func(tx *store.Tx) error {
			stamp := crm.Stamp{Rev: rev}
			cells := []crm.Cell{
				{Field: crm.NodeNumber, Value: crm.IntegerValue(int64(replicaNode)), Stamp: stamp},
				{Field: crm.NodeSyncAddr, Value: crm.TextValue(sync), Stamp: stamp},
			}
			slices.SortFunc(cells, func(a, b crm.Cell) int { return cmp.Compare(a.Field, b.Field) })
			return tx.Put(&crm.Record{Entity: crm.EntityNode, ID: crm.RecordID{1, 15: 1}, Territory: crm.Shared, Entered: 2, Stamp: stamp, Cells: cells})
		}
	}
	err := r.files.base.Update(func(tx *store.Tx) error { return errors.Join(putNode(2, "")(tx), tx.SetRev(4)) })
	if err != nil {
		t.Fatal(err)
	}
	readNode := func() serving.NodeInfo {
		t.Helper()
		var info serving.NodeInfo
		err := r.files.base.View(func(tx *store.Tx) error {
			membership, err := r.files.members.At(tx)
			if err == nil {
				info = membership.Nodes[replicaNode]
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return info
	}
	if got := readNode(); got.ChangedRev != 2 || got.SyncAddr != "" {
		t.Fatalf("before the batch: got %+v, want Since 2 and no sync address", got)
	}
	err = r.files.base.Update(func(tx *store.Tx) error {
		if err := putNode(6, "lisbon:7400")(tx); err != nil {
			return err
		}
		c := &change{applier: r.applier, tx: tx, batch: &syncproto.Batch{From: 4, To: 6}}
		if became, err := c.becameRelay(replicaNode); err != nil || !became {
			t.Errorf("becameRelay within the batch = %v, %v; want true, nil", became, err)
		}
		return errRollback
	})
	if !errors.Is(err, errRollback) {
		t.Fatal(err)
	}
	if got := readNode(); got.ChangedRev != 2 {
		t.Errorf("uncommitted state was cached: %+v", got)
	}
}

var errRollback = errors.New("roll back")
