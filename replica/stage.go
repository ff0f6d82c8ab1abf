package replica

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto"
)

// A staged item has the following layout, with sizes in bytes. The key is the entity (2) and the record ID
// (16), so a later item for a record replaces an earlier one. The value is the kind (1), the partial flag
// (1), the revision (8) and the body. A move-out item that names a territory applies only to that
// territory, so the territory (4) is appended to its key.
const (
	stagedKeySize    = 2 + 16
	stagedHeaderSize = 1 + 1 + 8
)

func stagedKey(it *syncproto.Item) []byte {
	key := append(binary.BigEndian.AppendUint16(make([]byte, 0, stagedKeySize+4), uint16(it.Entity)), it.ID[:]...)
	if it.Territory != 0 {
		key = binary.BigEndian.AppendUint32(key, uint32(it.Territory))
	}
	return key
}

func stageItem(tx *store.Tx, it *syncproto.Item) error {
	partial := byte(0)
	if it.Partial {
		partial = 1
	}
	v := binary.BigEndian.AppendUint64([]byte{byte(it.Kind), partial}, uint64(it.Rev))
	return tx.Stage(stagedKey(it), append(v, it.Body...))
}

func decodeStagedItem(s store.StagedItem) (syncproto.Item, error) {
	if n := len(s.Key); n != stagedKeySize && n != stagedKeySize+4 || len(s.Item) < stagedHeaderSize {
		return syncproto.Item{}, &crm.Error{Code: crm.CodeCorrupt, Op: "read stage", Message: fmt.Sprintf("item %x is damaged", s.Key)}
	}
	t := crm.TerritoryID(0)
	if len(s.Key) > stagedKeySize {
		t = crm.TerritoryID(binary.BigEndian.Uint32(s.Key[stagedKeySize:]))
	}
	return syncproto.Item{
		Territory: t,
		Kind:      syncproto.ItemKind(s.Item[0]),
		Partial:   s.Item[1] == 1,
		Rev:       crm.Rev(binary.BigEndian.Uint64(s.Item[2:])),
		Entity:    crm.EntityID(binary.BigEndian.Uint16(s.Key)),
		ID:        crm.RecordID(s.Key[2:stagedKeySize]),
		Body:      s.Item[stagedHeaderSize:],
	}, nil
}

// latestItems yields the last item with each key, in key order. A key is a record, or its move out of one
// territory.
func latestItems(items []syncproto.Item) iter.Seq[*syncproto.Item] {
	compare := func(a, b *syncproto.Item) int {
		return cmp.Or(cmp.Compare(a.Entity, b.Entity), bytes.Compare(a.ID[:], b.ID[:]), cmp.Compare(a.Territory, b.Territory))
	}
	order := make([]int, len(items))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int { return cmp.Or(compare(&items[i], &items[j]), cmp.Compare(i, j)) })
	return func(yield func(*syncproto.Item) bool) {
		for n, i := range order {
			if (n+1 == len(order) || compare(&items[i], &items[order[n+1]]) != 0) && !yield(&items[i]) {
				return
			}
		}
	}
}

func isMetadata(e crm.EntityID) bool { return e == crm.EntityEntity || e == crm.EntityField }

// putStaged stages the new items of the selected entities, and applies all of their staged items to the base. The
// items stay staged.
func (c *change) putStaged(selected func(crm.EntityID) bool) error {
	for i := range c.items {
		if it := &c.items[i]; selected(it.Entity) {
			if err := stageItem(c.tx, it); err != nil {
				return err
			}
		}
	}
	for s, err := range c.tx.Staged() {
		if err != nil {
			return err
		}
		it, err := decodeStagedItem(s)
		if err == nil && selected(it.Entity) {
			err = c.writeItemOrDeferCorruption(&it)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readCheckpoint returns how far the current catch-up is staged.
func readCheckpoint(tx *store.Tx) (k syncproto.Checkpoint, err error) {
	v, err := tx.Meta(metaStaged)
	if err == nil && len(v) > 0 {
		err = k.UnmarshalBinary(v)
	}
	return k, err
}

// stagedFullTerritories returns the territories that the current catch-up sends in full.
func stagedFullTerritories(tx *store.Tx) ([]crm.TerritoryID, error) {
	v, err := tx.Meta(metaFullTerritories)
	var out []crm.TerritoryID
	for ; len(v) >= 4; v = v[4:] {
		out = append(out, crm.TerritoryID(binary.BigEndian.Uint32(v)))
	}
	return out, err
}

func addStagedFullTerritories(tx *store.Tx, territories []crm.TerritoryID) error {
	known, err := stagedFullTerritories(tx)
	if err != nil || len(territories) == 0 {
		return err
	}
	all := slices.Concat(known, territories)
	slices.Sort(all)
	var v []byte
	for _, t := range slices.Compact(all) {
		v = binary.BigEndian.AppendUint32(v, uint32(t))
	}
	return tx.SetMeta(metaFullTerritories, v)
}

// checkResumable returns an error if the sender of the batch cannot resume the staged catch-up. It then
// discards the stage, so that the next session starts over.
func (a *applier) checkResumable(b *syncproto.Batch) error {
	if !slices.ContainsFunc(b.Buckets, func(w syncproto.FullBuckets) bool { return slices.Contains(b.FullTerritories, w.Territory) }) {
		return nil
	}
	discard := a.repairer.discardStaged
	if a.state.position().rev == 0 {
		discard = a.repairer.resetBase
	}
	const message = "the upstream does not know what changed since the interruption; restarting the catch-up"
	return errors.Join(&crm.Error{Code: crm.CodeStale, Op: "resume catch-up", Message: message}, discard())
}

// discardStaged discards the staged items of a catch-up that cannot be resumed.
func (rp *repairer) discardStaged() error {
	err := rp.files.base.Update(func(tx *store.Tx) error {
		return errors.Join(tx.ClearStaged(), tx.SetMeta(metaStaged, nil), tx.SetMeta(metaFullTerritories, nil), tx.SetMeta(metaBuckets, nil))
	})
	if err == nil {
		rp.state.updatePosition(func(p *position) { p.stagedRev, p.targetRev = 0, 0 })
	}
	return err
}

// discardCorruptStaged logs that a staged item is corrupt and discards the catch-up, so that it starts
// over. The records in the base are unchanged.
func (rp *repairer) discardCorruptStaged(cause error) error {
	rp.cfg.Metrics.corruption.WithLabelValues("base").Inc()
	rp.count(func(n *repairCounts) { n.discardedCorruptRecords++ })
	rp.cfg.Logger.Error("ALARM: staged catch-up data is damaged; fetching it again", "cause", cause, "advice", "check the disk")
	return rp.discardStaged()
}
